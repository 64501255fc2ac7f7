/**
 * Jobs as workflows of one step, in queues of DBOS whose limits hold across all processes. The argument is the URL of a
 * PostgreSQL.
 *
 * @module
 */

import process from "node:process";
import { DBOS } from "@dbos-inc/dbos-sdk";
import { serve } from "../serve.ts";
import { JOB_LIMITS, runJob } from "../workloads.ts";

/** In its favour: by default it fills the free slots once a second. */
const POLL_MS = 10;

const job = DBOS.registerWorkflow((key: string) => DBOS.runStep(() => runJob({ key }), { name: "work" }), {
  name: "job",
});

const systemDatabaseUrl = process.argv[2]!;
DBOS.setConfig({ name: "peers", systemDatabaseUrl, enableOTLP: false, tracingEnabled: false, logLevel: "warn" });
await DBOS.launch();
for (const limit of JOB_LIMITS) {
  await DBOS.registerQueue(`jobs-${limit}`, { globalConcurrency: limit, minPollingIntervalMs: POLL_MS });
}
await serve({
  async "job/add"(key, limit) {
    return (await DBOS.startWorkflow(job, { workflowID: key, queueName: `jobs-${limit}` })(key)).workflowID;
  },
});
await DBOS.shutdown();
