/**
 * A replica in a fleet of workers. The argument is the URL of a PostgreSQL. With `--no-queue`, it has only `maxSteps`.
 *
 * @module
 */

import { Entities, workflow } from "@cinema/cinema/durable";
import { playRole, role, work } from "./fleet_worker.ts";
import type { Work } from "./workloads.ts";

const Jobs = workflow("fleet", (job: Work, { step }) => step("work", () => work(job)));
await using entities = await Entities.open(Deno.args[0]!);
const queue = Deno.args.includes("--no-queue") ? {} : { queue: {} };
if (role.slots > 0) entities.host(Jobs, { maxSteps: role.slots, ...queue });
await playRole((job) => entities.at(Jobs, job.key).start(job, { timeout: 60_000 }));
