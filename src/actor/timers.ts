/**
 * Timers: messages that an actor sends to itself later.
 * @module
 */

/**
 * A handle to a timer from {@linkcode Context.runLater} or {@linkcode Context.runInterval}. The timer is cancelled by
 * `cancel()`, by `using`, or when the actor stops or restarts.
 *
 * @example
 * ```ts
 * import { ActorSystem, type ContextOf, MethodActor, type TimerHandle } from "@cinema/cinema";
 * import { ManualClock } from "@cinema/cinema/testing";
 * import { assertEquals } from "@std/assert";
 *
 * let ticks = 0;
 * class Countdown extends MethodActor {
 *   #timer!: TimerHandle;
 *   override started(ctx: ContextOf<Countdown>): void {
 *     this.#timer = ctx.runInterval(1_000, { type: "tick" });
 *   }
 *   tick(): void {
 *     if (++ticks === 3) this.#timer.cancel();
 *   }
 * }
 *
 * const clock = new ManualClock();
 * await using system = new ActorSystem({ clock });
 * system.spawn(() => new Countdown());
 * await clock.advance(60_000); // virtual ms
 * assertEquals(ticks, 3);
 * ```
 */
export interface TimerHandle extends Disposable {
  /** Cancels the timer, including a tick that is already queued. Does nothing if the timer has finished. */
  cancel(): void;
}
