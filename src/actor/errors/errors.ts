/**
 * The errors of the runtime, which all extend {@linkcode CinemaError}. Each documents what has and has not happened.
 * @module
 */

import { brand } from "../../base/platform/brand.ts";

/**
 * The base class of Cinema's errors. Use `instanceof` to distinguish them from other errors.
 *
 * @example
 * ```ts
 * import { ActorSystem, CinemaError, MethodActor } from "@cinema/cinema";
 * import { assertThrows } from "@std/assert";
 *
 * class Idle extends MethodActor {}
 *
 * await using system = new ActorSystem();
 * system.spawn(() => new Idle(), { name: "idle" });
 * assertThrows(() => system.spawn(() => new Idle(), { name: "idle" }), CinemaError, "a running sibling has that name");
 * ```
 */
export class CinemaError extends Error {
  static {
    brand(this, "CinemaError");
  }

  /** The name of the class. */
  override name = "CinemaError";
}

/**
 * Thrown when an actor's name is already in use. Nothing was spawned or registered. An actor holds its spawn name until
 * it has ended, and a registered name until it begins to stop.
 *
 * @example
 * ```ts
 * import { ActorSystem, MethodActor, NameTakenError } from "@cinema/cinema";
 * import { assertThrows } from "@std/assert";
 *
 * class Idle extends MethodActor {}
 *
 * await using system = new ActorSystem();
 * system.register("idle", system.spawn(() => new Idle()));
 * const other = system.spawn(() => new Idle());
 * assertThrows(() => system.register("idle", other), NameTakenError);
 * ```
 */
export class NameTakenError extends CinemaError {
  static {
    brand(this, "NameTakenError");
  }

  /** The name of the class. */
  override name = "NameTakenError";
}

/**
 * Thrown by `spawn` when the system has shut down or is shutting down. Nothing was spawned.
 *
 * @example
 * ```ts
 * import { ActorSystem, MethodActor, SystemClosedError } from "@cinema/cinema";
 * import { assertThrows } from "@std/assert";
 *
 * class Idle extends MethodActor {}
 *
 * await using system = new ActorSystem();
 * await system.shutdown();
 * assertThrows(() => system.spawn(() => new Idle()), SystemClosedError);
 * ```
 */
export class SystemClosedError extends CinemaError {
  static {
    brand(this, "SystemClosedError");
  }

  /** The name of the class. */
  override name = "SystemClosedError";
}

/**
 * Thrown when a context is used after its actor has stopped or restarted: in a `stopped` hook, or by a handler that was
 * abandoned or left a promise behind. Nothing was started. It is also the reason with which {@linkcode Context.signal}
 * aborts, and the error of a `replyStream` whose actor has ended.
 *
 * @example
 * ```ts
 * import { ActorSystem, ContextClosedError, type ContextOf, MethodActor } from "@cinema/cinema";
 * import { assertThrows } from "@std/assert";
 *
 * const kept = Promise.withResolvers<ContextOf<Idle>>();
 * class Idle extends MethodActor {
 *   override started(ctx: ContextOf<Idle>): void {
 *     kept.resolve(ctx);
 *   }
 * }
 *
 * await using system = new ActorSystem();
 * const idle = system.spawn(() => new Idle());
 * const ctx = await kept.promise;
 * await system.stop(idle);
 * assertThrows(() => ctx.spawnChild(() => new Idle()), ContextClosedError);
 * ```
 */
export class ContextClosedError extends CinemaError {
  static {
    brand(this, "ContextClosedError");
  }

  /** The name of the class. */
  override name = "ContextClosedError";
}

/**
 * An expected error, such as a failed validation, that a handler returns to its caller without failing the actor. When
 * a handler throws it, the caller's promise rejects with this same object, and the actor keeps running with its state.
 * If the message was a tell, it becomes a dead letter. Thrown from a hook or a stream callback, a rejection is a
 * failure like any other error.
 *
 * The caller of a remote or cluster actor gets a copy with the same `detail`. That copy keeps its subclass only if both
 * processes have called {@linkcode registerClass} for it.
 *
 * @typeParam T The type of `detail`.
 *
 * @example
 * ```ts
 * import { ActorSystem, ask, MethodActor, Rejection } from "@cinema/cinema";
 * import { assertEquals, assertRejects } from "@std/assert";
 *
 * class Account extends MethodActor {
 *   #balance = 100;
 *   withdraw({ amount }: { amount: number }): number {
 *     if (amount > this.#balance) throw new Rejection("Not enough money", { balance: this.#balance });
 *     return this.#balance -= amount;
 *   }
 * }
 *
 * await using system = new ActorSystem();
 * const account = system.spawn(() => new Account());
 * const { detail } = await assertRejects(() => ask(account).withdraw({ amount: 500 }), Rejection<unknown>);
 * assertEquals(detail, { balance: 100 });
 * assertEquals(await ask(account).withdraw({ amount: 30 }), 70);
 * ```
 */
export class Rejection<out T = undefined> extends CinemaError {
  static {
    brand(this, "Rejection");
  }

  /** The name of the class. */
  override name = "Rejection";
  /** Data for the caller, in addition to the message. */
  readonly detail: T;

  /**
   * Creates a rejection for a handler to throw.
   *
   * @param message The error message.
   * @param detail Structured data for the caller. It is required unless `T` allows `undefined`.
   */
  constructor(message: string, ...detail: undefined extends T ? [detail?: T] : [detail: T]) {
    super(message);
    this.detail = detail[0] as T;
    rejectionListener?.(this);
  }
}

let rejectionListener: ((rejection: Rejection<unknown>) => void) | undefined;

/** Sets the function that sees each new `Rejection`. Workflows use it to learn which ones their code has made. */
export function onNewRejection(listener: (rejection: Rejection<unknown>) => void): void {
  rejectionListener = listener;
}

/** Whether a thrown value is a `Rejection`. Safe for any value, even a proxy that throws on access. */
export function isRejection(error: unknown): error is Rejection<unknown> {
  try {
    return error instanceof Rejection;
  } catch {
    return false;
  }
}

/** The message of an error's root cause. The errors that wrap it only say which operation failed. */
export function firstCauseOf(error: unknown): string {
  try {
    let first = error;
    // Bounded, because causes may form a cycle.
    for (let depth = 0; depth < 16 && first instanceof Error && first.cause !== undefined; depth++) first = first.cause;
    return first instanceof Error ? first.message : String(first);
  } catch {
    return "(unreadable)"; // Anything may have been thrown.
  }
}
