/**
 * The errors of durable actors and their stores. Each says whether the change was stored.
 * @module
 */

import { CinemaError } from "../base/cinema_error.ts";
import { brand } from "../base/platform/brand.ts";
import { MailboxFullError, MessageError } from "../actor/errors/message_errors.ts";

/**
 * Thrown when a turn could not be committed; `cause` says why. The message had no effect on the actor, and is safe to
 * send again. If an async handler had started, its external side effects, such as a `fetch`, have still happened.
 *
 * @example
 * ```ts
 * import { ActorSystem, ask } from "@cinema/cinema";
 * import { DurableMethodActor, Entities, entity, MemoryStore, NotStoredError } from "@cinema/cinema/durable";
 * import { assertEquals, assertRejects } from "@std/assert";
 *
 * class Counter extends DurableMethodActor<{ total: number }> {
 *   add(): number {
 *     return ++this.state.total;
 *   }
 * }
 * const Counters = entity<Counter>("counter");
 *
 * await using system = new ActorSystem();
 * const store = new MemoryStore();
 * await using entities = await Entities.open(system, { store });
 * entities.host(Counters, () => new Counter({ total: 0 }));
 * const visits = entities.at(Counters, "visits");
 * store.failCommits(1); // simulates a full disk
 * await assertRejects(() => ask(visits).add(), NotStoredError);
 * assertEquals(await ask(visits).add(), 1);
 * ```
 */
export class NotStoredError extends MessageError {
  static {
    brand(this, "NotStoredError");
  }

  /** The name of the class. */
  override name = "NotStoredError";
  /** The message had no effect on the actor. */
  readonly outcome: "not-delivered" = "not-delivered";
}

/**
 * Thrown when the store becomes unavailable during a commit, so the change may or may not be stored. Sending the
 * message again is only safe with an idempotency key.
 *
 * @example
 * ```ts
 * import { StoreLostError } from "@cinema/cinema/durable";
 * import { assertEquals } from "@std/assert";
 *
 * const error = new StoreLostError("The store has gone", { target: "/counter/visits", messageType: "add" });
 * assertEquals(error.outcome, "unknown");
 * ```
 */
export class StoreLostError extends MessageError {
  static {
    brand(this, "StoreLostError");
  }

  /** The name of the class. */
  override name = "StoreLostError";
  /** The message may or may not have taken effect. */
  readonly outcome: "unknown" = "unknown";
}

/**
 * Thrown when the actor's node is lost before it replies, so the message may or may not have been handled. A message
 * with an idempotency key is resent automatically instead.
 *
 * @example
 * ```ts
 * import { OwnerLostError } from "@cinema/cinema/durable";
 * import { assertEquals } from "@std/assert";
 *
 * const error = new OwnerLostError("The node has gone", { target: "/counter/visits", messageType: "add" });
 * assertEquals(error.outcome, "unknown");
 * ```
 */
export class OwnerLostError extends MessageError {
  static {
    brand(this, "OwnerLostError");
  }

  /** The name of the class. */
  override name = "OwnerLostError";
  /** The message may or may not have taken effect. */
  readonly outcome: "unknown" = "unknown";
}

/**
 * Thrown when the current code cannot read an actor's stored data. The actor is then _held_: it accepts no messages. No
 * data is lost, other actors are unaffected, and the actor resumes once compatible code is deployed. The error message
 * names the unreadable part, and `cause` has the original error. If that part is a row of a collection, only the
 * messages that read it fail. An actor is also held while its overdue timer is postponed after several crashes, and a
 * workflow while its history does not fit the heap.
 *
 * @example
 * ```ts
 * import { ActorHeldError } from "@cinema/cinema/durable";
 * import { assertEquals } from "@std/assert";
 *
 * const error = new ActorHeldError("Event 3 cannot be read", { target: "/counter/visits", messageType: "add" });
 * assertEquals(error.outcome, "not-delivered");
 * ```
 */
export class ActorHeldError extends MessageError {
  static {
    brand(this, "ActorHeldError");
  }

  /** The name of the class. */
  override name = "ActorHeldError";
  /** The message had no effect on the actor. */
  readonly outcome: "not-delivered" = "not-delivered";
}

/**
 * The `reason` of a {@linkcode StoreError}:
 *
 * - `"locked"`: another process has the store open, or uses its actors;
 * - `"version"`: it has a format that this program cannot use;
 * - `"foreign"`: it belongs to another program;
 * - `"damaged"`: the file is truncated or damaged, or the tables are incomplete;
 * - `"read-only"`: it cannot be written;
 * - `"full"`: the disk is full;
 * - `"unreachable"`: its server cannot be reached, or does not respond;
 * - `"misconfigured"`: a setting of its client or server is incompatible, and the message names it;
 * - `"shards"`: it has a different number of shards than requested;
 * - `"unreadable"`: it cannot be opened for another reason; see `cause`;
 * - `"exists"`: the target of a backup or an imported actor already exists;
 * - `"invalid"`: the data to import is malformed;
 * - `"unindexed"`: workflows or actors cannot be listed yet, because some of them are still to be indexed;
 * - `"closed"`: it was closed.
 */
export type StoreErrorReason =
  | "locked"
  | "version"
  | "foreign"
  | "damaged"
  | "read-only"
  | "full"
  | "unreachable"
  | "misconfigured"
  | "shards"
  | "unreadable"
  | "exists"
  | "invalid"
  | "unindexed"
  | "closed";

/**
 * Thrown when a store cannot be opened, or an operation on it fails. `reason` says why. After `"unreachable"`, a write
 * may still have committed.
 *
 * @example
 * ```ts
 * import { StoreError } from "@cinema/cinema/durable";
 * import { assertEquals } from "@std/assert";
 *
 * const error = new StoreError("locked", "Cannot open counters.db: another process has it open");
 * assertEquals(error.reason, "locked");
 * ```
 */
export class StoreError extends CinemaError {
  static {
    brand(this, "StoreError");
  }

  /** The name of the class. */
  override name = "StoreError";
  /** Why the operation failed. */
  readonly reason: StoreErrorReason;

  /** Creates the error. */
  constructor(reason: StoreErrorReason, message: string, options?: ErrorOptions) {
    super(message, options);
    this.reason = reason;
  }
}

/** A part of the stored data cannot be read, so the actor is held. */
export class HeldBy extends Error {
  readonly what: string;

  constructor(what: string, cause: unknown) {
    super(`Cannot read ${what}`, { cause });
    this.what = what;
  }
}

/** A built-in actor is at capacity, and has changed nothing. Unlike a `Rejection`, this causes a retry of the tell. */
export class NoRoom extends Error {}

/**
 * The prefix of the error text for a timer or tell that is suspected of crashing the process; see
 * `durable/crashes/crash_backoff.ts`.
 */
export const POSTPONED = "The message is postponed";

/** This node has lost the shard. Messages whose turns were not stored can go to the next owner. */
export class ShardLostError extends Error {
  override name = "ShardLostError";
  /** Whether the store has restarted or failed over. It may then have lost commits, also those of other shards. */
  readonly isWentBack: boolean;

  constructor(message: string, options: ErrorOptions & { readonly isWentBack?: boolean } = {}) {
    super(message, options);
    this.isWentBack = options.isWentBack ?? false;
  }
}

/** This node has given up the shard, and passes the messages that it has not handled to the next owner. */
export class ShardMovedError extends ShardLostError {}

/**
 * The error text for a shard that is lost because the database has restarted or failed over. If data was actually lost,
 * the event `"changes-lost"` reports that.
 */
export const STORE_RESTARTED = "The store has restarted or failed over, and may have lost changes";

/** The error for a call that is shed under overload. `waitsFor` completes "too many calls wait". */
export function overloadError(target: string, messageType: string, waitsFor: string): MailboxFullError {
  const text = `Cannot deliver "${messageType}" to ${target}: too many calls wait ${waitsFor}. Try again later`;
  return new MailboxFullError(text, { target, messageType });
}
