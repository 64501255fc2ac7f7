/**
 * A backlog of workflows of one step, on a replica. The argument is the URL of a PostgreSQL. Their queue has a
 * `concurrency`, or with `--limit` a `limit`.
 *
 * @module
 */

import { Entities, workflow } from "@cinema/cinema/durable";
import { BACKLOG_SLOTS, runBacklogJob, serveBacklog } from "./backlog_worker.ts";

const Jobs = workflow("job", (job: { key: string }, { step }) => step("work", () => runBacklogJob(job)));
const queue = Deno.args.includes("--limit") ? { limit: BACKLOG_SLOTS } : { concurrency: BACKLOG_SLOTS };

await using entities = await Entities.open(Deno.args[0]!);
entities.host(Jobs, { queue });
await serveBacklog({
  stop: () => entities.pauseQueue(Jobs),
  add: (keys) => Promise.all(keys.map((key) => entities.at(Jobs, key).start({ key }))),
  run: () => entities.resumeQueue(Jobs),
  async isEmpty() {
    const { running, idle = 0, waiting } = await entities.queue(Jobs);
    return running + idle + waiting === 0;
  },
});
