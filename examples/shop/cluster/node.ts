/**
 * A node that hosts the shop. It prints `ready`, and then a line for each shard that it takes. When its input ends, it
 * hands its shards over and exits.
 *
 * @module
 */

import postgres from "postgres";
import { ActorSystem, setLogger } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, PostgresStore } from "@cinema/cinema/durable";
import { hostShop } from "../shop.ts";

const [id, addr, advertise, seed, database] = Deno.args as [string, string, string, string, string];

// The demo counts these orders itself.
setLogger(({ level, message, error }) => {
  if (!message.includes("Not enough money")) console[level](message, error instanceof Error ? error.stack : "");
});

async function printTakenShards(entities: Entities): Promise<void> {
  for await (const { kind } of entities.events) if (kind === "shard-taken") console.log(kind);
}

{
  // The demo causes failures on purpose, and prints their outcome itself.
  await using system = new ActorSystem({ onUnobservedFailure: () => {} });
  await using store = await PostgresStore.open(postgres(database, { backoff: () => 0.5, onnotice: () => {} }));
  await using node = new ClusterNode(id, addr, { advertise, preset: "local" });
  await node.join([seed]);
  await using entities = await Entities.open(system, { store, node });
  hostShop(entities, () => Promise.resolve());
  console.log("ready");
  printTakenShards(entities).catch(console.error);
  await Deno.stdin.readable.pipeTo(new WritableStream());
}
Deno.exit();
