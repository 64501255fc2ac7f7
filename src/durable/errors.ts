/**
 * What can go wrong with durable actors and their stores. Each error says what became of the change.
 * @module
 */

import { CinemaError } from "../errors.ts";
import { brand } from "../internal/brand.ts";
import { MessageError } from "../message_errors.ts";

/**
 * The change was not stored: nothing of it has happened, and it is safe to send the message again. `cause` says why.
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
 * The store failed before it said whether the change was stored, and cannot be asked any more. Only with an
 * idempotency key is it safe to send the message again.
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
 * The node that had the actor was lost before it answered. Nobody knows whether the message was handled. A message with
 * an idempotency key is sent again by itself, and gets its answer.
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
 * What the store has of an actor cannot be read by the code that hosts it: the actor is held, and takes no message.
 * Nothing is lost, nobody else is affected, and it goes on when code that fits is deployed. `cause` says what was
 * wrong, and the message where.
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
 * - `"locked"`: another process has it open;
 * - `"version"`: it was written by a version of Cinema that this one cannot read;
 * - `"foreign"`: it belongs to another program;
 * - `"damaged"`: the file is cut off or damaged;
 * - `"read-only"`: it cannot be written;
 * - `"full"`: the disk is full;
 * - `"unreachable"`: its server cannot be reached, or gives no answer;
 * - `"shards"`: it divides its actors in another way than it is asked to;
 * - `"unreadable"`: it cannot be opened, for another reason, which `cause` tells;
 * - `"exists"`: what is to be written exists already;
 * - `"invalid"`: what is to be imported makes no sense;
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
  | "shards"
  | "unreadable"
  | "exists"
  | "invalid"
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
  /** Why. */
  readonly reason: StoreErrorReason;

  /** Creates the error; the store does. */
  constructor(reason: StoreErrorReason, message: string, options?: ErrorOptions) {
    super(message, options);
    this.reason = reason;
  }
}
