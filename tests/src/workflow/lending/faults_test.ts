// Jobs on few shards are lent all the time, while workers die, close, stall and lose each other. In virtual time.
// `-- --seeds=FROM-TO` runs other seeds.

import { assert, assertEquals, assertLessOrEqual } from "@std/assert";
import { SeededRandom } from "../../../../src/testing/seeded_random.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { Jobs, upTo } from "../../sharding/simulated_workers.ts";
import { type Code, Fleet, type Work } from "./fleet.ts";

const SEEDS = Deno.args.find((arg) => arg.startsWith("--seeds="))?.slice("--seeds=".length) ?? "1-3";
const [FROM, TO] = SEEDS.split("-").map(Number) as [number, number];
const WORKERS = ["b", "c", "d"];
const CONCURRENCY = 3;

/** Two rounds of two steps, which have the same names, so that a request that is applied twice shows. */
const code: Code = async ({ step, receive, again }, { work }, { ms, steps: round }) => {
  for (const name of ["one", "two"]) {
    const id = `${round} ${name}`;
    const result = await step(name, ({ signal }) => work(id, ms, signal).then(() => id), {
      undo: () => work(`undo ${id}`, 50),
    });
    if (result !== id) return "wrong result";
  }
  if (round === 1) return again({ ms, steps: 2 });
  await receive("go");
  return "right";
};

/** Causes one fault. Only a kill may make a step run again. */
async function disturb(sim: Fleet, random: SeededRandom, mayKill: boolean): Promise<void> {
  const pick = (count: number) => Math.floor(random.next() * count);
  const host = WORKERS[pick(3)]!;
  const others = ["a", ...WORKERS].filter((other) => other !== host);
  const kind = pick(mayKill ? 6 : 4);
  if (kind === 0) {
    const fault = sim.partition([host], [others[pick(3)]!], { isOneWay: pick(2) === 0 });
    await sim.advance(500 + pick(8_000));
    return fault.heal();
  }
  if (kind === 1) return sim.forgetConnections([host], others);
  if (kind === 2) return sim.pause(host, pick(2_000));
  if (kind === 3) await sim.run(sim.entities.get(host)!.close({ timeout: 120_000 }), 130_000);
  sim.kill(host, kind !== 4);
  await sim.advance(pick(12_000));
  await sim.join(host);
}

function mostAtOnce(works: readonly Work[]): number {
  return Math.max(0, ...works.map(({ at }) => works.filter((one) => one.at <= at && at < one.endedAt!).length));
}

for (let seed = FROM; seed <= TO; seed++) {
  Deno.test(`lent jobs keep their guarantees through random faults, seed ${seed}`, async () => {
    using _ = recordLog();
    const random = new SeededRandom(seed);
    const sim = await new Fleet(code, { seed, shards: 4, queue: { concurrency: CONCURRENCY } }).open("a", ...WORKERS);
    sim.setDelay([1, 1 + 30 * random.next()]);
    const keys = upTo(14).map((n) => `special-${n}`);
    const cancelled = new Set(keys.filter(() => random.next() < 0.2));
    const { clock } = sim.entities.get("a")!.system;
    const sleep = (ms: number) => new Promise<void>((resolve) => clock.schedule(ms, resolve));
    const insist = (call: () => Promise<unknown>): Promise<unknown> =>
      call().catch(() => sleep(500).then(() => insist(call)));
    const clients = keys.map(async (key, n) => {
      const job = sim.entities.get("a")!.at(Jobs, key);
      const [ms, laterMs] = [random.next() < 0.3 ? 6_000 : 400, 8_000 * random.next()];
      await sleep(3_000 * n);
      await insist(() => job.start({ ms, steps: 1 }));
      await sleep(laterMs);
      await insist(() => cancelled.has(key) ? job.cancel() : job.send({ type: "go" } as never));
      while (!["done", "undone"].includes((await insist(() => job.status()) as { kind: string }).kind)) {
        await sleep(1_000);
      }
    });
    for (const _ of upTo(6)) {
      await sim.advance(6_000 * random.next());
      await disturb(sim, random, seed % 2 === 0);
    }
    await sim.run(Promise.all(clients), 400_000);

    assertLessOrEqual(mostAtOnce(sim.works), CONCURRENCY);
    for (const works of Map.groupBy(sim.works, ({ host }) => host).values()) assertEquals(mostAtOnce(works), 1);
    for (const key of keys) {
      const works = sim.works.filter((work) => work.key === key);
      const trace = `${key}: ${JSON.stringify(works)}`;
      assertLessOrEqual(mostAtOnce(works), 1, trace);
      if (!cancelled.has(key)) {
        assertEquals([sim.results.get(key), new Set(works.map(({ step }) => step)).size], ["right", 4]);
      }
      for (const tries of Map.groupBy(works, ({ step }) => step).values()) {
        for (const [n, { host, at }] of tries.slice(0, -1).entries()) {
          const diedBetween = sim.kills.some((kill) =>
            kill.host === host && at <= kill.at && kill.at <= tries[n + 1]!.at
          );
          assert(diedBetween && seed % 2 === 0, `A step ran twice without a kill of its worker. ${trace}`);
        }
      }
    }
  });
}
