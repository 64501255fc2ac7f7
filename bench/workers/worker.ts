/**
 * A worker of the benchmark. It prints a line when it is ready and after each job, and exits when its input closes.
 *
 * @module
 */

import { delay } from "@std/async";
import { Entities, workflow } from "../../src/durable/mod.ts";
import { setupsFor } from "./setups.ts";

const [url, workers] = Deno.args;
const entities = await Entities.open(url!);
for (const { kind, options } of setupsFor(Number(workers))) {
  const Jobs = workflow(kind, async (ms: number, { step }) => {
    await step("wait", async () => {
      await delay(ms);
      console.log("done");
    });
  });
  entities.host(Jobs, options);
}
console.log("ready");
await Deno.stdin.readable.pipeTo(new WritableStream());
Deno.exit();
