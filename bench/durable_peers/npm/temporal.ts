/**
 * A worker and a client of Temporal's development server, in one process. Steps are ordinary activities. The argument
 * is a folder, in which the first start leaves the bundled workflows, as Temporal advises for production.
 *
 * @module
 */

import { existsSync, writeFileSync } from "node:fs";
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import { Client, Connection, WithStartWorkflowOperation } from "@temporalio/client";
import { bundleWorkflowCode, DefaultLogger, NativeConnection, Runtime, Worker } from "@temporalio/worker";
import { serve } from "../serve.ts";

const address = "127.0.0.1:25005";
const taskQueue = "peers";
const codePath = `${process.argv[2]}/bundle.js`;

/** The server starts at the same time. Whoever started both gives up if it does not come. */
async function connect(): Promise<NativeConnection> {
  while (true) {
    try {
      return await NativeConnection.connect({ address });
    } catch {
      await setTimeout(20);
    }
  }
}

Runtime.install({ logger: new DefaultLogger("WARN"), shutdownSignals: [] });
if (!existsSync(codePath)) {
  const { code } = await bundleWorkflowCode({ workflowsPath: `${import.meta.dirname}/temporal_workflows.ts` });
  writeFileSync(codePath, code);
}
const worker = await Worker.create({
  connection: await connect(),
  taskQueue,
  workflowBundle: { codePath },
  activities: {
    plus: (a: number, b: number) => Promise.resolve(a + b),
    times: (a: number, b: number) => Promise.resolve(a * b),
  },
});
const { workflow } = new Client({ connection: await Connection.connect({ address }) });
await Promise.race([
  worker.run(),
  serve({
    "three/run": (workflowId, n) => workflow.execute("three", { taskQueue, workflowId, args: [n] }),
    "counter/add": (workflowId, n) =>
      workflow.executeUpdateWithStart("add", {
        args: [n],
        startWorkflowOperation: new WithStartWorkflowOperation("counter", {
          taskQueue,
          workflowId,
          workflowIdConflictPolicy: "USE_EXISTING",
        }),
      }),
  }),
]);
process.exit();
