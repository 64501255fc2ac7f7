/**
 * A node of a cluster, in a process of its own, that hosts counters in PostgreSQL. `cluster_test.ts` starts and kills
 * it.
 *
 * @module
 */

import postgres from "postgres";
import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, PostgresStore } from "@cinema/cinema/durable";
import { Counter, Counters } from "./counters.ts";
import { toLines } from "../support/to_lines.ts";

const [url = "", schema = "", id = "", ...seeds] = Deno.args;
const sql = postgres(url, { onnotice: () => {} });
const system = new ActorSystem();
const node = new ClusterNode(id, "127.0.0.1:0");
await node.join(seeds);
const store = await PostgresStore.open(sql, { schema });
const entities = await Entities.open(system, { store, node });
entities.host(Counters, () => new Counter({ count: 0 }));
console.log(node.addr);
for await (const line of toLines(Deno.stdin.readable)) if (line === "end") break;
await entities.close();
await node.leave();
await system.shutdown();
await store[Symbol.asyncDispose]();
await sql.end();
