// A message for a key whose in-memory actor is stopping. In virtual time.

import { assertEquals } from "@std/assert";
import { type ContextOf, MethodActor } from "../../../../mod.ts";
import { Entities, entity } from "../../../../src/durable/mod.ts";
import { VirtualSystem } from "../../../support/virtual.ts";

const IDLE_MS = 5_000;

/** Hosts a meter that loads its count in `started`, and takes `saveMs` to save it in `stopped`. */
async function meterOn(system: VirtualSystem, entities: Entities, saveMs: number) {
  const counts: number[] = [];
  let stored = 0;
  class Meter extends MethodActor {
    #count = 0;
    override started(): void {
      this.#count = stored;
    }
    tick(): void {
      counts.push(++this.#count);
    }
    async calibrate(): Promise<void> {
      await new Promise<void>((resolve) => system.clock.schedule(3_500, resolve));
    }
    quit(_: unknown, ctx: ContextOf<Meter>): void {
      ctx.stop();
    }
    drain(_: unknown, ctx: ContextOf<Meter>): void {
      system.stop(ctx.address, { drain: true });
    }
    fail(): void {
      throw new Error("The sensor is broken");
    }
    override async stopped(): Promise<void> {
      await new Promise<void>((resolve) => system.clock.schedule(saveMs, resolve));
      stored = this.#count;
    }
  }
  const Meters = entity<Meter>("meter");
  entities.hostInMemory(Meters, () => new Meter(), { idleTimeout: IDLE_MS, stopTimeout: 4_000 });
  const meter = entities.at(Meters, "kitchen");
  await meter.send({ type: "tick" });
  return { meter, counts };
}

/** Runs a test with a meter that has counted once. */
function test(
  name: string,
  saveMs: number,
  act: (scene: Awaited<ReturnType<typeof meterOn>> & { system: VirtualSystem; entities: Entities }) => Promise<void>,
): void {
  Deno.test(name, async () => {
    await using system = new VirtualSystem({ onUnobservedFailure: () => {} });
    await using entities = await Entities.open(system);
    await act({ ...await meterOn(system, entities, saveMs), system, entities });
    await system.clock.advance(4 * IDLE_MS);
  });
}

test("a key's next actor starts as soon as its idle one has saved", 100, async ({ meter, counts, system }) => {
  await system.clock.advance(IDLE_MS + 50);
  meter.trySend({ type: "tick" });
  meter.trySend({ type: "tick" });
  await system.clock.advance(60);
  assertEquals(counts, [1, 2, 3]);
});

test("a key's next actor waits for a slow save of its idle one", 3_000, async ({ meter, counts, system }) => {
  await system.clock.advance(IDLE_MS + 50);
  meter.trySend({ type: "tick" });
  await system.clock.advance(2_940);
  assertEquals(counts, [1]);
  await system.clock.advance(20);
  assertEquals(counts, [1, 2]);
});

test(
  "close() gives messages that wait for an idle actor the whole stopTimeout",
  800,
  async ({ meter, counts, system, entities }) => {
    await system.clock.advance(IDLE_MS + 50);
    meter.trySend({ type: "calibrate" });
    meter.trySend({ type: "tick" });
    await Promise.all([entities.close(), system.clock.advance(10_000)]);
    assertEquals(counts, [1, 2]);
  },
);

test("a draining shutdown gives messages that wait for an idle actor the whole stopTimeout", 800, async (stage) => {
  const { meter, counts, system } = stage;
  await system.clock.advance(IDLE_MS + 50);
  meter.trySend({ type: "calibrate" });
  meter.trySend({ type: "tick" });
  await Promise.all([system.shutdown({ drain: true }), system.clock.advance(10_000)]);
  assertEquals(counts, [1, 2]);
});

test("the stopTimeout applies to each handler in a shutdown that has waited for an idle actor", 800, async (stage) => {
  const { meter, counts, system } = stage;
  await system.clock.advance(IDLE_MS + 50);
  meter.trySend({ type: "calibrate" });
  meter.trySend({ type: "calibrate" });
  meter.trySend({ type: "tick" });
  await Promise.all([system.shutdown({ timeout: Infinity }), system.clock.advance(10_000)]);
  assertEquals(counts, [1, 2]);
});

test("a shutdown without a drain refuses an ask that waits for an idle actor immediately", 800, async (stage) => {
  const { meter, system } = stage;
  await system.clock.advance(IDLE_MS + 50);
  let outcome = "waiting";
  meter.send({ type: "tick" }).catch((error) => outcome = error.name);
  await system.clock.advance(50);
  system.shutdown({ drain: false });
  await system.clock.settle();
  assertEquals(outcome, "MailboxClosedError");
});

test("close() refuses new messages while it waits for an idle actor", 800, async (stage) => {
  const { meter, counts, system, entities } = stage;
  await system.clock.advance(IDLE_MS + 50);
  meter.trySend({ type: "tick" });
  const closed = entities.close();
  await system.clock.advance(50);
  const late = meter.send({ type: "tick" }).catch((error) => error.name);
  await Promise.all([closed, system.clock.advance(10_000)]);
  assertEquals([await late, counts], ["MailboxClosedError", [1, 2]]);
});

for (const [type, how] of [["quit", "ctx.stop()"], ["drain", "a drain"], ["fail", "a failure"]] as const) {
  test(`a key's next actor loads what was saved after ${how}`, 100, async ({ meter, counts, system }) => {
    meter.trySend({ type });
    await system.clock.advance(10);
    meter.trySend({ type: "tick" });
    await system.clock.advance(100);
    assertEquals(counts, [1, 2]);
  });
}

Deno.test("a drain that has waited for an idle actor limits the drain of a child", async () => {
  await using system = new VirtualSystem({ onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system);
  const sleep = (ms: number) => new Promise<void>((resolve) => system.clock.schedule(ms, resolve));
  let saves = 0;
  class Worker extends MethodActor {
    work(): Promise<void> {
      return sleep(500);
    }
    save(): void {
      saves++;
    }
  }
  const writer = system.spawn(() => new Worker());
  class Dispatcher extends MethodActor {
    dispatch({ jobs }: { jobs: number }, ctx: ContextOf<Dispatcher>): void {
      const child = ctx.spawnChild(() => new Worker());
      for (let job = 0; job < jobs; job++) child.trySend({ type: "work" });
    }
    override async stopped(): Promise<void> {
      await sleep(800);
      await writer.send({ type: "save" });
    }
  }
  const Dispatchers = entity<Dispatcher>("dispatcher");
  entities.hostInMemory(Dispatchers, () => new Dispatcher(), { idleTimeout: IDLE_MS, stopTimeout: 4_000 });
  const dispatcher = entities.at(Dispatchers, "main");
  await dispatcher.send({ type: "dispatch", jobs: 0 });
  await system.clock.advance(IDLE_MS + 50);
  dispatcher.trySend({ type: "dispatch", jobs: 40 });
  await system.clock.advance(10);
  await Promise.all([system.shutdown({ drain: true }), system.clock.advance(30_000)]);
  assertEquals(saves, 2);
});

Deno.test("a singleton that is closed directly after its creation runs both of its hooks", async () => {
  const steps: string[] = [];
  class Job extends MethodActor {
    override started(): void {
      steps.push("started");
    }
    run(): void {}
    override stopped(): void {
      steps.push("stopped");
    }
  }
  await using system = new VirtualSystem();
  const entities = await Entities.open(system, {});
  entities.hostInMemory(entity<Job>("job"), () => {
    steps.push("created");
    return new Job();
  }, { always: ["only"] });
  await entities.close();
  assertEquals(steps, ["created", "started", "stopped"]);
});
