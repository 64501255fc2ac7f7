/**
 * A node of the soak test of queues. Its workflows are trees whose nodes note in a table when they work.
 *
 * @module
 */

import postgres from "postgres";
import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, PostgresStore } from "@cinema/cinema/durable";
import { parkAll } from "../../support/parking.ts";
import { toLines } from "../../support/to_lines.ts";
import { CHILDREN, GROUP_LIMIT, SLOTS, Trees } from "./trees.ts";

const [url = "", schema = "", id = "", seed = "", bound = ""] = Deno.args;
const hasConcurrency = bound === "concurrency";
if (hasConcurrency) parkAll();
const sql = postgres(url, { onnotice: () => {} });
const work = sql(`${schema}.work`);
const system = new ActorSystem({ onUnobservedFailure: () => {} });
const node = new ClusterNode(id, "127.0.0.1:0");
await node.join([seed]);
const entities = await Entities.open(system, { store: await PostgresStore.open(sql, { schema }), node });
entities.host(Trees, async ({ tenant, isRoot }, { key, step, call }) => {
  const children = Array.from({ length: isRoot ? CHILDREN : 0 }, (_, n) => `${key}.${n}`);
  if (hasConcurrency) {
    // So the work that is noted comes after a return through the queue.
    await step("retry", ({ attempt }) => attempt > 1 || Promise.reject(new Error("No answer")), { backoff: () => 50 });
  }
  // A second row would show that the workflow has run twice; a step that is repeated has the same key.
  const id = await step("begin", async ({ idempotencyKey }) => {
    await sql`insert into ${work} values (${idempotencyKey}, ${key}, ${tenant}, clock_timestamp()) on conflict do nothing`;
    return idempotencyKey;
  });
  await step("end", async () => {
    await sql`update ${work} set ended = clock_timestamp() where id = ${id} and ended is null`;
  });
  const sizes = await Promise.all(children.map((child) => call(Trees, child, { tenant, isRoot: false })));
  return sizes.reduce((sum, size) => sum + size, 1);
}, {
  // Children first, so that few trees are open at a time.
  queue: {
    [bound]: SLOTS[bound as keyof typeof SLOTS],
    group: ({ tenant }) => tenant,
    groupLimit: GROUP_LIMIT,
    priority: ({ isRoot }) => +isRoot,
  },
});
console.log("ready");
// The input ends with the process that started this one.
await Array.fromAsync(toLines(Deno.stdin.readable));
Deno.exit();
