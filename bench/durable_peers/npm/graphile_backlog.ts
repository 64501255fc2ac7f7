/**
 * A backlog in Graphile Worker, with its local queue and batching. The argument is the URL of a PostgreSQL.
 *
 * @module
 */

import process from "node:process";
import { Logger, makeWorkerUtils, run, type Runner } from "graphile-worker";
import { BACKLOG_SLOTS, runBacklogJob, serveBacklog } from "../backlog_worker.ts";

const options = { connectionString: process.argv[2]!, logger: new Logger(() => () => {}) };
const utils = await makeWorkerUtils(options);
await utils.migrate();
let runner: Runner | undefined;

await serveBacklog({
  async stop() {
    await runner?.stop();
  },
  add: (keys) => utils.addJobs(keys.map((key) => ({ identifier: "work", payload: { key } }))),
  async run() {
    runner = await run({
      ...options,
      concurrency: BACKLOG_SLOTS,
      noHandleSignals: true,
      preset: { worker: { localQueue: { size: 500 }, completeJobBatchDelay: 0, failJobBatchDelay: 0 } },
      taskList: { work: (job) => runBacklogJob(job as { key: string }) },
    });
  },
  async isEmpty() {
    const { rows } = await utils.withPgClient((client) => client.query("select from graphile_worker.jobs limit 1"));
    return rows.length === 0;
  },
});
await runner?.stop();
await utils.release();
