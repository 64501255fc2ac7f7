/**
 * A backlog in BullMQ. The argument is the port of a Redis. With `--global` after it, the limit holds across all
 * workers.
 *
 * @module
 */

import process from "node:process";
import { Queue, Worker } from "bullmq";
import { BACKLOG_SLOTS, runBacklogJob, serveBacklog } from "../backlog_worker.ts";

const connection = { host: "127.0.0.1", port: Number(process.argv[2]) };
const queue = new Queue("jobs", { connection });
await queue.waitUntilReady();
if (process.argv.includes("--global")) await queue.setGlobalConcurrency(BACKLOG_SLOTS);
let worker: Worker | undefined;

await serveBacklog({
  async stop() {
    await worker?.close();
  },
  add: (keys) => queue.addBulk(keys.map((key) => ({ name: "work", data: { key } }))),
  run() {
    const options = { connection, concurrency: BACKLOG_SLOTS };
    worker = new Worker("jobs", ({ data }) => Promise.resolve(runBacklogJob(data)), options);
    return worker.waitUntilReady();
  },
  isEmpty: async () => await queue.getJobCountByTypes("active", "waiting") === 0,
});
await worker?.close();
await queue.close();
