/**
 * Timers: messages that an actor sends to itself, once or repeatedly, until they are cancelled.
 *
 * Run it, without any permission:
 *
 *     deno run examples/timers.ts
 *
 * It prints, in less than a second:
 *
 *     3
 *     2
 *     1
 *     lift-off
 *
 * @module
 */

import { ActorSystem, type ContextOf, MethodActor, type TimerHandle } from "@cinema/cinema";

class Rocket extends MethodActor {
  #count = 3;
  #ticks!: TimerHandle;
  #deadline!: TimerHandle;

  override started(ctx: ContextOf<Rocket>): void {
    this.#ticks = ctx.runInterval(100, { type: "tick" }); // calls tick()
    this.#deadline = ctx.runLater(60_000, { type: "callOff" });
  }

  tick(_: object, ctx: ContextOf<Rocket>): void {
    console.log(this.#count--);
    if (this.#count > 0) return;
    this.#ticks.cancel();
    ctx.runLater(100, { type: "liftOff" });
  }

  liftOff(_: object, ctx: ContextOf<Rocket>): void {
    // Timers end with their actor. This cancels one earlier.
    this.#deadline.cancel();
    console.log("lift-off");
    ctx.stop();
  }

  callOff(_: object, ctx: ContextOf<Rocket>): void {
    console.log("called off");
    ctx.stop();
  }
}

await using system = new ActorSystem();
const rocket = system.spawn(() => new Rocket());
await rocket.closed;
