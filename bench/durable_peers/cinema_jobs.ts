/**
 * Jobs as workflows of one step, on a replica. The argument is the URL of a PostgreSQL. Their queue has a
 * `concurrency`, or with `--limit` a `limit`. With `--no-queue`, `maxSteps` limits them in this process alone.
 *
 * @module
 */

import { Entities, workflow } from "@cinema/cinema/durable";
import { serve } from "./serve.ts";
import { JOB_LIMITS, runJob } from "./workloads.ts";

const queueOf = (slots: number) => Deno.args.includes("--limit") ? { limit: slots } : { concurrency: slots };

await using entities = await Entities.open(Deno.args[0]!);
const kinds = new Map(JOB_LIMITS.map((limit) => [limit, workflow<{ key: string }, void>(`jobs-${limit}`)]));
for (const [limit, kind] of kinds) {
  const options = Deno.args.includes("--no-queue") ? { maxSteps: limit } : { queue: queueOf(limit) };
  entities.host(kind, (job, { step }) => step("work", () => runJob(job)), options);
}
const Syncs = workflow<{ key: string; tenant: number }, void>("syncs");
if (!Deno.args.includes("--no-queue")) {
  const queue = { ...queueOf(50), group: ({ tenant }: { tenant: number }) => tenant };
  entities.host(Syncs, (job, { step }) => step("work", () => runJob(job)), { queue });
}
await serve({
  "job/add": (key, limit) => entities.at(kinds.get(limit)!, key).start({ key }),
  "job/addFor": (key, tenant) => entities.at(Syncs, key).start({ key, tenant }),
});
