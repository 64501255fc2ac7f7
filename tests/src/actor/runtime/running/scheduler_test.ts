import { assertEquals, assertLess, assertLessOrEqual } from "@std/assert";
import { delay } from "@std/async";
import {
  Actor,
  ActorSystem,
  type Addr,
  type Clock,
  type Context,
  type Message,
  SupervisorStrategy,
} from "../../../../../mod.ts";
import { Scheduler } from "../../../../../src/actor/runtime/running/scheduler.ts";
import { busyMacrotasks } from "../../../../../src/base/waiting/virtual_time.ts";
import { TURNS_PER_LOOK, TURNS_PER_YIELD, YIELD_AFTER_MS } from "../../../../../src/base/limits.ts";
import { needs } from "../../../../support/permissions.ts";
import { spawnTaker, take } from "../../../../support/taker.ts";
import { heavyTest } from "../../../../support/long.ts";

needs("net");

/** A clock on which each turn takes as long as the test says; counts looks and yields. */
class TurnClock implements Clock {
  tickMs = 0;
  time = 0;
  looks = 0;
  yields = 0;
  now = (): number => (this.looks++, this.time);
  yield = (): Promise<void> => (this.yields++, Promise.resolve());
  schedule = (): never => {
    throw new Error("Scheduler sets no timers");
  };
}

/** Spends turns of `turnMs` each until the budget is used up. */
function spendAll(scheduler: Scheduler, clock: TurnClock, turnMs: number): number {
  let turns = 0;
  while (scheduler.spend()) {
    turns++;
    clock.time += turnMs;
  }
  return turns;
}

Deno.test({
  name: "Scheduler bounds the number of turns between yields and reads the clock only occasionally",
  permissions: "none",
  async fn() {
    const clock = new TurnClock();
    const scheduler = new Scheduler(clock);
    for (let round = 0; round < 3; round++) {
      clock.looks = 0;
      const turns = spendAll(scheduler, clock, 0);
      assertEquals(turns, TURNS_PER_YIELD - 1);
      assertLessOrEqual(clock.looks, TURNS_PER_YIELD / TURNS_PER_LOOK + 5);
      assertEquals(scheduler.spend(), false);
      await scheduler.pause();
    }
    assertEquals(clock.yields, 3);
  },
});

Deno.test({
  name: "Scheduler.recentTime() caches the time only while the event loop is busy, and never in virtual time",
  permissions: "none",
  async fn() {
    for (const tickMs of [5, 0]) {
      const clock = Object.assign(new TurnClock(), { tickMs });
      let macrotask = Promise.withResolvers<void>();
      clock.yield = () => (macrotask = Promise.withResolvers()).promise;
      const turnOfTheLoop = async () => {
        for (let n = 0; n < 5; n++) await undefined;
        macrotask.resolve();
        for (let n = 0; n < 5; n++) await undefined;
      };
      const scheduler = new Scheduler(clock);
      spendAll(scheduler, clock, 0);
      scheduler.pause();
      clock.time = 10;
      await turnOfTheLoop();
      clock.time = 11;
      assertEquals(scheduler.recentTime(), tickMs === 0 ? 11 : 10);
      await turnOfTheLoop();
      clock.time = 1_000;
      assertEquals(scheduler.recentTime(), 1_000);
      const last = macrotask;
      await turnOfTheLoop();
      assertEquals(macrotask === last, true, "an idle system asks for no more macrotasks");
    }
  },
});

Deno.test({
  name: "Scheduler.turns counts turns across all time slices, including those that end early",
  permissions: "none",
  async fn() {
    const clock = new TurnClock();
    const scheduler = new Scheduler(clock);
    assertEquals(scheduler.turns, 0);
    let taken = 0;
    for (const turnMs of [0, 0.5, 0, 0.1, YIELD_AFTER_MS + 1, 0]) {
      taken += spendAll(scheduler, clock, turnMs);
      assertEquals(scheduler.turns, taken);
      // Who finds nothing left asks again before it waits.
      for (let n = 0; n < 100; n++) assertEquals(scheduler.spend(), false);
      assertEquals(scheduler.turns, taken);
      await scheduler.pause();
      assertEquals(scheduler.turns, taken);
    }
    for (let n = 0; n < 10; n++) scheduler.spend();
    assertEquals(scheduler.turns, taken + 10);
  },
});

Deno.test({
  name: "Scheduler allows fewer turns between yields as turns get slower",
  permissions: "none",
  async fn() {
    const clock = new TurnClock();
    const scheduler = new Scheduler(clock);
    // The times are exact in binary, so that no rounding error hides the end of a time slice.
    for (const [turnMs, turnsMax] of [[0.125, 36], [1, 5], [4, 1], [10, 1], [1_000, 1]] as const) {
      for (let round = 0; round < 3; round++) {
        assertLessOrEqual(spendAll(scheduler, clock, turnMs), turnsMax, `turns of ${turnMs} ms`);
        await scheduler.pause();
      }
    }
  },
});

Deno.test({
  name: "Scheduler runs at most four slow turns after fast ones, and then one at a time until turns stay fast",
  permissions: "none",
  async fn() {
    for (let fast = 100; fast < 140; fast++) {
      const clock = new TurnClock();
      const scheduler = new Scheduler(clock);
      const slowTurnsAfterFast = async () => {
        for (let n = 0; n < fast; n++) scheduler.spend();
        const turns = spendAll(scheduler, clock, 1_000);
        await scheduler.pause();
        return turns;
      };
      assertLessOrEqual(await slowTurnsAfterFast(), 4);
      assertEquals([await slowTurnsAfterFast(), await slowTurnsAfterFast()], [1, 1]);
      for (let round = 0; round < 4; round++) {
        clock.looks = 0;
        spendAll(scheduler, clock, 0);
        await scheduler.pause();
      }
      assertLessOrEqual(clock.looks, TURNS_PER_YIELD / TURNS_PER_LOOK + 5);
    }
  },
});

Deno.test({
  name: "Scheduler.pause() shares one macrotask among all callers and then resets the turn budget",
  permissions: "none",
  async fn() {
    const clock = new TurnClock();
    const scheduler = new Scheduler(clock);
    clock.time = YIELD_AFTER_MS;
    spendAll(scheduler, clock, 1);
    const first = scheduler.pause();
    assertEquals(scheduler.spend(), false);
    await Promise.all([first, scheduler.pause()]);
    assertEquals([clock.yields, spendAll(scheduler, clock, 0)], [1, TURNS_PER_YIELD - 1]);
  },
});

Deno.test({
  name: "Scheduler.pause() wakes callers in order, at most one turn budget per macrotask",
  permissions: "none",
  async fn() {
    const clock = new TurnClock();
    const scheduler = new Scheduler(clock);
    const woken: { order: number; yields: number }[] = [];
    await Promise.all(
      Array.from({ length: 2 * TURNS_PER_YIELD + 1 }, async (_, order) => {
        await scheduler.pause();
        woken.push({ order, yields: clock.yields });
      }),
    );
    assertEquals(woken.every(({ order }, place) => order === place), true);
    // While the first wake up, the next macrotask has been asked for already.
    assertEquals([0, 1, 2].map((n) => woken[n * TURNS_PER_YIELD]!.yields), [2, 3, 3]);
  },
});

interface Ball extends Message {
  readonly type: "ball";
}
const ball: Ball = { type: "ball" };

/** Returns every ball, for ever. */
class Player extends Actor<Ball> {
  static balls = 0;
  other: Addr<Ball> | undefined;
  ball(): void {
    Player.balls++;
    this.other?.trySend(ball);
  }
}

/** Starts an endless ping-pong. */
function startPingPong(system: ActorSystem): void {
  const [ping, pong] = [new Player(), new Player()];
  pong.other = system.spawn(() => ping);
  ping.other = system.spawn(() => pong);
  ping.other.trySend(ball);
}

/** By how much `count` grows at most during one of some timers of 1 ms. A busy machine only makes that less. */
async function mostPerTimer(timers: number, count: () => number): Promise<number> {
  let most = 0;
  for (let i = 0; i < timers; i++) {
    const before = count();
    await delay(1);
    most = Math.max(most, count() - before);
  }
  return most;
}

/** Far more turns than fit into a few ms, on any machine. */
const TURNS_PER_TIMER_MAX = 500 * TURNS_PER_YIELD;

Deno.test("an endless ping-pong between actors keeps running without starving timers", async () => {
  await using system = new ActorSystem();
  startPingPong(system);
  assertLess(await mostPerTimer(20, () => Player.balls), TURNS_PER_TIMER_MAX);
  const before = Player.balls;
  for (let timers = 0; timers < 2_000 && Player.balls <= before + 1_000; timers++) await delay(1);
  assertLess(before + 1_000, Player.balls);
  await system.shutdown({ drain: false });
});

// Without a pause between the turns, no answer would ever come.
Deno.test("an endless ping-pong between actors does not starve an HTTP server", async () => {
  await using system = new ActorSystem();
  await using server = Deno.serve({ port: 0, hostname: "127.0.0.1", onListen: () => {} }, () => new Response("here"));
  startPingPong(system);
  for (let i = 0; i < 10; i++) {
    const before = Player.balls;
    assertEquals(await (await fetch(`http://127.0.0.1:${server.addr.port}/`)).text(), "here");
    assertLess(Player.balls - before, 10 * TURNS_PER_TIMER_MAX);
  }
  await system.shutdown({ drain: false });
});

interface Burn extends Message {
  readonly type: "burn";
}

/** Keeps the processor busy for 5 ms a message. */
class Burner extends Actor<Burn> {
  burned = 0;
  burn(): void {
    const until = performance.now() + 5;
    while (performance.now() < until);
    this.burned++;
  }
}

Deno.test("timers fire between the messages of a CPU-bound handler", async () => {
  await using system = new ActorSystem();
  const burner = new Burner();
  const addr = system.spawn(() => burner);
  for (let i = 0; i < 200; i++) addr.trySend({ type: "burn" });
  await delay(1);
  await delay(1);
  // 200 of them take a second; a few are done when the second timer fires.
  assertLess(burner.burned, 100);
});

heavyTest("timers fire while an actor works through a long backlog", async () => {
  await using system = new ActorSystem();
  const { addr, ledger } = spawnTaker(system, { capacity: 2_000_000 });
  for (let n = 0; n < 1_000_000; n++) addr.trySend(take(n));
  await delay(1);
  assertLess(ledger.handled.length, 1_000_000);
});

Deno.test("timers fire during an endless restart loop", async () => {
  let starts = 0;
  class Hopeless extends Actor<Ball> {
    override started(): void {
      starts++;
      throw new Error("never starts");
    }
    ball(): void {}
  }
  class Parent extends Actor<Ball> {
    override started(ctx: Context<Ball>): void {
      const strategy = SupervisorStrategy.restart(Infinity, 1_000);
      for (let i = 0; i < 2; i++) ctx.spawnChild(() => new Hopeless(), { strategy });
    }
    ball(): void {}
  }
  for (const children of ["one-for-one", "one-for-all", "rest-for-one"] as const) {
    await using system = new ActorSystem({ onUnobservedFailure: () => {} });
    starts = 0;
    system.spawn(() => new Parent(), { children });
    assertLess(await mostPerTimer(3, () => starts), TURNS_PER_TIMER_MAX / 10);
    for (let timers = 0; timers < 100 && starts <= 1; timers++) await delay(1);
    assertLess(1, starts);
  }
});

interface Work extends Message {
  type: "work";
}
interface Rest extends Message {
  type: "rest";
}

for (const feeder of ["itself", "a blocked sender"]) {
  for (const isAsync of [false, true]) {
    Deno.test({
      name: `an actor replies promptly beside ${
        isAsync ? "an async" : "a plain"
      } one that gets endless work from ${feeder}`,
      permissions: "none",
      async fn() {
        const clock = new TurnClock();
        clock.yield = async () => {
          // As in a macrotask, the microtasks of the last budget are over.
          for (let n = 0; n < 100; n++) await undefined;
          clock.yields++;
        };
        const system = new ActorSystem({ clock: { ...clock, schedule: () => ({ cancel() {} }) } });
        class Worker extends Actor<Work | Rest> {
          work(msg: Work, ctx: Context<Work>): void | Promise<void> {
            clock.time++;
            if (feeder === "itself" && clock.yields < 300) ctx.address.trySend(msg);
            if (isAsync) return Promise.resolve();
          }
          rest(): void {}
        }
        const [busy, other] = [1, 2].map(() => system.spawn(() => new Worker(), { capacity: 64 }));
        const feeding = (async () => {
          do await busy!.doSend({ type: "work" }); while (feeder !== "itself" && clock.yields < 300);
        })();
        while (clock.yields < 200) await undefined;
        await other!.send({ type: "rest" });
        assertLess(clock.yields, 206);
        await feeding;
        await system.shutdown();
      },
    });
  }
}

Deno.test({
  name: "in virtual time, a macrotask counts as busy by its turns, including those after a pause has begun",
  permissions: "none",
  async fn() {
    const shares: number[] = [];
    for (const turns of [0, TURNS_PER_YIELD / 2, 2 * TURNS_PER_YIELD]) {
      const macrotask = Promise.withResolvers<void>();
      const scheduler = new Scheduler(Object.assign(new TurnClock(), { yield: () => macrotask.promise }));
      const before = busyMacrotasks.count;
      const paused = scheduler.pause();
      await undefined;
      for (let n = 0; n < turns; n++) scheduler.spend();
      macrotask.resolve();
      await paused;
      shares.push(busyMacrotasks.count - before);
    }
    assertEquals(shares, [1 / 64, 1 / 2, 1]);
  },
});
