/**
 * Jobs that do work: how long they wait for four workers, and how long a request waits while they compute.
 *
 * @module
 */

import { deepStrictEqual } from "node:assert";
import { delay } from "@std/async";
import { SeededRandom } from "../../src/testing/seeded_random.ts";
import { median } from "../support/median.ts";
import type { Role } from "./fleet_worker.ts";
import { Running } from "./running.ts";
import { IS_SMOKE } from "./workloads.ts";

/** Cinema moves shards to new nodes only when none has come for 5 s. */
const SETTLE_MS = IS_SMOKE ? 1_000 : 7_000;

/** How a system is started. */
export interface FleetOptions {
  /** The last command runs once for each process of the fleet. Those before it are servers. */
  readonly commands: readonly string[][];
  /** Part of each key, since a key runs only once. Keys decide the shards, so all runs use the same ones. */
  readonly round: number;
  readonly signal: AbortSignal;
}

/** A job that arrives `at` so many ms after the first. */
interface Arrival {
  readonly at: number;
  readonly ms: number;
  readonly computes?: true;
}

/**
 * Runs jobs whose keys begin with `name`. Resolves with how long each has waited, and how long after the first arrival
 * it has ended.
 */
type RunJobs = (name: string, jobs: readonly Arrival[]) => Promise<{ waitedMs: number; endedMs: number }[]>;

/** The waits of jobs of 0.5 s, with a few of 15 s among them, on four workers with one slot each. */
export function mixedJobs(options: FleetOptions): Promise<{ medianMs: number; meanMs: number; longestMs: number }> {
  const random = new SeededRandom(7);
  const jobs = Array.from(
    { length: 40 },
    (_, n) => ({ at: (n + random.next()) * 800, ms: n % 12 === 1 ? 15_000 : 500 }),
  );
  return withFleet(options, [0, 1, 1, 1, 1], async (run) => {
    const waits = (await run("mixed", jobs)).map(({ waitedMs }) => waitedMs);
    const meanMs = waits.reduce((sum, ms) => sum + ms) / waits.length;
    return { medianMs: median(waits), meanMs, longestMs: Math.max(...waits) };
  });
}

/** The seconds for 66 jobs of 2 s, on three workers with one slot and one with eight. The least possible is 12. */
export function unevenJobs(options: FleetOptions): Promise<number> {
  return withFleet(options, [0, 1, 1, 1, 8], async (run) => {
    const done = await run("uneven", Array.from({ length: 66 }, () => ({ at: 0, ms: 2_000 })));
    return Math.max(...done.map(({ endedMs }) => endedMs)) / 1_000;
  });
}

/** The ms of HTTP requests to a process whose 100 jobs compute for 50 ms each, four at a time. */
export function requestsBesideJobs(options: FleetOptions): Promise<{ medianMs: number; longestMs: number }> {
  return withFleet(options, [4], async (run, { call }) => {
    let isDone = false;
    const times: number[] = [];
    const ping = async (): Promise<void> => {
      for (; !isDone; await delay(10)) {
        const start = performance.now();
        await call("work/ping", "", null);
        times.push(performance.now() - start);
      }
    };
    // Open connections keep the time for accepting them out of the figure.
    await Promise.all(Array.from({ length: 101 }, () => call("work/ping", "", null)));
    const jobs = Array.from({ length: 100 }, (): Arrival => ({ at: 0, ms: 50, computes: true }));
    await Promise.all([ping(), run("computing", jobs).finally(() => isDone = true)]);
    return { medianMs: median(times), longestMs: Math.max(...times) };
  });
}

/** Starts a process for each number of slots. The first one takes the requests. */
async function withFleet<T>(
  { commands, round, signal }: FleetOptions,
  slots: readonly number[],
  use: (run: RunJobs, running: Running) => Promise<T>,
): Promise<T> {
  const ledger = await Deno.makeTempFile({ prefix: "cinema-ledger-" });
  const roles = slots.map((own, n): Role => ({ slots: own, servesHttp: n === 0, ledger }));
  const processes = roles.map((role) => [...commands.at(-1)!, JSON.stringify(role)]);
  await using running = new Running([...commands.slice(0, -1), ...processes], signal);

  const readJobs = async (count: number): Promise<{ key: string; beganAt: number; endedAt: number }[]> => {
    for (;; await delay(100, { signal })) {
      const lines = (await Deno.readTextFile(ledger)).split("\n").slice(0, -1);
      if (lines.length >= slots.length + count) return lines.slice(slots.length).map((line) => JSON.parse(line));
    }
  };
  const run: RunJobs = async (name, all) => {
    const start = Date.now();
    const jobs = new Map(all.slice(0, IS_SMOKE ? 1 : undefined).map((job, n) => [`${name}-${round}-${n}`, job]));
    await Promise.all([...jobs].map(async ([key, job]) => {
      await delay(job.at);
      await running.call("work/add", key, { key, ...job });
    }));
    const done = await readJobs(jobs.size);
    deepStrictEqual(done.map(({ key }) => key).sort(), [...jobs.keys()].sort());
    return done.map(({ key, beganAt, endedAt }) => ({
      waitedMs: beganAt - start - jobs.get(key)!.at,
      endedMs: endedAt - start,
    }));
  };
  try {
    await readJobs(0);
    await delay(SETTLE_MS, { signal });
    return await use(run, running);
  } catch (error) {
    console.error(running.log);
    throw error;
  } finally {
    await Deno.remove(ledger);
  }
}
