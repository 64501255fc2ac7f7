/**
 * What can go wrong with durable actors and their stores. Each error says what became of the change.
 * @module
 */

import { CinemaError } from "../../errors.ts";
import { brand } from "../../internal/platform/brand.ts";
import { MessageError } from "../../message_errors.ts";

/**
 * The change was not stored. The message had no effect on its actor, and is safe to send again. `cause` says why. If an
 * async handler had begun, its effects outside the actor, such as a `fetch`, have still happened.
 *
 * @example
 * ```ts
 * import { ActorSystem, type Message } from "@cinema/cinema";
 * import { DurableActor, Entities, entity, MemoryStore, NotStoredError } from "@cinema/cinema/durable";
 * import { assertEquals, assertRejects } from "@std/assert";
 *
 * interface Add extends Message<number> {
 *   type: "add";
 *   n: number;
 * }
 * const Counters = entity<Add>("counter");
 * class Counter extends DurableActor<Add, { total: number }> {
 *   add({ n }: Add): number {
 *     return this.state.total += n;
 *   }
 * }
 *
 * await using system = new ActorSystem();
 * const store = new MemoryStore();
 * await using entities = await Entities.open(system, { store });
 * entities.host(Counters, () => new Counter({ total: 0 }));
 * const visits = entities.at(Counters, "visits");
 * store.failCommits(1); // as a disk that is full
 * const { outcome } = await assertRejects(() => visits.send({ type: "add", n: 1 }), NotStoredError);
 * assertEquals(outcome, "not-delivered");
 * assertEquals(await visits.send({ type: "add", n: 1 }), 1);
 * ```
 */
export class NotStoredError extends MessageError {
  static {
    brand(this, "NotStoredError");
  }

  /** The name of the class. */
  override name = "NotStoredError";
  /** What became of the message. */
  readonly outcome: "not-delivered" = "not-delivered";
}

/**
 * The store became unavailable during a commit, so the change may or may not be stored. Sending the message again is
 * only safe with an idempotency key.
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
  /** What became of the message. */
  readonly outcome: "unknown" = "unknown";
}

/**
 * The actor's node was lost before it replied, so the message may or may not have been handled. A message with an
 * idempotency key is resent automatically instead.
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
  /** What became of the message. */
  readonly outcome: "unknown" = "unknown";
}

/**
 * The current code cannot read an actor's stored data, so the actor is held and accepts no messages. No data is lost,
 * other actors are unaffected, and the actor resumes once compatible code is deployed. The message names the unreadable
 * part, and `cause` has the original error. If that part is a row of a collection, only the messages that read it fail.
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
  /** What became of the message. */
  readonly outcome: "not-delivered" = "not-delivered";
}

/**
 * Why a store cannot be used:
 *
 * - `"locked"`: another process has it open, or uses its actors;
 * - `"version"`: it was written by a version of Cinema that this one cannot read, or a node of an earlier
 *   version keeps collections from being written;
 * - `"foreign"`: it belongs to another program;
 * - `"damaged"`: the file is cut off or damaged, or the tables are incomplete;
 * - `"read-only"`: it cannot be written;
 * - `"full"`: the disk is full;
 * - `"unreachable"`: its server cannot be reached, or gives no answer;
 * - `"misconfigured"`: a setting of its client or server is in the way, and the message names it;
 * - `"shards"`: it has a different number of shards than requested;
 * - `"unreadable"`: it cannot be opened, for another reason, which `cause` tells;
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
 * A store cannot be opened, or cannot do what it was asked to. Nothing in it has changed.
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

/** A built-in actor has no room for a tell, and has changed nothing. The tell is retried; a rejection would lose it. */
export class NoRoom extends Error {}
