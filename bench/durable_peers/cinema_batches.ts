/**
 * A backlog of items in the batches of `examples/batches.ts`, on a replica. The argument is the URL of a PostgreSQL.
 * With `--singly`, each item has a call of its own.
 *
 * @module
 */

import { Entities } from "@cinema/cinema/durable";
import { addViews, Batches, hostBatches } from "../../examples/batches.ts";
import { runBacklogJob, serveBacklog } from "./backlog_worker.ts";

const isSingly = Deno.args.includes("--singly");

await using entities = await Entities.open(Deno.args[0]!);
hostBatches(entities, (views) => {
  for (const { id } of views) runBacklogJob({ key: id });
  return Promise.resolve();
});
await serveBacklog({
  stop: () => entities.pauseQueue(Batches),
  add(keys) {
    const views = keys.map((id) => ({ id, page: "/" }));
    return isSingly ? Promise.all(views.map((view) => addViews(entities, [view]))) : addViews(entities, views);
  },
  run: () => entities.resumeQueue(Batches),
  async isEmpty() {
    const { running, idle = 0, waiting } = await entities.queue(Batches);
    return running + idle + waiting === 0;
  },
});
