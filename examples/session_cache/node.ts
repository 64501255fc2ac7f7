/**
 * One node of the session cache. It reads one command from each line of its input, and prints the result. When the
 * input ends (Ctrl-D), it hands its sessions over and leaves. The first node needs only a name. It prints its address,
 * which you pass to the other nodes after their names:
 *
 *     deno run --allow-net examples/session_cache/node.ts node-1
 *
 * With `--allow-env` it reads two variables. `SESSION_SECRET` is a key of 32 characters or more that all nodes share.
 * `DATABASE_URL` is the URL of a PostgreSQL database, which makes the sessions durable.
 *
 * @module
 */

import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, PostgresStore } from "@cinema/cinema/durable";
import { toLines } from "../support/to_lines.ts";
import type { Cache } from "./cache.ts";
import { command } from "./command.ts";
import { DurableCache } from "./durable/cache.ts";
import { MemoryCache } from "./memory/cache.ts";

const [id = "node-1", ...seeds] = Deno.args;
const [secret, database] = ["SESSION_SECRET", "DATABASE_URL"].map(readIfAllowed);
const joining = { signal: AbortSignal.timeout(30_000) }; // Without it, a node waits for its seed forever.
await (database === undefined ? runInMemory() : runOnDatabase(database));

async function runInMemory(): Promise<void> {
  const cache = new MemoryCache(id, "127.0.0.1:0", { secret, sessionsMax: 3 });
  await cache.join(seeds, joining);
  console.log(`${id} keeps its sessions in memory, and listens at ${cache.addr}`);
  await answerCommands(cache);
  console.log(`left, and ${await cache.leave()} sessions were taken over`);
}

async function runOnDatabase(url: string): Promise<void> {
  const { default: postgres } = await import("postgres");
  const sql = postgres(url, { onnotice: () => {} });
  await using _client = { [Symbol.asyncDispose]: () => sql.end() };
  await using system = new ActorSystem();
  await using store = await PostgresStore.open(sql);
  await using node = new ClusterNode(id, "127.0.0.1:0", {
    preset: "local",
    ...secret === undefined ? {} : { key: secret },
  });
  await node.join(seeds, joining);
  await using entities = await Entities.open(system, { store, node });
  const cache = new DurableCache(entities);
  console.log(node.addr);
  await answerCommands(cache);
}

async function answerCommands(cache: Cache): Promise<void> {
  for await (const line of toLines(Deno.stdin.readable)) {
    if (line === "freeze") freeze();
    else console.log(await command(cache, line));
  }
}

/** Blocks the process for a minute, as if it hung. */
function freeze(): void {
  console.log("frozen");
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 60_000);
}

function readIfAllowed(variable: string): string | undefined {
  return Deno.permissions.querySync({ name: "env", variable }).state === "granted" ? Deno.env.get(variable) : undefined;
}
