/**
 * The outcome of a message that was not answered.
 * @module
 */

/**
 * The delivery outcome of a failed call, which determines whether a retry is safe:
 *
 * - `"not-delivered"`: it had no effect on the actor, and will have none. The handler of a durable actor may have run,
 *   so a retry can repeat its external effects;
 * - `"handled"`: a handler has run, at least in part;
 * - `"unknown"`: it may have been handled, or may still be. Only the receiver knows, so retry only if handling the
 *   message twice is harmless.
 *
 * @example
 * ```ts
 * import { ActorSystem, ask, MessageError, MethodActor, type Outcome } from "@cinema/cinema";
 * import { assertEquals, assertRejects } from "@std/assert";
 *
 * class Greeter extends MethodActor {
 *   greet(): string {
 *     return "Hello!";
 *   }
 * }
 *
 * await using system = new ActorSystem();
 * const greeter = system.spawn(() => new Greeter());
 * await system.stop(greeter);
 * const { outcome } = await assertRejects(() => ask(greeter).greet(), MessageError);
 * const expected: Outcome = "not-delivered";
 * assertEquals(outcome, expected);
 * ```
 */
export type Outcome = "not-delivered" | "handled" | "unknown";
