// The store shares its client with a program, which configures and uses it as it likes.

import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
// @ts-types="@types/pg"
import type pg from "pg";
import type postgres from "postgres";
import postgres3 from "postgres-3";
import { type PostgresJsClient, PostgresStore } from "@cinema/cinema/durable";
import { PgClient } from "../../src/store/postgres/pg_client.ts";
import { batch, event, state, turn, Writer } from "../src/durable/engines.ts";
import { inStore, newSchema, pgPool, postgresJs, serverUrl, type TestClient } from "./clients.ts";
import { engineIn } from "./engine_in.ts";
import { warningsOf } from "./sample_store.ts";

const spoil = (): string => "spoiled";

const CONFIGURED: Readonly<Record<string, (url: string) => TestClient>> = {
  "npm:postgres": (url) =>
    postgresJs(url, {
      transform: { value: spoil, row: spoil },
      types: { text: { to: 25, from: [20, 23, 25], serialize: spoil, parse: spoil } },
    }),
  "npm:pg": (url) => pgPool(url, { types: { getTypeParser: () => spoil } }),
};

for (const [name, client] of Object.entries(CONFIGURED)) {
  Deno.test(`The client's custom transforms and type parsers do not affect the store (${name})`, () =>
    inStore(async ({ engine }) => {
      const writer = await Writer.of(engineIn(engine));
      assertEquals(await writer.write(turn("k/a", { state: state("1"), events: [event(1)] })), "stored");
      const { state: found, events } = await writer.engine.load("k/a");
      assertEquals([found, events], [state("1"), [{ ...event(1), id: 1_024 }]]);
      assertEquals((await engine.renewLease("a")).nodes, ["a"]);
    }, { client }));
}

Deno.test("PostgresStore.open() rejects a transaction, and a client that alters values or errors", async () => {
  await using owner = postgresJs(serverUrl());
  const sql = owner.client as postgres.Sql;
  const changing = (change: (rows: Promise<readonly unknown[]>) => Promise<readonly unknown[]>): PostgresJsClient => ({
    unsafe: (...query) => ({ values: () => change(sql.unsafe(...query).values()) }),
  });
  const open = (client: PostgresJsClient) => PostgresStore.open(client, { schema: newSchema() });
  const likeBun = changing((rows) =>
    rows.catch(({ code }) => Promise.reject(Object.assign(new Error(), { code: "ERR_SERVER_ERROR", errno: code })))
  );
  await assertRejects(() => open(likeBun), TypeError, "reports errors in its own way");
  const noNull = changing(async (rows) => (await rows).map((row) => (row as unknown[]).map((one) => one ?? undefined)));
  await assertRejects(() => open(noNull), TypeError, "changes the values of rows");
  await assertRejects(() => sql.begin(open), TypeError, "Cannot use a transaction");
});

Deno.test("PostgresStore.open() does not include a password in its error", async () => {
  const url = "postgres://shop:secret@127.0.0.1:1/shop";
  for (const given of [url, new URL(url), [url], { password: "secret" }, () => "secret"]) {
    const { message } = await assertRejects(() => PostgresStore.open(given as never), TypeError);
    assertEquals(message.includes("secret"), false);
    assertStringIncludes(message, "pass what postgres()");
  }
});

for (const version of ["current", "without getTransactionStatus()"]) {
  Deno.test(`A commit is not acknowledged inside a transaction that the application left open (npm:pg, ${version})`, () =>
    inStore(async ({ engine, client }) => {
      const shard = engine.shard("k", 0);
      const claim = (await shard.take("a")).claim!;
      const leaked = await (client as pg.Pool).connect();
      await leaked.query("begin");
      if (version !== "current") Object.assign(leaked, { getTransactionStatus: undefined });
      leaked.release();
      const { kind } = await shard.commit(claim, batch(claim, turn("k/a", { state: state("1") })));
      assertEquals(kind, version === "current" ? "stored" : "unknown");
      await (client as pg.Pool).query("rollback");
      assertEquals((await shard.settle(claim)).endedAt, kind === "stored" ? 1 : 0);
    }, { client: (url) => pgPool(url, { max: 1 }) }));
}

Deno.test("A commit is not acknowledged inside the application's transaction on a single connection (npm:postgres)", () =>
  inStore(async ({ engine, run }) => {
    const shard = engine.shard("k", 0);
    const claim = (await shard.take("a")).claim!;
    await run("begin; create temporary table own()");
    assertEquals((await shard.commit(claim, batch(claim, turn("k/a", { state: state("1") })))).kind, "unknown");
    await run("select from own; rollback");
    assertEquals((await shard.settle(claim)).endedAt, 0);
  }, { client: (url) => postgresJs(url, { max: 1 }) }));

Deno.test("Version 3 of npm:postgres is refused", async () => {
  const client = postgres3(serverUrl());
  await assertRejects(() => PostgresStore.open(client, { schema: newSchema() }), TypeError, "Install version 4");
  await client.end();
});

Deno.test("open() reports the private fields that a client lacks, and nothing for a supported one", async () => {
  const options = { schema: newSchema() };
  await using one = postgresJs(serverUrl());
  await using single = postgresJs(serverUrl(), { max: 1 });
  await using other = pgPool(serverUrl());
  for (const { client } of [one, single, other]) assertEquals(await warningsOf(client, options), "");

  const sql = one.client as postgres.Sql;
  const wrapper: PostgresJsClient = { unsafe: (...query) => ({ values: () => sql.unsafe(...query).values() }) };
  assertStringIncludes(await warningsOf(wrapper, options), "query.connection.status, to notice a transaction");
  const pool = other.client as pg.Pool;
  const { totalCount, query, on, off } = pool;
  const bare = { totalCount, query: query.bind(pool), on: on.bind(pool), off: off.bind(pool) };
  assertStringIncludes(await warningsOf(bare, options), "pool.connect(), to close a connection");
  pool.on("acquire", (client) => Object.assign(client, { _connecting: undefined }));
  assertStringIncludes(await warningsOf(pool, options), "client._connecting, to end an attempt");
});

Deno.test("Ending hung connection attempts leaves the application's open connections alone (npm:pg)", async () => {
  await using owner = pgPool(serverUrl());
  const pool = owner.client as pg.Pool;
  using stack = new DisposableStack();
  const adapter = stack.adopt(new PgClient(pool), (client) => client.leave());
  const connection = stack.adopt(await pool.connect(), (client) => client.release());
  for (const now of [0, 60_000]) adapter.endHungConnects(now, 10_000);
  assertEquals((await connection.query("select 1 as one")).rows, [{ one: 1 }]);
});

Deno.test("PostgresStore.open() says that it got a connection URL in place of a client", async () => {
  for (const url of [serverUrl(), new URL(serverUrl())]) {
    await assertRejects(() => PostgresStore.open(url as never), TypeError, "Cannot use a connection URL");
  }
});
