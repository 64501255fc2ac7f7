/**
 * The throughput of 1, 2, 4 and 8 worker processes on PostgreSQL, for a batch of jobs that only wait.
 *
 *     deno task bench workers          # jobs of 200 ms
 *     deno task bench workers 2000 8   # jobs of 2 s, and only eight workers
 *
 * @module
 */

import { delay } from "@std/async";
import { PostgresServer } from "../../.tools/postgres/server.ts";
import { Entities, workflow } from "../../src/durable/mod.ts";
import { linesOf } from "../peers/lines.ts";
import { table } from "../peers/table.ts";
import { type Setup, setupsFor, STEPS_PER_WORKER } from "./setups.ts";

const JOBS_PER_WORKER = 60;
/** The time that the workers get to divide the shards, which they begin 5 s after the last one has joined. */
const BALANCING_MS = 10_000;
const TIMEOUT_MS = 600_000;

/** Worker processes, which `await using` stops. */
class Fleet implements AsyncDisposable {
  readonly #children: Deno.ChildProcess[];
  readonly #readers: Promise<void>[];
  #unreadLines = 0;

  constructor(url: string, size: number) {
    const args = ["run", "--quiet", "--allow-all", import.meta.resolve("./worker.ts"), url, `${size}`];
    const command = new Deno.Command(Deno.execPath(), { args, stdin: "piped", stdout: "piped" });
    this.#children = Array.from({ length: size }, () => command.spawn());
    this.#readers = this.#children.map(async ({ stdout }) => {
      const lines = linesOf(stdout);
      while (!(await lines.next()).done) this.#unreadLines++;
    });
  }

  /** Resolves when the workers together have printed `count` more lines. */
  async waitForLines(count: number): Promise<void> {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    while (this.#unreadLines < count) await delay(10, { signal });
    this.#unreadLines -= count;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#children.map(({ stdin }) => stdin.close()));
    await Promise.all([...this.#children.map(({ status }) => status), ...this.#readers]);
  }
}

/** Returns the jobs per second of each setup, from the first start of a batch to the end of its last step. */
async function measure(workers: number, jobMs: number): Promise<number[]> {
  await using server = await PostgresServer.start();
  await using entities = await Entities.open(server.url);
  await using fleet = new Fleet(server.url, workers);
  await fleet.waitForLines(workers);
  await delay(BALANCING_MS);

  async function runBatch({ kind }: Setup, count: number, ms: number): Promise<number> {
    const Jobs = workflow<number, void>(kind);
    const since = performance.now();
    const keys = Array.from({ length: count }, () => crypto.randomUUID());
    // With an idempotency key, a start is retried if a worker that lacks CPU time loses its connection.
    const start = (key: string) => entities.at(Jobs, key, { idempotencyKey: key }).start(ms, { timeout: TIMEOUT_MS });
    await Promise.all(keys.map(start));
    await fleet.waitForLines(count);
    return count * 1_000 / (performance.now() - since);
  }

  const rates: number[] = [];
  for (const setup of setupsFor(workers)) {
    await runBatch(setup, 200, 0); // This warms the workers up, and opens the shards.
    rates.push(await runBatch(setup, workers * JOBS_PER_WORKER, jobMs));
  }
  return rates;
}

const [jobMs = 200, ...given] = Deno.args.map(Number);
const sizes = given.length > 0 ? given : [1, 2, 4, 8];
const columns: number[][] = [];
for (const size of sizes) columns.push([size * STEPS_PER_WORKER * 1_000 / jobMs, ...await measure(size, jobMs)]);
const names = ["no worker ever idle", ...setupsFor(1).map(({ name }) => name)];
const rows = names.map((name, row) => ({ name, cells: columns.map((rates) => rates[row]!.toFixed(1)) }));
console.log(`Jobs of ${jobMs} ms per second, by the number of workers`);
console.log(table(sizes.map(String), rows));
