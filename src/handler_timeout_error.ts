/**
 * The error of a handler that took too long.
 * @module
 */

import { CinemaError } from "./errors.ts";
import { brand } from "./internal/platform/brand.ts";

/**
 * A handler, or a hook, did not settle within the `handlerTimeout` of its actor, which counts as a failure of the
 * actor: its strategy applies, and an asker gets an {@linkcode ActorFailedError} with this as its `cause`.
 *
 * @example
 * ```ts
 * import { Actor, ActorFailedError, ActorSystem, HandlerTimeoutError, type Message } from "@cinema/cinema";
 * import { assertInstanceOf, assertRejects } from "@std/assert";
 *
 * interface Load extends Message<string> {
 *   type: "load";
 * }
 * class Loader extends Actor<Load> {
 *   load(): Promise<string> {
 *     return new Promise(() => {}); // never settles
 *   }
 * }
 *
 * await using system = new ActorSystem();
 * const loader = system.spawn(() => new Loader(), { handlerTimeout: 10, stopTimeout: 10 });
 * const error = await assertRejects(() => loader.send({ type: "load" }), ActorFailedError);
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
  /** The `type` of the message that it handled. */
  readonly messageType: string;
  /** The timeout in ms. */
  readonly timeoutMs: number;

  /** Creates the error. Normally only the runtime calls this. */
  constructor(target: string, messageType: string, timeoutMs: number) {
    super(`The handler of "${messageType}" in ${target} did not finish within its handlerTimeout of ${timeoutMs} ms`);
    this.target = target;
    this.messageType = messageType;
    this.timeoutMs = timeoutMs;
  }
}
