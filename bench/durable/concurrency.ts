/**
 * What `queue.concurrency` costs a sender of webhooks on SQLite: beside `limit`, while 5 % of the receivers are dead,
 * and in memory while all are. The sides alternate.
 *
 * ```sh
 * deno task bench concurrency [jobs in a backoff = 100000] [its ms = 3600000]
 * ```
 *
 * @module
 */

import { cpuUsage } from "node:process";
import { Entities, type QueueOptions, workflow } from "@cinema/cinema/durable";
import { delay } from "@std/async";
import { alternate } from "../support/alternate.ts";

const JOBS = 2_000;
const SLOTS = 50;
const POST_MS = 20;
const STARTERS = 250;
const [backlog = 100_000, backlogBackoffMs = 3_600_000] = Deno.args.map(Number);

const Hooks = workflow<boolean>("hook");
const folder = await Deno.makeTempDir();

interface Load {
  readonly queue?: QueueOptions<boolean>;
  readonly jobs?: number;
  /** One of so many receivers is dead. */
  readonly deadEvery?: number;
  readonly backoffMs?: number;
}

type Figures = Record<"healthyRate" | "cpuMs" | "heapMb", number>;

/** Runs until each job has made its first attempt. */
async function send(load: Load): Promise<Figures> {
  const { queue = { concurrency: SLOTS }, jobs = JOBS, deadEvery = Infinity, backoffMs = 1_000 } = load;
  await using entities = await Entities.open(`${folder}/${crypto.randomUUID()}.db`);
  const allTried = Promise.withResolvers<void>();
  let [started, tried, delivered] = [0, 0, 0];
  entities.events.pipeTo(new WritableStream()).catch(allTried.reject);
  entities.host(Hooks, (isDead, { step }) =>
    step("post", async ({ attempt }) => {
      await delay(POST_MS);
      if (attempt === 1 && ++tried === jobs) allTried.resolve();
      if (isDead) throw new Error("ECONNREFUSED");
      delivered++;
    }), { queue, steps: { backoff: (attempt) => backoffMs * 2 ** (attempt - 1) } });
  const [before, cpuBefore] = [performance.now(), cpuUsage()];
  await Promise.all(Array.from({ length: STARTERS }, async () => {
    while (started++ < jobs) {
      await entities.at(Hooks, `${started}`).start(started % deadEvery === 0, { timeout: Infinity });
    }
  }));
  await allTried.promise;
  const [ms, { user, system }] = [performance.now() - before, cpuUsage(cpuBefore)];
  (globalThis as unknown as { gc(): void }).gc();
  return {
    healthyRate: delivered / ms * 1e3,
    cpuMs: (user + system) / jobs / 1e3,
    heapMb: Deno.memoryUsage().heapUsed / 1e6,
  };
}

const sides = (figure: keyof Figures, ...loads: Load[]) => loads.map((load) => async () => (await send(load))[figure]);

try {
  await alternate(
    "A job under limit and under concurrency",
    "ms of CPU",
    sides("cpuMs", { queue: { limit: SLOTS } }, {}),
  );
  await alternate(
    "Healthy jobs without and with dead receivers",
    "a second",
    sides("healthyRate", {}, { deadEvery: 20 }),
  );
  const { heapMb } = await send({ jobs: backlog, deadEvery: 1, backoffMs: backlogBackoffMs });
  console.log(`${backlog} jobs in a backoff: ${Math.round(heapMb)} MB of live heap`);
} finally {
  await Deno.remove(folder, { recursive: true });
}
