/**
 * pg-boss with notifications, and with batches that follow each other without a pause. The argument is the URL of a
 * PostgreSQL.
 *
 * @module
 */

import process from "node:process";
import { PgBoss } from "pg-boss";
import { serve } from "../serve.ts";
import { JOB_LIMITS, runJob } from "../workloads.ts";

const boss = await new PgBoss({ connectionString: process.argv[2]!, useListenNotify: true }).start();
for (const limit of JOB_LIMITS) {
  await boss.createQueue(`jobs-${limit}`, { notify: true });
  await boss.work<{ key: string }>(
    `jobs-${limit}`,
    { batchSize: limit, burstWhenBatchFull: true, pollingIntervalSeconds: 0.5, notifyPollingIntervalSeconds: 0.5 },
    (jobs) => Promise.all(jobs.map(({ data }) => runJob(data))).then(() => {}),
  );
}
await serve({ "job/add": (key, limit) => boss.send(`jobs-${limit}`, { key }) });
await boss.stop();
