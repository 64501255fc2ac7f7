/**
 * How long three nodes take to open 50 kinds of 64 shards on a database that is 25 ms away, and one of them to hand its
 * share over. It is a part of `deno task bench hand-over`.
 *
 * @module
 */

import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, entity, PostgresStore } from "@cinema/cinema/durable";
import { delay } from "@std/async";
import { postgresJs } from "../../tests/postgres/clients.ts";
import { type Add, Counter } from "../../tests/postgres/counters.ts";
import { Relay } from "../../.tools/postgres/relay.ts";
import { PostgresServer } from "../../.tools/postgres/server.ts";

const KINDS = Array.from({ length: 50 }, (_, n) => entity<Add>(`kind-${n}`));
const SHARDS = KINDS.length * 64;
const LATENCY_MS = 25;

/** How long a step may take before the benchmark gives up. */
const PATIENCE_MS = 180_000;

await using stack = new AsyncDisposableStack();
const server = stack.use(await PostgresServer.start());
const relay = stack.use(new Relay(server.url));
/** How many shards are open, on all nodes. */
let open = 0;

async function start(node?: ClusterNode): Promise<Entities> {
  const store = stack.use(await PostgresStore.open(stack.use(postgresJs(relay.url)).client));
  const entities = stack.use(await Entities.open(stack.use(new ActorSystem()), { store, node }));
  const write = ({ kind }: { kind: string }) => {
    if (kind === "missed") throw new Error("Cannot count the shards: events were missed");
    open += kind === "shard-taken" ? 1 : kind === "shard-given-up" || kind === "shard-lost" ? -1 : 0;
  };
  entities.events.pipeTo(new WritableStream({ write }));
  return entities;
}

/** Resolves when all shards are open, and each kind has answered. */
async function allOpen(entities: Entities): Promise<void> {
  for (const end = performance.now() + PATIENCE_MS; open < SHARDS; await delay(10)) {
    if (performance.now() > end) throw new Error(`Only ${open} of ${SHARDS} shards are open`);
  }
  await Promise.all(KINDS.map((kind) => entities.at(kind, "a").send({ type: "add" }, { timeout: PATIENCE_MS })));
}

function hostAll(entities: Entities): void {
  for (const kind of KINDS) entities.host(kind, () => new Counter({ count: 0 }));
}

function show(what: string, from: number): void {
  const ms = performance.now() - from;
  console.log(`${what.padEnd(44)} ${(ms / 1_000).toFixed(1)} s, ${Math.round(ms / LATENCY_MS)} round trips`);
}

// Nodes open only the shards that were used before. A process without a node uses all of them.
const first = await start();
hostAll(first);
await allOpen(first);
await first.close();

relay.latencyMs = LATENCY_MS;
const nodes = ["a", "b", "c"].map((id) => stack.use(new ClusterNode(id, "127.0.0.1:0")));
for (const node of nodes) await node.join(node === nodes[0] ? [] : [nodes[0]!.addr]);
const all = await Promise.all(nodes.map(start));
let from = performance.now();
all.forEach(hostAll);
await allOpen(all[0]!);
show(`three nodes open ${SHARDS} shards`, from);
from = performance.now();
await all[2]!.close();
show("one of them closes", from);
await allOpen(all[0]!);
show("  and the others have its shards", from);
