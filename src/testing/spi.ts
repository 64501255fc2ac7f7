/**
 * Tools for tests: virtual time ({@linkcode ManualClock}), an actor that records its messages ({@linkcode TestProbe}),
 * a durable actor without a store ({@linkcode given}), and simulated crashes ({@linkcode killEverywhere}). In virtual
 * time, a test of hours of backoff takes milliseconds and does not depend on the speed of the machine.
 *
 * ```ts
 * import { Actor, type ActorRef, ActorSystem, type Context, type Message } from "@cinema/cinema";
 * import { ManualClock, TestProbe } from "@cinema/cinema/testing";
 * import { assertEquals } from "@std/assert";
 *
 * interface Beat extends Message {
 *   type: "beat";
 * }
 * class Heart extends Actor<Beat> {
 *   readonly #listener: ActorRef<Beat>;
 *   constructor(listener: ActorRef<Beat>) {
 *     super();
 *     this.#listener = listener;
 *   }
 *   override started(ctx: Context<Beat>): void {
 *     ctx.runInterval(60_000, { type: "beat" });
 *   }
 *   beat(beat: Beat): void {
 *     this.#listener.trySend(beat);
 *   }
 * }
 *
 * const clock = new ManualClock();
 * await using system = new ActorSystem({ clock });
 * const probe = new TestProbe<Beat>(system);
 * system.spawn(() => new Heart(probe.addr));
 * await clock.advance(180_000); // virtual ms: three minutes pass at once
 * assertEquals(probe.pending.length, 3);
 * ```
 *
 * @module
 */

export { checkHistories, type CheckOptions, type Misfit } from "./check_histories.ts";
export { distantStore } from "./intercepted_store.ts";
export {
  type AsyncMethodOf,
  given,
  type GivenActor,
  type Handled,
  type SentMessage,
  type WhenOptions,
} from "./given.ts";
export { killEverywhere, type KillOptions } from "./kill_everywhere.ts";
export { ManualClock, type RunOptions } from "./manual_clock.ts";
export { type ReceiveOptions, TestProbe, type TestProbeOptions } from "./probe.ts";
export { SeededRandom } from "./seeded_random.ts";
export type { Story } from "./scenario_runner.ts";
