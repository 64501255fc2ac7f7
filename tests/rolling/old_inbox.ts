/**
 * A store gets its inbox while a node of the last release without one is running. That node keeps working, and its
 * actors and workflows get their share of the rows, each once. New nodes with several names join it in turn, because
 * the names decide which node should read a kind.
 *
 * @module
 */

import { assertEquals } from "@std/assert";
import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Caller, Entities, PostgresStore } from "@cinema/cinema/durable";
import { postgresJs } from "../postgres/clients.ts";
import { PostgresServer } from "../../.tools/postgres/server.ts";
import { until } from "../support/patience.ts";
import { Chat, ChatLog, Chats, order, Orders } from "./released.ts";
import { ReleasedProcess, releaseOf } from "./released_process.ts";

const KEYS = 40;
const NAMES = ["new-1", "new-2", "new-3"];

await using server = await PostgresServer.start();
await using release = await releaseOf("b955204");
await using old = new ReleasedProcess(release.folder, "chat", server.url);
const seed = await old.read();
await using database = postgresJs(server.url);
await using caller = await Caller.open(server.url);
await server.value(PostgresStore.script({ from: 3 }));
const count = async (from: string) => Number(await server.value(`select count(*) from ${from}`));

for (const [round, name] of NAMES.entries()) {
  await using system = new ActorSystem();
  await using store = await PostgresStore.open(database.client);
  await using node = new ClusterNode(name, "127.0.0.1:0", { preset: "local" });
  await node.join([seed]);
  await using entities = await Entities.open(system, { store, node });
  entities.host(Chats, () => new Chat(new ChatLog()));
  entities.host(Orders, order);
  for (let n = 0; n < KEYS; n++) {
    await caller.tell(Chats, `${n}`, { type: "post" });
    // An order with such a number waits for a message.
    await caller.start(Orders, `${name} ${n}`, 10 * n + 2);
    await caller.tell(Orders, `${name} ${n}`, { type: "post" });
  }
  const start = performance.now();
  for (let n = 0; n < KEYS; n++) {
    assertEquals(await caller.result(Orders, `${name} ${n}`, { timeout: 60_000 }), 10 * n + 2);
  }
  await until(async () => await count("cinema.inbox") + await count("cinema.tell") === 0);
  assertEquals(await count("cinema.event where starts_with(stream, 'chat/')"), KEYS * (round + 1));
  const [ms, shards] = [Math.round(performance.now() - start), await count("cinema.shard where owner = 'old'")];
  console.log(`${name}: ${3 * KEYS} rows arrived once within ${ms} ms; the old node has ${shards} shards`);
  if (name !== NAMES.at(-1)) continue;

  // The old node cannot check an idempotency key, so it holds such a tell. The other node ignores the repeat.
  const once = { idempotencyKey: "once" };
  for (let n = 0; n < KEYS; n++) {
    await entities.at(Chats, `${n}`, once).send({ type: "post" });
    await caller.tell(Chats, `${n}`, { type: "post" }, once);
  }
  const held = new Set<string>();
  entities.events.pipeTo(
    new WritableStream({ write: (event) => void (event.kind === "delivery-failed" && held.add(event.key)) }),
  );
  await until(async () => await count("cinema.inbox") === 0 && await count("cinema.tell") === held.size);
  assertEquals(await count("cinema.event where starts_with(stream, 'chat/')"), KEYS * (round + 2));
  console.log(`${KEYS} repeats had no effect; the old node holds ${held.size} of them`);
}
