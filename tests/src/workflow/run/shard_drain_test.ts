// The jobs of a shard that begins no steps, because its process is closing or it waits to move. In virtual time.

import { assert, assertEquals, assertLess, assertLessOrEqual } from "@std/assert";
import { type Entities, MemoryStore, workflow, type WorkflowOptions } from "../../../../src/durable/mod.ts";
import { assignShards } from "../../../../src/sharding/placement/placement.ts";
import { shardOf } from "../../../../src/keyed/shard_of.ts";
import { SeededRandom } from "../../../../src/testing/spi.ts";
import { isLong } from "../../../support/long.ts";
import { parkAll } from "../../../support/parking.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { upTo } from "../../durable/workers.ts";
import { delay } from "../jobs.ts";

interface Job {
  readonly stepsMs: number[];
  readonly tenant: string;
}
const Jobs = workflow<Job, void>("job");
const SHARDS = 4;
const group = ({ tenant }: Job) => tenant;
/** Keys in the shard of the long job, and in the others. */
const [NEAR, FAR] = [true, false].map((is) => upTo(400).map(String).filter((key) => is === !shardOf(key, SHARDS))) as [
  string[],
  string[],
];
const LONG = NEAR.pop()!;

/** Replicas with one queue, and the steps that they have begun. */
class Fleet extends Nodes {
  readonly began: string[] = [];
  most = 0;
  #running = 0;
  readonly #options: WorkflowOptions<Job, void>;
  readonly #log = recordLog();

  constructor(options: WorkflowOptions<Job, void>) {
    super(new MemoryStore({ shards: SHARDS, forgets: false }));
    this.#options = options;
  }

  replica(id: string): Promise<Entities> {
    const work = async (key: string, ms: number) => {
      this.began.push(key);
      this.most = Math.max(this.most, ++this.#running);
      await delay(this.clock, ms);
      this.#running--;
    };
    return this.start(id, (entities) =>
      entities.host(Jobs, async ({ stepsMs }, { key, step }) => {
        try {
          for (const ms of stepsMs) await step("work", () => work(key, ms));
        } catch (error) {
          await step("clean up", () => work(`clean up ${key}`, 0));
          throw error;
        }
      }, this.#options));
  }

  async add(on: Entities, keys: string[], stepsMs: number[], tenant?: string): Promise<void> {
    for (const key of keys) await this.run(on.at(Jobs, key).start({ stepsMs, tenant: tenant ?? key }));
  }

  /** Lets no replica borrow a job, as if all were full. */
  refuseLoans(): void {
    this.network.intercept = ({ type }) => type === "loan" ? { kind: "reply" } : undefined;
  }

  /** Starts the replica that stays, and closes the other one beside it. */
  async replace(old: Entities): Promise<Entities> {
    const next = await this.replica("next");
    await this.clock.advance(200);
    old.close({ timeout: 600_000 });
    await this.clock.advance(100);
    return next;
  }

  async assertDone(on: Entities, keys: string[]): Promise<void> {
    const statuses = await this.run(Promise.all(keys.map((key) => on.at(Jobs, key).status())));
    assertEquals(keys.filter((_, at) => statuses[at]!.kind !== "done"), []);
    assertEquals((await this.run(on.queue(Jobs))).groups, []);
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    using _ = this.#log;
    await super[Symbol.asyncDispose]();
  }
}

for (const queue of [{ concurrency: 3 }, { limit: 3 }, { groupLimit: 3 }, { concurrency: 3, limit: 4 }]) {
  Deno.test(`a closing replica lends the jobs that it will not begin, within their ${Object.keys(queue)}`, async () => {
    await using fleet = new Fleet({ queue, timeout: 5_000 });
    const old = await fleet.replica("old");
    await fleet.add(old, [LONG], [20_000]);
    const next = await fleet.replace(old);
    const keys = NEAR.slice(0, 10);
    await fleet.add(next, keys, [20, 20]);
    await fleet.clock.advance(500);
    assertEquals(fleet.began.toSorted(), [LONG, ...keys, ...keys].sort());
    await fleet.clock.advance(20_000);
    await fleet.assertDone(next, keys);
    assertEquals({ most: fleet.most, steps: fleet.began.length }, { most: 3, steps: 21 });
  });

  Deno.test(`jobs that a closing replica cannot lend hold no slot of ${Object.keys(queue)}, and do not time out`, async () => {
    await using fleet = new Fleet({ queue, timeout: 5_000 });
    fleet.refuseLoans();
    const old = await fleet.replica("old");
    await fleet.add(old, [LONG], [20_000]);
    const next = await fleet.replace(old);
    const [near, far] = [NEAR.slice(0, 10), FAR.slice(0, 10)];
    await fleet.add(next, [...near, ...far], [20]);
    await fleet.clock.advance(2_500);
    assertEquals(fleet.began.toSorted(), [LONG, ...far].sort());
    const { running, waiting, idle = 0 } = await fleet.run(next.queue(Jobs));
    assertEquals({ running, waiting, idle }, { running: 1, waiting: 10, idle: 0 });
    await fleet.clock.advance(20_000);
    await fleet.assertDone(next, [...near, ...far]);
    assertEquals(fleet.most, 3);
  });

  Deno.test(`on a closing replica, jobs that wait for maxSteps release their ${Object.keys(queue)} slots`, async () => {
    await using fleet = new Fleet({ queue, timeout: 5_000, maxSteps: 1 });
    fleet.refuseLoans();
    using _parking = "limit" in queue ? parkAll() : undefined;
    const old = await fleet.replica("old");
    await fleet.add(old, [LONG], [20_000]);
    // Jobs that are admitted together may begin in any order, and the long one must have the only permit.
    await fleet.clock.advance(100);
    await fleet.add(old, [NEAR[0]!, NEAR[1]!, FAR[0]!], [20]);
    const next = await fleet.replace(old);
    await fleet.clock.advance(2_500);
    await fleet.run(next.at(Jobs, NEAR[1]!).cancel());
    assertEquals(fleet.began, [LONG, FAR[0]]);
    await fleet.clock.advance(20_000);
    await fleet.assertDone(next, [NEAR[0]!]);
    // The cancelled job has no slot for a clean-up, and nothing to clean up.
    assertEquals(fleet.began.filter((key) => !key.endsWith(LONG)), [FAR[0], NEAR[0]]);
  });
}

Deno.test("jobs under groupLimit: 1 keep their order while a replica closes, and other groups continue", async () => {
  await using fleet = new Fleet({ queue: { limit: 2, group, groupLimit: 1 } });
  fleet.refuseLoans();
  const old = await fleet.replica("old");
  await fleet.add(old, [LONG], [20_000]);
  const next = await fleet.replace(old);
  await fleet.add(next, [NEAR[0]!, FAR[0]!], [20], "ada");
  await fleet.add(next, [FAR[1]!], [20], "bob");
  await fleet.clock.advance(25_000);
  assertEquals(fleet.began, [LONG, FAR[1], NEAR[0], FAR[0]]);
});

Deno.test("a job on a draining shard keeps its slot under limit: 1, so that no later job overtakes it", async () => {
  await using fleet = new Fleet({ queue: { limit: 1 } });
  fleet.refuseLoans();
  const old = await fleet.replica("old");
  await fleet.add(old, [LONG], [20_000]);
  await fleet.run(old.limitQueue(Jobs, { limit: 2 }));
  const next = await fleet.replace(old);
  await fleet.add(next, [NEAR[0]!], [20]);
  await fleet.clock.advance(1_000);
  await fleet.run(next.limitQueue(Jobs, { limit: null }));
  await fleet.add(next, [FAR[0]!], [20]);
  await fleet.clock.advance(25_000);
  assertEquals(fleet.began, [LONG, NEAR[0], FAR[0]]);
});

Deno.test("a job between two steps on a draining shard frees its slot, and gets the next free one after the move", async () => {
  await using fleet = new Fleet({ queue: { concurrency: 2, group }, timeout: 8_000 });
  const old = await fleet.replica("old");
  await fleet.add(old, [LONG], [5_000]);
  await fleet.add(old, [NEAR[0]!], [1_000, 20]);
  const next = await fleet.replace(old);
  await fleet.add(next, FAR.slice(0, 50), [500]);
  await fleet.clock.advance(2_000);
  assert(fleet.began.includes(FAR[0]!));
  await fleet.clock.advance(20_000);
  await fleet.assertDone(next, [NEAR[0]!]);
  assertEquals(fleet.most, 2);
});

Deno.test("a job that is admitted during a short close does not time out in the downtime", async () => {
  await using fleet = new Fleet({ queue: { limit: 2 }, timeout: 5_000 });
  const old = await fleet.replica("old");
  await fleet.add(old, [LONG], [600]);
  await fleet.add(old, [FAR[0]!, FAR[1]!], [300]);
  await fleet.clock.advance(100);
  await fleet.run(old.close({ timeout: 2_000 }));
  await fleet.clock.advance(10_000);
  const next = await fleet.replica("next");
  await fleet.clock.advance(3_000);
  await fleet.assertDone(next, [FAR[1]!]);
});

Deno.test("jobs keep their slots through a quick handover", async () => {
  await using fleet = new Fleet({ queue: { concurrency: 3, group } });
  const old = await fleet.replica("old");
  await fleet.add(old, [LONG], [1_000, 60_000]);
  await fleet.add(old, [NEAR[0]!], [500, 60_000]);
  await fleet.add(old, [NEAR[1]!], [500]);
  // Groups take turns in no fixed order, so these three must have their slots before further jobs arrive.
  await fleet.clock.advance(100);
  await fleet.add(old, [NEAR[2]!, ...FAR.slice(0, 3)], [60_000]);
  await fleet.replace(old);
  await fleet.clock.advance(5_000);
  assertEquals(fleet.began.slice(3).sort(), [LONG, NEAR[0], NEAR[2]].sort());
});

Deno.test("the only replica admits no jobs while it closes, until another replica joins", async () => {
  await using fleet = new Fleet({ queue: { concurrency: 3 }, timeout: 5_000 });
  const old = await fleet.replica("old");
  const client = await fleet.start("client", () => {});
  await fleet.add(old, [LONG], [30_000]);
  await fleet.clock.advance(100);
  old.close({ timeout: 600_000 });
  await fleet.clock.advance(100); // It still serves while it asks the other nodes whether they close.
  const keys = [...NEAR.slice(0, 5), ...FAR.slice(0, 20)];
  await fleet.add(client, keys, [20]);
  await fleet.clock.advance(10_000);
  assertEquals((await fleet.run(client.queue(Jobs))).running, 1);
  const next = await fleet.replica("next");
  await fleet.clock.advance(3_000);
  assertEquals(fleet.began.length, 26);
  await fleet.clock.advance(20_000);
  await fleet.assertDone(next, keys);
});

for (const queue of [{ concurrency: 4 }, { limit: 4 }]) {
  Deno.test(`jobs on a shard that drains before a move do not accumulate ${Object.keys(queue)} slots`, async () => {
    await using fleet = new Fleet({ queue });
    const old = await fleet.replica("old");
    await fleet.add(old, [LONG], [20_000]);
    await fleet.replica(NEAR.find((id) => assignShards(Jobs.name, SHARDS, ["old", id])[0] === id)!);
    await fleet.clock.advance(15_000);
    await fleet.add(old, [NEAR[10]!], [100_000]);
    await fleet.clock.advance(6_000);
    await fleet.add(old, [...NEAR.slice(0, 10), ...FAR.slice(0, 10)], [20]);
    await fleet.clock.advance(2_500);
    assertEquals(fleet.began.length, 12);
    // The shard gives up its delay, and the jobs run where they are.
    await fleet.clock.advance(45_000);
    assertEquals(fleet.began.length, 22);
    assertLessOrEqual(fleet.most, 4);
  });
}

for (const how of ["closes", "is killed"]) {
  Deno.test(`quick jobs that have begun do not wait behind other tenants when their replica ${how}`, async () => {
    await using fleet = new Fleet({ queue: { concurrency: 3, group } });
    const old = await fleet.replica("old");
    await fleet.run(old.pauseQueue(Jobs));
    await fleet.add(old, FAR.slice(0, 100), [20, 20]);
    await fleet.run(old.resumeQueue(Jobs));
    await fleet.clock.advance(410);
    const inFirstStep = () => fleet.began.filter((key) => fleet.began.indexOf(key) === fleet.began.lastIndexOf(key));
    while (inFirstStep().length < 3) await fleet.clock.advance(1);
    const [count, halfDone] = [fleet.began.length, inFirstStep()];
    if (how === "closes") await fleet.run(old.close({ timeout: 2_000 }));
    else fleet.stop("old"), fleet.network.kill("old");
    await fleet.replica("next");
    await fleet.clock.advance(15_000);
    for (const key of halfDone) {
      assert(fleet.began.includes(key, count), `${key} has not gone on`);
      assertLess(fleet.began.indexOf(key, count), count + 10);
    }
  });
}

Deno.test("through random deployments, each step runs once within the limits, and no slot is lost", async (t) => {
  for (const seed of upTo(isLong ? 60 : 2)) {
    await t.step(`seed ${seed}`, async () => {
      const random = new SeededRandom(seed);
      const oneOf = <T>(...choices: T[]): T => choices[Math.floor(random.next() * choices.length)]!;
      const more = oneOf<object>({}, {}, { groupLimit: 1 }, { groupLimit: 2 }, { rate: { count: 20, per: 1_000 } });
      const queue = { [oneOf("concurrency", "limit")]: 5, group, ...more };
      await using fleet = new Fleet({ queue, maxSteps: oneOf(2, 100), timeout: 60_000 });
      using _parking = oneOf(true, false) ? parkAll() : undefined;
      const replicas = [await fleet.replica("a"), await fleet.replica("b")];
      const keys = upTo(80).map(String);
      for (const [n, key] of keys.entries()) {
        await fleet.add(replicas[1]!, [key], [n % 10 === 0 ? oneOf(900, 5_000) : 30, 30], oneOf(..."abcdefgh"));
        if (n % 20 !== 12) continue;
        replicas.push(await fleet.replica(key));
        fleet.link(key).slowMs = oneOf(0, 5);
        await fleet.clock.advance(oneOf(100, 1_000, 6_000));
        replicas.shift()!.close({ timeout: 60_000 });
      }
      await fleet.clock.advance(60_000);
      await fleet.assertDone(replicas[1]!, keys);
      assertEquals(fleet.began.toSorted(), [...keys, ...keys].sort());
      assertLessOrEqual(fleet.most, 5);
    });
  }
});
