import { assertEquals } from "@std/assert";
import { Actor, ActorSystem, type Context } from "../../../mod.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";

Deno.test("ctx.id does not overflow the stack for a deeply nested actor", async () => {
  const levels = 20_000;
  const reached = Promise.withResolvers<string>();
  class Level extends Actor {
    readonly #level: number;
    constructor(level: number) {
      super();
      this.#level = level;
    }
    override started(ctx: Context<never>): void {
      if (this.#level < levels) ctx.spawnChild(() => new Level(this.#level + 1), { name: "x" });
      else reached.resolve(ctx.id);
    }
  }
  await using system = new ActorSystem();
  system.spawn(() => new Level(1), { name: "x" });
  assertEquals(await reached.promise, "/x".repeat(levels));
});

Deno.test("a shutdown timeout abandons a very deep actor tree without overflowing the stack", async () => {
  const levels = 20_000;
  const isHanging = Promise.withResolvers<void>();
  class Level extends Actor {
    readonly #level: number;
    constructor(level: number) {
      super();
      this.#level = level;
    }
    override started(ctx: Context<never>): void | Promise<void> {
      if (this.#level < levels) return void ctx.spawnChild(() => new Level(this.#level + 1));
      isHanging.resolve();
      return new Promise(() => {});
    }
  }
  const clock = new ManualClock();
  const system = new ActorSystem({ clock });
  const top = system.spawn(() => new Level(1));
  await isHanging.promise;
  // The hung start is no longer work then, so the drain goes straight down to it.
  await clock.advance(10_000);
  const stopped = system.stop(top, { drain: true, timeout: Infinity });
  await clock.settle();
  system.stop(top); // overrules the drain down to the last level
  const shutdown = system.shutdown({ timeout: 10 });
  await clock.advance(10);
  await Promise.all([shutdown, stopped]);
  assertEquals([(await top.closed).reason, clock.now()], ["stopped", 10_010]);
});
