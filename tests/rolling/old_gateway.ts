/**
 * A page uses actors on a real node of `cafcb1a` through the gateway of a new one, which then takes them over. It is a
 * part of `deno task test:slow rolling`.
 *
 * @module
 */

import { assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, PostgresStore } from "@cinema/cinema/durable";
import { connect } from "../../src/web/browser/mod.ts";
import { gateway } from "../../src/web/mod.ts";
import { postgresJs } from "../postgres/clients.ts";
import { PostgresServer } from "../../.tools/postgres/server.ts";
import { Chat, ChatLog, Chats, order, Orders } from "./released.ts";
import { ReleasedProcess, releaseOf } from "./released_process.ts";

const anyNumber = { "~standard": { validate: (value: unknown) => ({ value: Number(value) }) } };

/** The first items of a stream. */
async function first<T>(count: number, stream: ReadableStream<T>): Promise<T[]> {
  const items: T[] = [];
  for await (const item of stream) if (items.push(item) === count) break;
  return items;
}

async function check(commit: string): Promise<void> {
  await using release = await releaseOf(commit);
  await using server = await PostgresServer.start();
  await using old = new ReleasedProcess(release.folder, "chat", server.url);
  const seed = await old.read();
  await using client = postgresJs(server.url);
  await using system = new ActorSystem({ onUnobservedFailure: () => {} });
  await using store = await PostgresStore.open(client.client);
  await using node = new ClusterNode("new", "127.0.0.1:0", { preset: "local" });
  await node.join([seed]);
  await using entities = await Entities.open(system, { store, node });
  await using api = gateway(entities, {
    origins: [],
    authenticate: () => ({ id: "ada" }),
    kinds: ({ expose, accept }) => ({
      chat: expose(Chats, {
        allow: () => true,
        send: { post: accept() },
        live: { post: accept() },
        follow: { state: ChatLog, events: ["posted"] },
        presence: (user) => user.id,
      }),
      order: expose(Orders, { allow: () => true, start: accept(anyNumber), output: true }),
    }),
  });
  const web = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, api.fetch);
  const page = connect<typeof api>(`http://127.0.0.1:${web.addr.port}`);
  const [chat, job] = [page.at("chat", "lobby"), page.at("order", "4")];
  const post = () => chat.send({ type: "post" });

  const reads = [
    first(3, chat.follow()).then((items) => items.map((item) => item.kind === "event" && item.event)),
    first(1, chat.presence()),
    first(1, job.output()).then(([item]) => item?.type === "ended" && item.result),
    // The old node cannot roll a question back, so it must not be asked one that writes.
    first(1, chat.live({ type: "post" })).catch(({ outcome }) => outcome),
  ];
  assertEquals([await post(), await post(), await job.start(4)], [1, 2, true]);
  assertEquals(await Promise.race([...reads, delay(3_000).then(() => "waiting")]), "waiting");

  await old[Symbol.asyncDispose]();
  entities.host(Chats, () => new Chat(new ChatLog()));
  entities.host(Orders, order);
  assertEquals(await post(), 3);
  const events = [1, 2, 3].map((number) => ({ type: "posted", number }));
  const all = await Promise.race([Promise.all(reads), delay(60_000)]);
  assertEquals(all, [events, [{ values: ["ada"], total: 1 }], 4, "failed"]);
  page.close();
  console.log(`ok: a page calls actors on a node of ${commit}, and its subscriptions go on once that is replaced`);
}

await check("cafcb1a");
Deno.exit();
