// Starts of jobs that are stored without their journals: used keys, later messages, failed commits and closes.

import { assertEquals, assertRejects } from "@std/assert";
import { AskTimeoutError } from "../../../../mod.ts";
import { type Entities, MemoryStore, NotStoredError, type QueueOptions } from "../../../../src/durable/mod.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import { ManualClock, SeededRandom } from "../../../../src/testing/spi.ts";
import { test } from "../../../support/pure.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { type Fault, FaultyStore } from "../../durable/faulty_store.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { at, type Code, delay, Jobs, live } from "../jobs.ts";
import { keysUpTo } from "./distant.ts";

/** A store with slow commits, which counts what the journals of jobs cost it. */
class World {
  readonly clock: ManualClock = new ManualClock();
  readonly faulty: FaultyStore = new FaultyStore(new MemoryStore({ forgets: false }));
  /** The inputs of the steps that have run. */
  readonly ran: unknown[] = [];
  loads = 0;
  commits = 0;
  commitMs = 5;

  /** Runs one process, with a paused queue, and advances the time until it has closed. */
  async live(act: (entities: Entities) => Promise<unknown>, queue: QueueOptions<unknown> = {}): Promise<void> {
    using _quiet = recordLog();
    const { clock } = this;
    const store = interceptedStore(this.faulty, {
      commit: (commit) => (this.commits++, delay(clock, this.commitMs).then(commit)),
      call: (call, method) => (this.loads += Number(method === "load"), call()),
    });
    const code: Code = (input, { step }) => step("work", () => (this.ran.push(input), input));
    let isOver = false;
    const life = live(code, async (_job, _clock, entities) => {
      await entities.pauseQueue(Jobs);
      await delay(clock, 100);
      this.loads = this.commits = 0;
      await act(entities);
    }, { clock, store, options: { queue: { limit: 1, ...queue } } });
    life.then(() => isOver = true, () => isOver = true);
    for (let steps = 0; !isOver && steps < 1_000; steps++) await clock.advance(100);
    await life;
  }

  async drain(entities: Entities): Promise<unknown[]> {
    await entities.resumeQueue(Jobs);
    await delay(this.clock, 5_000);
    return this.ran;
  }

  /** Fails the next commit that starts a job. */
  failOnce(fault: Fault): void {
    const faults = [fault];
    this.faulty.fault = ({ newActors }) => newActors && faults.pop();
  }
}

const startAll = (entities: Entities, keys: readonly string[]): Promise<boolean[]> =>
  Promise.all(keys.map((key) => at(entities, key).start(key)));

test("new jobs share a commit, read nothing, and are listed and counted when their starts resolve", async () => {
  const [world, keys] = [new World(), keysUpTo(50)];
  await world.live(async (entities) => {
    assertEquals(new Set(await startAll(entities, keys)), new Set([true]));
    assertEquals([world.loads, world.commits], [0, 1]);
    assertEquals((await entities.queue(Jobs)).waiting, 50);
    assertEquals((await Array.fromAsync(entities.list(Jobs))).length, 50);
    assertEquals(await world.drain(entities), keys);
  });
});

test("starts of used keys change nothing, and cost the new jobs among them one further commit", async () => {
  const [world, keys] = [new World(), keysUpTo(50)];
  await world.live((entities) => startAll(entities, keys.slice(0, 40)));
  await world.live(async (entities) => {
    const replies = await Promise.all(keys.map((key) => at(entities, key).start("again")));
    assertEquals([replies, world.commits], [keys.map((_, n) => n >= 40), 2]);
    assertEquals(await world.drain(entities), keys.map((key, n) => n < 40 ? key : "again"));
  });
});

test("after a used key, further ones cost no commit", async () => {
  const [world, keys] = [new World(), keysUpTo(10)];
  await world.live((entities) => startAll(entities, keys));
  await world.live(async (entities) => {
    for (const key of keys) {
      assertEquals(await at(entities, key).start(key), false);
      await delay(world.clock, 100);
    }
    assertEquals(world.commits, 1);
  });
});

for (const hasUsedKey of [false, true]) {
  test(`later messages follow a start, in a commit ${hasUsedKey ? "with" : "without"} a used key`, async () => {
    const world = new World();
    await world.live((entities) => at(entities, hasUsedKey ? "used" : "other").start("first"));
    await world.live(async (entities) => {
      const starts = startAll(entities, ["used", "twice", "cancelled", "seen"]);
      const [second, isCancelled, { kind }] = await Promise.all([
        at(entities, "twice").start("second"),
        at(entities, "cancelled").cancel(),
        at(entities, "seen").status(),
      ]);
      assertEquals(
        [await starts, second, isCancelled, kind],
        [[!hasUsedKey, true, true, true], false, true, "running"],
      );
      assertEquals(await world.drain(entities), ["first", ...hasUsedKey ? [] : ["used"], "twice", "seen"]);
    });
  });
}

test("a start finds a cancellation that an earlier process has kept for its key", async () => {
  const world = new World();
  await world.live((entities) => at(entities).cancel(undefined, { early: true }));
  await world.live(async (entities) => {
    assertEquals(await at(entities).start("a"), true);
    assertEquals([await world.drain(entities), (await at(entities).status()).kind], [[], "undone"]);
  });
});

for (const fault of ["lost before", "lost after"] as const) {
  test(`a start is stored once, and returns true, if the reply to its commit is ${fault} the write`, async () => {
    const world = new World();
    await world.live(async (entities) => {
      world.failOnce(fault);
      assertEquals(await startAll(entities, ["a", "b"]), [true, true]);
      assertEquals(await world.drain(entities), ["a", "b"]);
    });
  });
}

for (const fault of ["full", "refused"] as const) {
  test(`a start fails and leaves its key unused if its commit is ${fault}`, async () => {
    const world = new World();
    await world.live(async (entities) => {
      world.failOnce(fault);
      await assertRejects(() => at(entities).start("lost"), NotStoredError);
      assertEquals(await at(entities).start("a"), true);
      assertEquals(await world.drain(entities), ["a"]);
    });
  });
}

test("a start that waits for its commit can time out or be aborted, and is then stored all the same", async () => {
  const world = new World();
  await world.live(async (entities) => {
    world.commitMs = 500;
    const controller = new AbortController();
    const aborted = at(entities, "a").start("a", { signal: controller.signal });
    const late = assertRejects(() => at(entities, "b").start("b", { timeout: 100 }), AskTimeoutError);
    await delay(world.clock, 10);
    controller.abort(new Error("Enough"));
    await assertRejects(() => aborted, Error, "Enough");
    assertEquals((await late).outcome, "unknown");
    world.commitMs = 5;
    assertEquals(await world.drain(entities), ["a", "b"]);
  });
});

test("a close completes the starts that it finds, also in a commit with a used key", async () => {
  const world = new World();
  await world.live((entities) => at(entities, "used").start("used"));
  let starts: Promise<boolean[]> | undefined;
  await world.live(async (entities) => {
    starts = startAll(entities, ["used", "new"]);
    await delay(world.clock, 1);
  });
  assertEquals(await starts, [false, true]);
  await world.live(async (entities) => assertEquals(await world.drain(entities), ["used", "new"]));
});

test("a group function that fails holds a new job, and leaves a used key alone", async () => {
  const world = new World();
  const group = (input: unknown): string => (input as { name: string }).name.trim();
  await world.live((entities) => at(entities, "used").start({ name: "x" }), { group });
  await world.live(async (entities) => {
    assertEquals(await startAll(entities, ["used", "new"]), [false, true]);
    assertEquals(await world.drain(entities), [{ name: "x" }]);
    assertEquals(
      [(await at(entities, "used").status()).kind, (await at(entities, "new").status()).kind],
      ["done", "held"],
    );
  }, { group });
});

test("a repeated start whose group function fails does not run the code of a held job again", async () => {
  using _quiet = recordLog();
  let runs = 0;
  const code: Code = () => {
    runs++;
    throw new TypeError("This bug is intended");
  };
  const group = (input: unknown): string => (input as { name: string }).name.trim();
  await live(code, async (job, clock) => {
    await job.start({ name: "x" });
    // The job's journal is unloaded meanwhile.
    await clock.advance(600_000);
    const runsBefore = runs;
    assertEquals(await job.start("again"), false);
    await clock.advance(100);
    assertEquals([(await job.status()).kind, runs], ["held", runsBefore]);
  }, { store: new MemoryStore({ forgets: false }), options: { queue: { limit: 1, group } } });
});

test("each key starts once while two nodes start it and its shard moves", async () => {
  using _quiet = recordLog();
  await using nodes = new Nodes(new MemoryStore({ shards: 4, forgets: false }));
  const [ran, random] = [[] as string[], new SeededRandom(1)];
  const code: Code = (_, { key, step }) => step("work", () => void ran.push(key));
  const host = (entities: Entities) => entities.host(Jobs, code, { queue: { limit: 5 } });
  const pair = [await nodes.start("a", host), await nodes.start("b", host)];
  await nodes.run(pair[0]!.pauseQueue(Jobs));
  const keys = keysUpTo(40);
  const replies = Promise.all(keys.map(async (key, n) => {
    await delay(nodes.clock, 500 * n);
    const start = (entities: Entities) => delay(nodes.clock, 5 * random.next()).then(() => at(entities, key).start(0));
    return (await Promise.all(pair.map(start))).toSorted();
  }));
  await nodes.clock.advance(5_000);
  await nodes.start("c", host);
  await nodes.clock.advance(20_000);
  assertEquals(await replies, keys.map(() => [false, true]));
  await nodes.run(pair[0]!.resumeQueue(Jobs));
  await nodes.clock.advance(5_000);
  assertEquals(ran.toSorted(), keys.toSorted());
});
