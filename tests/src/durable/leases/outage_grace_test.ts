// Steps of replicas that cannot reach their store. In virtual time.

import { assert, assertEquals } from "@std/assert";
import { ClusterNode } from "../../../../cluster/mod.ts";
import { Simulation } from "../../../../src/testing/mod.ts";
import { ActorSystem, ask, MethodActor } from "../../../../mod.ts";
import { Entities, entity, MemoryStore, workflow } from "../../../../src/durable/mod.ts";
import { recordLog } from "../../../support/recorded_log.ts";

const Jobs = workflow<number, void>("job");
const KEYS = Array.from({ length: 12 }, (_, n) => `${n}`);
const LONG_MS = 70_000;

class Replicas extends Simulation {
  readonly attempts: { host: string; signal: AbortSignal }[] = [];
  readonly #store = new MemoryStore({ shards: 4, forgets: false });

  constructor() {
    super({ seed: 2 });
  }

  host(host: string, { seed = "a", maxSteps = 100 } = {}): Promise<Entities> {
    return this.start(host, async (process) => {
      const system = new ActorSystem({ clock: process.clock, onUnobservedFailure: () => {} });
      const node = new ClusterNode(host, process.addr, process);
      await node.join([`${seed}:7000`]);
      const entities = await Entities.open(system, { store: process.reach(this.#store), node });
      entities.host(Jobs, (ms, { step }) =>
        step("work", ({ signal }) => {
          this.attempts.push({ host, signal });
          return new Promise<void>((resolve) => void system.clock.schedule(ms, resolve));
        }), { maxSteps });
      return entities;
    });
  }

  /** Starts "a" and "b", with running steps on both. */
  async pair(msOf: (n: number) => number = () => LONG_MS): Promise<Entities> {
    const a = await this.host("a");
    await this.host("b");
    await this.advance(6_000);
    await this.startJobs(a, msOf);
    assert(this.unaborted("a") > 0 && this.unaborted("b") > 0);
    return a;
  }

  async startJobs(on: Entities, msOf: (n: number) => number): Promise<void> {
    await this.run(Promise.all(KEYS.map((key, n) => on.at(Jobs, key).start(msOf(n)))));
    await this.advance(500);
  }

  cutOff(host: string) {
    return this.partition([host], ["store"]);
  }

  unaborted(on: string): number {
    return this.attempts.filter(({ host, signal }) => host === on && !signal.aborted).length;
  }

  async assertEachRanOnce(on: Entities): Promise<void> {
    await this.run(Promise.all(KEYS.map((key) => on.at(Jobs, key).result())), 2 * LONG_MS);
    assertEquals(this.attempts.length, KEYS.length);
  }
}

function test(name: string, act: (sim: Replicas) => Promise<void>): void {
  Deno.test(name, async () => {
    using _log = recordLog();
    await act(new Replicas());
  });
}

/** Steps end before the lease does, after it, and after the outage. */
const staggered = (n: number) => 2_000 + n * 5_000;

test("The only replica finishes its steps in an outage, and stores their results afterwards", async (sim) => {
  const a = await sim.host("a");
  await sim.startJobs(a, staggered);
  const outage = sim.cutOff("a");
  await sim.advance(40_000);
  outage.heal();
  await sim.assertEachRanOnce(a);
});

test("No step starts without a lease, and the backlog resumes with the next lease", async (sim) => {
  const a = await sim.host("a", { maxSteps: 1 });
  await sim.startJobs(a, () => 4_000);
  const outage = sim.cutOff("a");
  await sim.advance(40_000);
  assertEquals(sim.attempts.length, 3);
  outage.heal();
  await sim.assertEachRanOnce(a);
});

test("A replica that has unknowingly lost its shards starts no step when it regains a lease", async (sim) => {
  await sim.startJobs(await sim.host("a", { maxSteps: 1 }), () => 12_000);
  const outage = sim.cutOff("a");
  await sim.advance(11_000);
  await sim.host("b", { seed: "b" });
  await sim.advance(20_000);
  assertEquals([sim.unaborted("a"), sim.unaborted("b")], [1, KEYS.length]);
  outage.heal();
  await sim.advance(20_000);
  assertEquals(sim.attempts.length, 1 + KEYS.length);
});

test("Replicas that all lack the store keep their steps, though one returns before the other", async (sim) => {
  const a = await sim.pair(staggered);
  const outages = [sim.cutOff("a"), sim.cutOff("b")];
  await sim.advance(40_000);
  for (const outage of outages) {
    outage.heal();
    await sim.advance(3_000);
  }
  await sim.assertEachRanOnce(a);
});

test("A shard that is due to move is not taken over during the outage grace period", async (sim) => {
  const a = await sim.host("a");
  await sim.startJobs(a, () => LONG_MS);
  await sim.host("b");
  await sim.advance(10_000);
  const outages = [sim.cutOff("b"), sim.cutOff("a")];
  await sim.advance(30_000);
  for (const outage of outages) {
    outage.heal();
    await sim.advance(3_000);
  }
  await sim.assertEachRanOnce(a);
});

test("The first replica to regain the store does not take over the in-memory actors of one in its grace period", async (sim) => {
  class Counter extends MethodActor {
    add(): void {}
  }
  const Counters = entity<Counter>("counter");
  const [a, b] = [await sim.host("a"), await sim.host("b")];
  let startedOnA = 0;
  a.hostInMemory(Counters, () => (startedOnA++, new Counter()));
  b.hostInMemory(Counters, () => new Counter());
  const addToAll = () => Promise.all(KEYS.map((key) => ask(a.at(Counters, key)).add({}, { timeout: 30_000 })));
  await sim.advance(20_000);
  await sim.run(addToAll());
  const own = startedOnA;
  const [first, second] = [sim.cutOff("a"), sim.cutOff("b")];
  await sim.advance(20_000);
  startedOnA = 0;
  first.heal();
  await sim.advance(2_000);
  const asked = addToAll();
  await sim.advance(4_000);
  second.heal();
  await sim.run(asked);
  assert(own < KEYS.length && startedOnA <= own);
});

test("A replica that alone lacks the store loses its steps to the other", async (sim) => {
  await sim.pair();
  sim.cutOff("b");
  await sim.advance(20_000);
  assertEquals([sim.unaborted("a"), sim.unaborted("b")], [KEYS.length, 0]);
});

test("The outage grace period ends for a replica that stays cut off after the other regains the store", async (sim) => {
  await sim.pair();
  const outage = sim.cutOff("a");
  sim.cutOff("b");
  await sim.advance(20_000);
  outage.heal();
  await sim.advance(30_000);
  assertEquals([sim.unaborted("a"), sim.unaborted("b")], [KEYS.length, 0]);
});

test("Replicas that lose each other in an outage stop their steps", async (sim) => {
  await sim.pair();
  sim.partition(["a", "b"], ["store"]);
  await sim.advance(20_000);
  sim.partition(["a"], ["b"]);
  await sim.advance(30_000);
  assertEquals([sim.unaborted("a"), sim.unaborted("b")], [0, 0]);
});
