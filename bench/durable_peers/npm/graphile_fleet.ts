/**
 * Graphile Worker in a fleet of workers. The argument is the URL of a PostgreSQL. It has no local queue here, in which
 * jobs would wait for one worker.
 *
 * @module
 */

import process from "node:process";
import { Logger, makeWorkerUtils, run } from "graphile-worker";
import { playRole, role, work } from "../fleet_worker.ts";
import type { Work } from "../workloads.ts";

const options = { connectionString: process.argv[2]!, logger: new Logger(() => () => {}) };
const utils = await makeWorkerUtils(options);
const taskList = { fleet: (job: unknown) => work(job as Work) };
const runner = role.slots > 0
  ? await run({ ...options, concurrency: role.slots, noHandleSignals: true, taskList })
  : undefined;
await playRole((job) => utils.addJob("fleet", job));
await runner?.stop();
await utils.release();
