/**
 * Graphile Worker with its local queue and batching. The argument is the URL of a PostgreSQL.
 *
 * @module
 */

import process from "node:process";
import { Logger, run, type Runner } from "graphile-worker";
import { serve } from "../serve.ts";
import { JOB_LIMITS, runJob } from "../workloads.ts";

const runners = new Map<number, Runner>();
for (const limit of JOB_LIMITS) {
  const runner = await run({
    connectionString: process.argv[2]!,
    concurrency: limit,
    maxPoolSize: Math.max(limit + 1, 10),
    noHandleSignals: true,
    logger: new Logger(() => () => {}),
    preset: { worker: { localQueue: { size: 500 }, completeJobBatchDelay: 0, failJobBatchDelay: 0 } },
    taskList: { [`jobs-${limit}`]: (job) => runJob(job as { key: string }) },
  });
  runners.set(limit, runner);
}
await serve({ "job/add": (key, limit) => runners.get(limit)!.addJob(`jobs-${limit}`, { key }) });
for (const runner of runners.values()) await runner.stop();
