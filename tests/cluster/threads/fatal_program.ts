/**
 * The thread scenarios that need a separate process: permissions, an uncaught error, a full heap, an endless loop and
 * logs. The program prints its observations, and must exit by itself.
 * @module
 */

import { SupervisorStrategy } from "../../../mod.ts";
import { Threads } from "../../../cluster/threads/mod.ts";
import { ask, Clerks, Flags, JobProtocol } from "./clerks.ts";

await Deno.permissions.revoke({ name: "net" });
const data = new Flags();
const strategy = SupervisorStrategy.restart(2, Infinity);
const threads = await Threads.start(Clerks, { count: 1, data, heapMbMax: 48, strategy });
for (const name of ["read", "net", "write"]) console.log(name, await ask(threads, "thread-1", "may", name));

console.log(await ask(threads, "thread-1", "bug").catch(({ name }) => name));

const events = threads.events.getReader();
for (const job of ["throw", "hoard"] as const) {
  console.log(await ask(threads, "thread-1", job).catch(({ name }) => name));
  for (let { value } = await events.read(); value!.kind !== "restarted"; { value } = await events.read()) {
    if (value!.kind === "failed") console.log(value!.error.code, value!.error.message);
  }
}
await events.cancel();

const looping = ask(threads, "thread-1", "loop").catch(({ name }) => name);
await data.blocked(1);
await threads.shutdown({ timeout: 100 });
console.log(await looping);

// The node has left, so only the exit hook can log the total of these dropped tells.
const gone = threads.client.remoteAddr("thread-1", JobProtocol);
for (let n = 0; n < 13; n++) {
  await new Promise((resolve) => setTimeout(resolve, 1));
  await gone.doSend({ type: "job", name: "who", text: "" });
}
