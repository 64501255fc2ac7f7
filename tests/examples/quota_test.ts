// The quota of examples/quota on a simulated fleet.

import { assert, assertEquals, assertLess, assertLessOrEqual, assertRejects } from "@std/assert";
import { ClusterNode } from "../../cluster/mod.ts";
import { Simulation } from "../../src/testing/mod.ts";
import { hostQuotas, takeQuota } from "../../examples/quota/quota.ts";
import { ActorSystem, Rejection } from "../../mod.ts";
import { Entities, MemoryStore, workflow } from "../../src/durable/mod.ts";
import { isLong } from "../support/long.ts";
import { recordLog } from "../support/recorded_log.ts";

const MINUTE = 60_000;
const LIMITS = [
  { unit: "requests", count: 10, per: MINUTE },
  { unit: "tokens", count: 1_000, per: MINUTE },
  { unit: "tokens", count: 2_500, per: 4 * MINUTE },
] as const;
const KINDS = ["summary", "translation"].map((name) => workflow<number, void>(name));

/** Workers whose jobs call one provider, and the requests that the provider has received. */
class Fleet {
  readonly sim = new Simulation({ seed: 1 });
  readonly requests: { at: number; requests: number; tokens: number }[] = [];
  isFailing = (): boolean => false;
  readonly #store = new MemoryStore({ shards: 4, forgets: false });

  start(host: string): Promise<Entities> {
    const seeds = this.sim.running.map((name) => `${name}:7000`);
    return this.sim.start(host, async (process) => {
      const node = new ClusterNode(host, process.addr, process);
      await node.join(seeds);
      const entities = await Entities.open(new ActorSystem(process), { store: process.reach(this.#store), node });
      hostQuotas(entities, LIMITS);
      for (const kind of KINDS) {
        entities.host(kind, (tokens, { step }) =>
          step("request", async ({ signal }) => {
            const cost = { requests: 1, tokens };
            await takeQuota(entities, "provider", { cost, signal });
            this.requests.push({ at: this.sim.now, ...cost });
            if (this.isFailing()) throw new Error("503");
          }, { abortOnCancel: true }), { strict: true, queue: { concurrency: 5 } });
      }
      return entities;
    });
  }

  async startJobs(entities: Entities, costs: number[]): Promise<void> {
    await this.sim.run(Promise.all(costs.map((tokens, n) => jobOf(entities, n).start(tokens))));
  }

  assertWithinLimits(): void {
    for (const { unit, count, per } of LIMITS) {
      for (const first of this.requests) {
        const inWindow = this.requests.filter(({ at }) => at >= first.at && at < first.at + per);
        assertLessOrEqual(inWindow.reduce((sum, request) => sum + request[unit], 0), count);
      }
    }
  }
}

const jobOf = (entities: Entities, n: number) => entities.at(KINDS[n % 2]!, `${n}`);

function test(name: string, act: (fleet: Fleet, entities: Entities) => Promise<void>): void {
  Deno.test(name, { permissions: "none" }, async () => {
    using _log = recordLog();
    const fleet = new Fleet();
    await act(fleet, await fleet.start("one"));
    fleet.assertWithinLimits();
    for (const host of fleet.sim.running) fleet.sim.crash(host);
  });
}

test("the quota keeps two kinds within every limit through retries and a kill of each worker", async (fleet, one) => {
  const { sim, requests } = fleet;
  await fleet.start("two");
  fleet.isFailing = () => requests.length % 7 === 0;
  const costs = Array.from({ length: 36 }, (_, n) => n < 14 ? 10 : 60 + n * 37 % 150);
  await fleet.startJobs(one, costs);
  await sim.until(() => requests.length >= 13, 10 * MINUTE);
  sim.crash("one", { isFast: false });
  const three = await fleet.start("three");
  await sim.until(() => requests.length >= 23, 10 * MINUTE);
  sim.crash("two");
  await sim.advance(20_000);
  await sim.run(Promise.all(costs.map((_, n) => jobOf(three, n).result())), 10 * MINUTE);
});

test("the quota delays no job of a burst that fits", async (fleet, entities) => {
  await fleet.startJobs(entities, new Array(10).fill(100));
  await fleet.sim.advance(1_000);
  assertEquals(fleet.requests.length, 10);
});

test("a stream of small requests does not starve one that needs a whole window", async (fleet, entities) => {
  for (let n = 0; n < 12; n++) {
    await fleet.sim.run(jobOf(entities, n).start(n === 2 ? 1_000 : 10));
    await fleet.sim.advance(10_000);
  }
  assert(fleet.requests.some(({ tokens }) => tokens === 1_000));
});

test("jobs that are cancelled after an outage use no quota, and delay no new job", async (fleet, entities) => {
  const { sim, requests } = fleet;
  fleet.isFailing = () => true;
  const costs = new Array(40).fill(10);
  await fleet.startJobs(entities, costs);
  await sim.advance((isLong ? 60 : 3) * MINUTE);
  await sim.run(Promise.all(costs.map((_, n) => jobOf(entities, n).cancel())));
  fleet.isFailing = () => false;
  const [since, before] = [sim.now, requests.length];
  await sim.run(jobOf(entities, 40).start(1_000));
  await sim.advance(3 * MINUTE);
  assertEquals(requests.slice(before).map(({ tokens }) => tokens), [1_000]);
  assertLess(requests.at(-1)!.at - since, 1.2 * MINUTE);
});

test("the quota rejects a cost that is negative, missing or above a whole limit", async ({ sim }, entities) => {
  const { signal } = new AbortController();
  for (const cost of [{ requests: 1, tokens: -1 }, { requests: 1 }, { requests: 1, tokens: 1_001 }]) {
    const take = () => sim.run(takeQuota(entities, "provider", { cost, signal }));
    await assertRejects(take, Rejection, "from 0 to 1000 tokens");
  }
});
