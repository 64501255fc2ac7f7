/**
 * The errors of `Entities.running` and `Entities.locate`.
 * @module
 */

import { ENTITIES_CLOSED } from "../actor/runtime/reporting/disposal.ts";
import { MailboxClosedError } from "../actor/errors/message_errors.ts";

function cannotReadMessage(kind: string, why: string): string {
  return `Cannot read the running keys of "${kind}": ${why}`;
}

export function durableKindError(kind: string): TypeError {
  const why = "it is not hosted with hostInMemory. Use keys() for durable actors, and list() for workflows";
  return new TypeError(cannotReadMessage(kind, why));
}

export function unhostedKindError(kind: string): TypeError {
  const why = "this process does not host it, and reaches no other process without a node. Call hostInMemory() first";
  return new TypeError(cannotReadMessage(kind, why));
}

export function entitiesClosedError(kind: string): MailboxClosedError {
  return new MailboxClosedError(cannotReadMessage(kind, ENTITIES_CLOSED), { target: `/${kind}`, messageType: "" });
}
