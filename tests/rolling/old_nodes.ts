/**
 * A node with collections shares a store with a real node of format 1, and then with one of format 2. It is a part of
 * `deno task test:slow rolling`.
 *
 * @module
 */

import { assert, assertEquals, assertNotEquals, assertStringIncludes } from "@std/assert";
import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Collection, DurableActor, Entities, PostgresStore } from "@cinema/cinema/durable";
import { postgresJs } from "../postgres/clients.ts";
import { PostgresServer } from "../../.tools/postgres/server.ts";
import { until } from "../support/patience.ts";
import { type Close, type Post, Rooms } from "./released.ts";
import { ReleasedProcess, releaseOf } from "./released_process.ts";

const KEYS = Array.from({ length: 20 }, (_, n) => `${n}`);

class Room extends DurableActor<Post | Close, { last: number }> {
  readonly lines = new Collection<number, string>(this, "lines");
  post(): number {
    this.lines.set(++this.state.last, "Hi");
    return this.lines.size;
  }
  close(): string {
    return "new";
  }
}

async function check(commit: string): Promise<void> {
  await using release = await releaseOf(commit);
  await using server = await PostgresServer.start();
  await using old = new ReleasedProcess(release.folder, "node", server.url);
  const seed = await old.read();
  await using client = postgresJs(server.url);
  await using system = new ActorSystem({ onUnobservedFailure: () => {} });
  await using store = await PostgresStore.open(client.client);
  await using node = new ClusterNode("new", "127.0.0.1:0", { preset: "local" });
  await node.join([seed]);
  await using entities = await Entities.open(system, { store, node });
  entities.host(Rooms, () => new Room({ last: 0 }));
  const post = (key: string) => entities.at(Rooms, key).send({ type: "post" }).catch((error: Error) => error);

  // The old node answers for its rooms with -1. The new one may not store rows in its own.
  let own = "";
  await until(async () => {
    const results = await Promise.all(KEYS.map(post));
    assert(results.every((result) => result === -1 || result instanceof Error), `Rows were written: ${results}`);
    own = KEYS[results.findIndex((result) => result instanceof Error)] ?? "";
    return own !== "";
  }, "The new node gets shards");
  assertStringIncludes(`${await post(own)}`, "Upgrade or stop every such node");

  // The old node misses its heartbeats for a moment, and stays in the cluster.
  await until(async () => {
    await client.run("update cinema.node set heard_at = now() - interval '1 minute' where format < 3");
    return await post(own) === 1;
  }, "A row is written");
  for (const key of KEYS) await until(async () => Number(await post(key)) > 0, `The new node takes ${key}`);

  // With the new node gone, every shard is free. The old one still gets none.
  await entities.close();
  assertNotEquals(await old.ask(own), "old");
  await using later = await Entities.open(system, { store, node });
  later.host(Rooms, () => new Room({ last: 0 }));
  assertEquals(await later.at(Rooms, own).send({ type: "post" }), 3);
  console.log(`ok: a node of ${commit} holds collections back while it lives, and gets no actor once there are any`);
}

for (const commit of ["cafcb1a", "caa83e7"]) await check(commit);
Deno.exit();
