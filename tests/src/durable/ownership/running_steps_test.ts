// Steps that are running while replicas join, close or are blocked. In virtual time.

import { assert, assertEquals, assertMatch } from "@std/assert";
import { ClusterNode } from "../../../../cluster/mod.ts";
import { Simulation } from "../../../../src/testing/mod.ts";
import { ActorSystem } from "../../../../mod.ts";
import { durableStoresOf, type DurableView } from "../../../../src/entities/inspection/inspection.ts";
import { Entities, workflow } from "../../../../src/durable/mod.ts";
import { shardOf } from "../../../../src/keyed/shard_of.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { heavyTest, longTest } from "../../../support/long.ts";
import { recordLog } from "../../../support/recorded_log.ts";

interface Job {
  readonly steps: readonly string[];
  readonly ms: number;
  readonly blocks?: boolean;
}
const Jobs = workflow<Job, void>("job");
const SHARDS = 4;
const upTo = (count: number) => Array.from({ length: count }, (_, n) => n);
const viewOf = ({ system }: Entities): DurableView => durableStoresOf(system).views[0]!;

/** A key for each shard. */
function keys(prefix: string): string[] {
  const all = upTo(100).map((n) => `${prefix}-${n}`);
  return upTo(SHARDS).map((index) => all.find((key) => shardOf(key, SHARDS) === index)!);
}

class Replicas extends Simulation {
  readonly attempts: { id: string; host: string; signal: AbortSignal }[] = [];
  readonly #store = new AuditedStore({ shards: SHARDS });

  constructor() {
    super({ seed: 7 });
  }

  host(host: string): Promise<Entities> {
    return this.start(host, async (process) => {
      const system = new ActorSystem({ clock: process.clock, onUnobservedFailure: () => {} });
      const node = new ClusterNode(host, process.addr, process);
      await node.join(["a:7000"]);
      const entities = await Entities.open(system, { store: process.reach(this.#store), node });
      entities.host(Jobs, async ({ steps, ms, blocks }, { step }) => {
        for (const name of steps) {
          await step(name, async ({ signal, idempotencyKey: id }) => {
            this.attempts.push({ id, host, signal });
            await new Promise<void>((resolve) => {
              system.clock.schedule(blocks ? 1 : ms, resolve);
              if (blocks) this.pause(host, ms);
            });
          }, { timeout: Infinity });
        }
      });
      return entities;
    });
  }

  async startAll(on: Entities, keys: readonly string[], job: Job): Promise<void> {
    await this.run(Promise.all(keys.map((key) => on.at(Jobs, key).start(job))));
  }

  /** Fails unless short workflows end within `limitMs`. */
  async runShort(on: Entities, keys: readonly string[], limitMs: number, step = "short"): Promise<void> {
    const ends = keys.map((key) => on.at(Jobs, key)).map(async (job) => {
      await job.start({ steps: [step], ms: 1 });
      await job.result();
    });
    await this.run(Promise.all(ends), limitMs);
  }

  assertNoneRepeated(): void {
    assertEquals(this.attempts.filter(({ signal }) => signal.aborted), []);
    assertEquals(new Set(this.attempts.map(({ id }) => id)).size, this.attempts.length);
  }
}

Deno.test("a shard whose move waits for a long step is reported, keeps working, and moves afterwards", async () => {
  using log = recordLog();
  const sim = new Replicas();
  const a = await sim.host("a");
  await sim.startAll(a, keys("long"), { steps: ["upload"], ms: 90_000 });
  const b = await sim.host("b");
  await sim.advance(75_000);
  await sim.runShort(b, keys("short"), 500, "upload");
  const { stuckShards } = viewOf(a);
  assertEquals(log.records.map(({ level, code, subject }) => [level, code, subject]), [["info", "shard-stuck", "job"]]);
  assertMatch(log.records[0]!.message, /"upload" of \/job\/long-/);
  await sim.advance(20_000);
  assertEquals([viewOf(a).stuckShards, viewOf(b).shardCount], [0, stuckShards]);
  sim.assertNoneRepeated();
});

longTest("a shard that has waited an hour to move is logged as a warning", async () => {
  using log = recordLog();
  const sim = new Replicas();
  await sim.startAll(await sim.host("a"), keys("long"), { steps: ["upload"], ms: 7_200_000 });
  await sim.host("b");
  await sim.advance(3_650_000);
  assertEquals(log.records.map(({ level, code }) => [level, code]), [["info", "shard-stuck"], ["warn", "shard-stuck"]]);
});

for (const names of ["repeat", "all differ"]) {
  heavyTest(`a shard moves although its steps always overlap, if their names ${names}`, async () => {
    const sim = new Replicas();
    const a = await sim.host("a");
    for (const prefix of ["x", "y", "z"]) {
      const steps = upTo(30).map((n) => names === "repeat" ? `part ${n}` : prefix.repeat(n + 1));
      await sim.startAll(a, keys(prefix), { steps, ms: 8_000 });
      await sim.advance(2_700);
    }
    const b = await sim.host("b");
    for (let n = 0; viewOf(b).shardCount === 0; n++) {
      assert(n < 60, "no shard has moved");
      if (names === "repeat") await sim.runShort(b, keys(`short${n}`), 1_500);
      await sim.advance(1_000);
    }
    await sim.until(() => sim.attempts.some(({ host }) => host === "b"));
    sim.assertNoneRepeated();
  });
}

longTest("a backlog stays parked while its shards wait to move, and all of it runs", async () => {
  const sim = new Replicas();
  const a = await sim.host("a");
  for (const batch of upTo(18)) {
    await sim.startAll(a, upTo(500).map((n) => `${batch}-${n}`), { steps: ["upload"], ms: 8_000 + 900 * batch });
  }
  const inMemory = ({ waiting = 0, parked = 0 } = viewOf(a).kinds[0]!) => waiting - parked;
  const before = inMemory();
  const b = await sim.host("b");
  for (let s = 0; sim.attempts.length < 9_000; s++) {
    assert(s < 3_000 && inMemory() <= before + 500, `${inMemory()} wait in memory after ${s} s, and ${before} did`);
    await sim.advance(1_000);
  }
  assert(viewOf(b).shardCount > 0);
  sim.assertNoneRepeated();
});

Deno.test("a closing replica hands idle shards over at once, and answers for the busy one", async () => {
  const sim = new Replicas();
  const a = await sim.host("a");
  const busy = keys("long")[0]!;
  await sim.runShort(a, keys("first"), 1_000);
  await sim.startAll(a, [busy], { steps: ["one", "two"], ms: 20_000 });
  const b = await sim.host("b");
  await sim.advance(2_000);
  const closed = a.close({ timeout: 30_000 });
  await sim.runShort(b, keys("short").slice(1), 1_500);
  assertEquals((await sim.run(b.at(Jobs, busy).status(), 1_500)).kind, "running");
  await sim.run(closed, 20_000);
  await sim.run(b.at(Jobs, busy).result(), 22_000);
  sim.assertNoneRepeated();
});

Deno.test("replicas that all close at once finish their steps, and store starts until then", async () => {
  const sim = new Replicas();
  const [a, b] = [await sim.host("a"), await sim.host("b")];
  await sim.advance(2_000);
  await sim.startAll(a, keys("long"), { steps: ["one"], ms: 20_000 });
  const closed = Promise.all([a, b].map((entities) => entities.close({ timeout: 30_000 })));
  await sim.advance(500);
  await sim.startAll(a, keys("late"), { steps: [], ms: 0 });
  await sim.run(closed, 22_000);
  sim.assertNoneRepeated();
});

for (const [hosts, ms] of [["ab", 15_000], ["abc", 15_000], ["abc", 45_000]] as const) {
  Deno.test(`a step that blocks the event loop for ${ms} ms is logged, and runs at most once on each of ${hosts.length} nodes`, async () => {
    using log = recordLog();
    const sim = new Replicas();
    const all = new Map<string, Entities>();
    for (const host of hosts) all.set(host, await sim.host(host));
    await sim.advance(2_000);
    const job = all.get("a")!.at(Jobs, "march");
    const started = Promise.allSettled([job.start({ steps: ["render"], ms, blocks: true })]);
    await sim.advance(ms + 50_000);
    await started;
    assertEquals((await sim.run(job.status())).kind, "done");
    const ran = sim.attempts.map(({ host }) => host);
    assertEquals(ran, [...new Set(ran)]);
    assertMatch(log.records[0]!.message, /event loop was blocked for \d\d s.*"render" of \/job\/march/);
    assert(viewOf(all.get(ran[0]!)!).eventLoopDelayMs >= ms - 1_000);
  });
}

Deno.test("a replica whose event loop was blocked eventually takes over a dead replica's shards", async () => {
  using _log = recordLog();
  const sim = new Replicas();
  const a = await sim.host("a");
  await sim.startAll(a, ["march"], { steps: ["render"], ms: 1_000 });
  sim.pause("a", 8_000);
  await sim.advance(10_000);
  await sim.host("b");
  await sim.advance(10_000);
  await sim.runShort(a, keys("before"), 1_000);
  sim.partition(["b"], ["a", "store"]);
  await sim.until(() => viewOf(a).shardCount === SHARDS, 40_000);
});
