/**
 * The errors of the runtime, which all extend {@linkcode CinemaError}. Each documents what has and has not happened.
 * @module
 */

import { brand } from "../../base/platform/brand.ts";
import { CinemaError } from "../../base/cinema_error.ts";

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
