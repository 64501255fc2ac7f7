/**
 * Defines how receipts are stored in the table of idempotency records. A receipt records that an operator's repair was
 * carried out, so that a resent request does not repeat it. See `durable/repair/receipts.ts` for their purpose.
 * @module
 */

import { entityIdOf, kindOf } from "../keyed/entity_id.ts";

/** The id prefix of a receipt that detects a repair which Cinema itself has sent again. */
export const REPAIR_ID_PREFIX = "~repair ";

/** The prefix of the id under which the result of an HTTP request's change is stored. */
export const REQUEST_ID_PREFIX = "~request ";

/**
 * How long a repeat of an HTTP request is recognized. The period exceeds a proxy's usual wait before it tries another
 * replica. The period is nevertheless short, because a script may have copied a request with its id, and mean each run
 * as a new request.
 */
export const REQUEST_KEPT_MS = 120_000;

/** Whether an id belongs to the change of an HTTP request. */
export function isRequestId(id: string): boolean {
  return id.startsWith(REQUEST_ID_PREFIX);
}

/**
 * Returns the entity id under which an idempotency record is stored. A receipt gets an entity id of its own. Under the
 * actor's id, the receipt would retain the actor's key after an erasure, and block an import of that actor.
 */
export function recordEntityIdOf(entityId: string, id: string): string {
  return id.startsWith(REPAIR_ID_PREFIX) || isRequestId(id) ? entityIdOf(kindOf(entityId), id) : entityId;
}
