/**
 * A backlog in pg-boss, with batches that follow each other without a pause. The argument is the URL of a PostgreSQL.
 *
 * @module
 */

import process from "node:process";
import { PgBoss } from "pg-boss";
import { BACKLOG_SLOTS, runBacklogJob, serveBacklog } from "../backlog_worker.ts";

const boss = await new PgBoss({ connectionString: process.argv[2]! }).start();
await boss.createQueue("jobs");

await serveBacklog({
  stop: () => boss.offWork("jobs"),
  add: (keys) => boss.insert("jobs", keys.map((key) => ({ data: { key } }))),
  run: () =>
    boss.work<{ key: string }>(
      "jobs",
      { batchSize: BACKLOG_SLOTS, burstWhenBatchFull: true, pollingIntervalSeconds: 0.5 },
      (jobs) => Promise.resolve(jobs.forEach(({ data }) => runBacklogJob(data))),
    ),
  async isEmpty() {
    const { rows } = await boss.getDb().executeSql("select from pgboss.job where state <> 'completed' limit 1");
    return rows.length === 0;
  },
});
await boss.stop();
