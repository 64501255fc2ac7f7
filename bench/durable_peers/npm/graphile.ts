/**
 * Graphile Worker with its local queue and batching. The argument is the URL of a PostgreSQL.
 *
 * @module
 */

import process from "node:process";
import { Logger, run, type Runner } from "graphile-worker";
import { serve } from "../serve.ts";
import { runJob } from "../workloads.ts";

/** Only one runs at a time, because each added job would also make an idle runner search the table. */
let current: { readonly limit: number; readonly runner: Promise<Runner> } | undefined;

async function replace(earlier: Promise<Runner> | undefined, concurrency: number): Promise<Runner> {
  await (await earlier)?.stop();
  return await run({
    connectionString: process.argv[2]!,
    concurrency,
    noHandleSignals: true,
    logger: new Logger(() => () => {}),
    preset: { worker: { localQueue: { size: 500 }, completeJobBatchDelay: 0, failJobBatchDelay: 0 } },
    taskList: { work: (job) => runJob(job as { key: string }) },
  });
}

await serve({
  async "job/add"(key, limit) {
    if (current?.limit !== limit) current = { limit, runner: replace(current?.runner, limit) };
    return await (await current.runner).addJob("work", { key });
  },
});
await (await current?.runner)?.stop();
