/**
 * A replica that hosts many kinds of workflows. Its arguments are the URL of the database, and the number of kinds. It
 * answers each command that it reads with a line of JSON.
 *
 * @module
 */

import process from "node:process";
import { Entities, workflow } from "@cinema/cinema/durable";
import { observer } from "@cinema/cinema/observer";
import { delay } from "@std/async";
import { durableStoresOf } from "../../src/entities/spi.ts";
import { shardOf } from "../../src/keyed/shard_of.ts";
import { linesOf } from "../peers/lines.ts";

const SHARDS = 64;
const CALLERS = 8;

const kinds = Array.from({ length: Number(Deno.args[1]) }, (_, n) => {
  return workflow(`job-${n}`, (_: void, { step }) => step("work", () => {}));
});
const entities = await Entities.open(Deno.args[0]!, { listen: "127.0.0.1:0" });
for (const kind of kinds) entities.host(kind, { idleTimeout: 1_000 });
const token = crypto.randomUUID();
const headers = { authorization: `Bearer ${token}` };
const page = observer(entities.system, { history: false, token });
const shardCount = (): number => durableStoresOf(entities.system).views[0]!.shardCount;
const cpuMs = (): number => (process.cpuUsage().user + process.cpuUsage().system) / 1_000;
const calls = { count: 0, failed: 0, slowestMs: 0, errors: {} as Record<string, number> };
let isCalling = false;

/** The least CPU time of some requests. The pause outlasts the observer's cache. */
async function costOf(path: string): Promise<number> {
  let least = Infinity;
  for (let n = 0; n < 4; n++) {
    await delay(2_100);
    const before = cpuMs();
    const response = await page(new Request(`http://localhost/${path}`, { headers }));
    // On a busy machine, an earlier commit may spend all the time that the observer allows.
    if (!response.ok && response.status !== 504) throw new Error(await response.text());
    await response.text();
    least = Math.min(least, cpuMs() - before);
  }
  return least;
}

function noteFailure(error: unknown): void {
  calls.failed++;
  calls.errors[`${error}`] = (calls.errors[`${error}`] ?? 0) + 1;
}

async function call(): Promise<void> {
  while (isCalling) {
    const [kind, startedAt] = [kinds[Math.floor(Math.random() * kinds.length)]!, performance.now()];
    await entities.at(kind, crypto.randomUUID()).start().catch(noteFailure);
    calls.count++;
    calls.slowestMs = Math.max(calls.slowestMs, performance.now() - startedAt);
    await delay(50);
  }
}

const COMMANDS: Record<string, () => unknown> = {
  /** Runs a workflow in each shard, and waits until the shards have been idle for a minute. */
  async use() {
    const keys = new Map(Array.from({ length: 2_000 }, (_, n) => [shardOf(`${n}`, SHARDS), `${n}`]));
    for (const kind of kinds) {
      const jobs = [...keys.values()].map((key) => entities.at(kind, key));
      await Promise.all(jobs.map((job) => job.start(undefined, { timeout: 60_000 }).then(() => job.result())));
    }
    await delay(65_000);
  },
  /** The CPU time of the process until it has all shards, and has read what waits in them. */
  async start() {
    while (shardCount() < SHARDS * kinds.length) await delay(250);
    for (let before = -Infinity; cpuMs() - before > 25;) {
      before = cpuMs();
      await delay(500);
    }
    return cpuMs();
  },
  heap() {
    (globalThis as unknown as { gc(): void }).gc();
    return process.memoryUsage().heapUsed / 2 ** 20;
  },
  async idle() {
    const before = cpuMs();
    await delay(10_000);
    return (cpuMs() - before) / 10;
  },
  scrape: () => costOf("metrics"),
  troubles: () => costOf("troubles.json"),
  shards: shardCount,
  call() {
    isCalling = true;
    for (let n = 0; n < CALLERS; n++) call();
  },
  calls() {
    isCalling = false;
    return calls;
  },
  async close() {
    const startedAt = performance.now();
    await entities.close({ timeout: 2_000 });
    return performance.now() - startedAt;
  },
};

for await (const line of linesOf(Deno.stdin.readable)) console.log(JSON.stringify(await COMMANDS[line]!() ?? null));
Deno.exit();
