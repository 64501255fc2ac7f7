/**
 * The error of a handler that took too long.
 * @module
 */

import { CinemaError } from "../../base/cinema_error.ts";
import { brand } from "../../base/platform/brand.ts";

/**
 * The error with which an actor fails when a handler or a hook exceeds its `handlerTimeout`. The actor's strategy
 * applies, and the caller gets an {@linkcode ActorFailedError} with this error as its `cause`.
 *
 * @example
 * ```ts
 * import { ActorFailedError, ActorSystem, ask, HandlerTimeoutError, MethodActor } from "@cinema/cinema";
 * import { assertInstanceOf, assertRejects } from "@std/assert";
 *
 * class Loader extends MethodActor {
 *   load(): Promise<string> {
 *     return new Promise(() => {}); // never settles
 *   }
 * }
 *
 * await using system = new ActorSystem();
 * const loader = system.spawn(() => new Loader(), { handlerTimeout: 10, stopTimeout: 10 });
 * const error = await assertRejects(() => ask(loader).load(), ActorFailedError);
 * assertInstanceOf(error.cause, HandlerTimeoutError);
 * ```
 */
export class HandlerTimeoutError extends CinemaError {
  static {
    brand(this, "HandlerTimeoutError");
  }

  /** The name of the class. */
  override name = "HandlerTimeoutError";
  /** The `id` of the actor. */
  readonly target: string;
  /** The `type` of the message that was being handled. */
  readonly messageType: string;
  /** The timeout in milliseconds. */
  readonly timeoutMs: number;

  /** Creates the error. Normally only the runtime calls this. */
  constructor(target: string, messageType: string, timeoutMs: number) {
    super(`The handler of "${messageType}" in ${target} did not finish within its handlerTimeout of ${timeoutMs} ms`);
    this.target = target;
    this.messageType = messageType;
    this.timeoutMs = timeoutMs;
  }
}
