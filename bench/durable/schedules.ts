/**
 * What one tick of a schedule costs on SQLite, with its run, among 100 and among 100,000 schedules. The same 100 tick
 * in both stores, in turns; the others wait for a later instant. `deno task bench schedules`.
 *
 * @module
 */

import { cpuUsage } from "node:process";
import { ActorSystem } from "@cinema/cinema";
import { Entities, SqliteStore, type Workflow, workflow } from "@cinema/cinema/durable";
import { ManualClock } from "@cinema/cinema/testing";
import { expectHandled, times } from "../support/compare.ts";
import { median } from "../support/median.ts";

const TICKING = 100;
const SIZES = [TICKING, times(100_000, 200)];
const ROUNDS = times(7, 1);
const MINUTES = times(10, 1);
const Reports: Workflow<void, void> = workflow<void>("report");

/** A store with that many schedules. Returns a function that measures the CPU time of a tick, in µs. */
async function prepare(stack: AsyncDisposableStack, path: string, size: number): Promise<() => Promise<number>> {
  const clock = new ManualClock(Date.UTC(2030, 0, 2));
  const system = stack.use(new ActorSystem({ clock }));
  const store = stack.use(await SqliteStore.open(path));
  const entities = stack.use(await Entities.open(system, { store }));
  let runs = 0;
  entities.host(Reports, () => Promise.resolve(void runs++));
  for (let from = 0; from < size; from += 1_000) {
    await Promise.all(Array.from({ length: Math.min(1_000, size - from) }, (_, n) => {
      const cron = (from + n) % (size / TICKING) === 0 ? "* * * * *" : `${n % 60} ${n % 24} 1 1 *`;
      return entities.schedule(Reports, `user-${from + n}`).set({ cron, timeZone: "Europe/Berlin" });
    }));
  }
  // Until the idle ones are unloaded.
  await clock.advance(5 * 60_000);
  return async () => {
    const [before, start] = [runs, cpuUsage()];
    await clock.advance(MINUTES * 60_000);
    const { user, system } = cpuUsage(start);
    expectHandled(runs - before, MINUTES * TICKING);
    return (user + system) / (MINUTES * TICKING);
  };
}

await using stack = new AsyncDisposableStack();
const folder = stack.adopt(await Deno.makeTempDir(), (path) => Deno.remove(path, { recursive: true }));
const sides = [];
for (const size of SIZES) sides.push({ size, measure: await prepare(stack, `${folder}/${size}.db`, size), costs: [0] });
for (let round = 0; round < ROUNDS; round++) for (const side of sides) side.costs[round] = await side.measure();
const medians = sides.map(({ costs }) => median(costs));
for (const [at, { size }] of sides.entries()) {
  const ratio = (medians[at]! / medians[0]!).toFixed(2);
  console.log(`${size} schedules: ${medians[at]!.toFixed(0)} µs of CPU for a tick and its run, ${ratio} times`);
}
