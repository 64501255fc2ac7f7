/**
 * A replica that runs the jobs of `queue_kinds.ts` until its input ends. It takes the URL of the database.
 * @module
 */

import { setLogger } from "@cinema/cinema";
import { Entities } from "@cinema/cinema/durable";
import { jobsNamed, QUEUES, type Span } from "./queue_kinds.ts";

async function work(): Promise<Span> {
  const began = Date.now();
  await new Promise((resolve) => setTimeout(resolve, 40));
  return { began, ended: Date.now() };
}

setLogger(() => {});
await using entities = await Entities.open(Deno.args[0]!, { listen: "127.0.0.1:0" });
for (const [name, limits] of Object.entries(QUEUES)) {
  entities.host(jobsNamed(name), async (_, { step, sleep }) => {
    const first = await step("first", work);
    await sleep(30);
    return [first, await step("second", work)];
  }, { queue: { ...limits, group: (group) => group } });
}
await Deno.stdin.readable.pipeTo(new WritableStream());
