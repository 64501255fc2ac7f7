/**
 * BullMQ with one worker for each queue. The argument is the port of a Redis. With `--global` after it, the limit
 * holds across all workers.
 *
 * @module
 */

import process from "node:process";
import { Queue, Worker } from "bullmq";
import { serve } from "../serve.ts";
import { JOB_LIMITS, runJob } from "../workloads.ts";

const connection = { host: "127.0.0.1", port: Number(process.argv[2]) };
const queues = new Map(JOB_LIMITS.map((limit) => [limit, new Queue(`jobs-${limit}`, { connection })]));
if (process.argv.includes("--global")) {
  for (const [limit, queue] of queues) await queue.setGlobalConcurrency(limit);
}
const workers = JOB_LIMITS.map((limit) =>
  new Worker(`jobs-${limit}`, ({ data }) => runJob(data), { connection, concurrency: limit })
);
await serve({ "job/add": (key, limit) => queues.get(limit)!.add("work", { key }) });
for (const part of [...workers, ...queues.values()]) await part.close();
