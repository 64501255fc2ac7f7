/**
 * One node of the session cache. It reads one command from each line of its input, and prints the result. When the
 * input ends (Ctrl-D), it hands its sessions over and leaves. The first node needs only a name. It prints its address,
 * which you pass to the other nodes after their names:
 *
 *     deno run --allow-net examples/session_cache/node.ts node-1
 *
 * With `--allow-env` it reads `SESSION_SECRET`, a key of 32 characters or more that all nodes share.
 *
 * @module
 */

import { toLines } from "../support/to_lines.ts";
import { SessionCache } from "./cache.ts";
import { command } from "./command.ts";

const [id = "node-1", ...seeds] = Deno.args;
const cache = new SessionCache(id, "127.0.0.1:0", { secret: readIfAllowed("SESSION_SECRET"), sessionsMax: 3 });
await cache.join(seeds, { signal: AbortSignal.timeout(30_000) }); // Without it, a node waits for its seed forever.
console.log(`Type "put ada tea" or "help". ${id} listens at ${cache.addr}`);
for await (const line of toLines(Deno.stdin.readable)) {
  if (line === "freeze") freeze();
  else console.log(await command(cache, line));
}
console.log(`left, and ${await cache.leave()} sessions were taken over`);

/** Blocks the process for a minute, as if it hung. */
function freeze(): void {
  console.log("frozen");
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 60_000);
}

function readIfAllowed(variable: string): string | undefined {
  return Deno.permissions.querySync({ name: "env", variable }).state === "granted" ? Deno.env.get(variable) : undefined;
}
