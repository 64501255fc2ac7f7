/**
 * Measures how long jobs of minutes wait in a simulated fleet at 70 % load, beside an ideal queue with the same jobs.
 *
 *     deno task bench long-jobs           # 8 and 32 workers, with 64 and 1,024 shards, and with a queue
 *     deno task bench long-jobs 8 256     # 8 workers with 256 shards
 *     deno task bench long-jobs 8 queue   # 8 workers with a queue, and 64 shards
 *
 * @module
 */

import { ActorSystem, setLogger } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, MemoryStore, workflow } from "@cinema/cinema/durable";
import { SeededRandom, Simulation } from "@cinema/cinema/testing";

const MINUTE_MS = 60_000;
const LOAD = 0.7;
const JOBS = 400;

/** The durations of jobs are spread evenly over this range. */
const DURATION = { minMs: MINUTE_MS, maxMs: 9 * MINUTE_MS } as const;

interface Job {
  readonly arrivesAt: number;
  readonly durationMs: number;
}

const Transcodes = workflow<Job, void>("transcode");

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

/** Jobs that arrive at random times, in a period that gives exactly the wanted load. */
function jobsFor(workers: number): Job[] {
  const random = new SeededRandom(1);
  const { minMs, maxMs } = DURATION;
  const durations = Array.from({ length: JOBS }, () => minMs + random.next() * (maxMs - minMs));
  const periodMs = sum(durations) / workers / LOAD;
  const jobs = durations.map((durationMs) => ({ arrivesAt: random.next() * periodMs, durationMs }));
  return jobs.sort((a, b) => a.arrivesAt - b.arrivesAt);
}

/** The waits in one queue from which the first free worker takes the oldest job. */
function idealWaits(jobs: readonly Job[], workers: number): number[] {
  const freeAt: number[] = new Array(workers).fill(0);
  return jobs.map(({ arrivesAt, durationMs }) => {
    freeAt.sort((a, b) => a - b);
    const startsAt = Math.max(arrivesAt, freeAt[0]!);
    freeAt[0] = startsAt + durationMs;
    return startsAt - arrivesAt;
  });
}

/** The waits on workers that each run one job at a time. `setup` is `"queue"`, or a number of shards. */
async function simulatedWaits(jobs: readonly Job[], workers: number, setup: string): Promise<number[]> {
  const sim = new Simulation({ seed: 1 });
  const hasQueue = setup === "queue";
  const store = new MemoryStore({ forgets: false, shards: hasQueue ? 64 : Number(setup) });
  const startedAt = new Map<string, number>();
  const startWorker = (host: string): Promise<Entities> =>
    sim.start(host, async (process) => {
      const { clock, addr } = process;
      // No worker fails, and frequent probes would only slow the simulation.
      const node = new ClusterNode(host, addr, { ...process, tuning: { probeIntervalMs: 10_000 } });
      await node.join(["worker-0:7000"]);
      const entities = await Entities.open(new ActorSystem({ clock }), { store: process.reach(store), node });
      entities.host(Transcodes, ({ durationMs }, { key, step }) =>
        step("transcode", () => {
          startedAt.set(key, sim.now);
          return new Promise<void>((resolve) => clock.schedule(durationMs, resolve));
        }), { maxSteps: 1, ...hasQueue && { queue: {} } });
      return entities;
    });

  const entities = await startWorker("worker-0");
  for (let n = 1; n < workers; n++) await startWorker(`worker-${n}`);
  await sim.advance(2 * MINUTE_MS);
  const origin = sim.now;
  for (const [n, job] of jobs.entries()) {
    await sim.advance(Math.max(0, origin + job.arrivesAt - sim.now));
    await sim.run(entities.at(Transcodes, `video-${n}`).start(job));
  }
  await sim.until(() => startedAt.size === jobs.length, 600 * MINUTE_MS);
  return jobs.map(({ arrivesAt }, n) => startedAt.get(`video-${n}`)! - origin - arrivesAt);
}

function print(name: string, waits: readonly number[]): void {
  const mean = (sum(waits) / waits.length / MINUTE_MS).toFixed(2);
  const longest = (Math.max(...waits) / MINUTE_MS).toFixed(1);
  const late = Math.round(100 * waits.filter((ms) => ms > MINUTE_MS).length / waits.length);
  console.log(`${name.padEnd(26)} mean wait ${mean} min, longest ${longest} min, ${late} % wait over a minute`);
}

const [onlyWorkers, onlySetup] = Deno.args;
if (!/^([1-9]\d*( [1-9]\d*| queue)?)?$/.test(Deno.args.join(" "))) {
  console.error("Usage: deno task bench long-jobs [WORKERS] [SHARDS | queue]");
  Deno.exit(2);
}
// Long steps and their waits are the point here, so the warnings of both are expected.
setLogger(({ code, message }) => code === "few-shards" || code === "entities.warning" || console.error(message));
for (const workers of onlyWorkers === undefined ? [8, 32] : [Number(onlyWorkers)]) {
  const jobs = jobsFor(workers);
  print(`${workers} workers, ideal queue`, idealWaits(jobs, workers));
  for (const setup of onlySetup === undefined ? ["queue", "64", "1024"] : [onlySetup]) {
    const name = setup === "queue" ? "a queue" : `${setup} shards`;
    print(`${workers} workers, ${name}`, await simulatedWaits(jobs, workers, setup));
  }
}
