// A call commits or rolls back with a transaction of each client and query builder.

import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { drizzle } from "drizzle-orm/node-postgres";
import { Kysely, PostgresDialect, sql as kyselySql } from "kysely";
// @ts-types="@types/pg"
import pg from "pg";
import postgres from "postgres";
import postgres3 from "postgres-3";
import { Caller, type Transaction } from "@cinema/cinema/durable";
import { isLong, serverUrl } from "./clients.ts";
import { Echoes, Logs, Shop } from "./inbox_shop.ts";
import { behindPgBouncer, hasPgBouncer } from "./pgbouncer.ts";

type Begin = (body: (transaction: Transaction) => Promise<void>) => Promise<unknown>;

async function callWithEachClient(url: string): Promise<void> {
  await using shop = await Shop.open();
  await using parts = new AsyncDisposableStack();
  const pool = parts.adopt(new pg.Pool({ connectionString: url }), (pool) => pool.end());
  const sql = parts.adopt(postgres(url, { prepare: false }), (sql) => sql.end());
  const sql3 = parts.adopt(postgres3(url, { prepare: false }), (sql) => sql.end());
  const orm = drizzle(pool);
  const builder = new Kysely({ dialect: new PostgresDialect({ pool }) });
  const clients: Record<string, [Begin, pool: Transaction]> = {
    "postgres": [(body) => sql.begin(body), sql],
    "postgres 3": [(body) => sql3.begin(body), sql3],
    "pg": [async (body) => {
      const client = await pool.connect();
      using _ = { [Symbol.dispose]: () => client.release() };
      await client.query("begin");
      await body(client).catch(async (error) => {
        await client.query("rollback");
        throw error;
      });
      await client.query("commit");
    }, pool],
    "Drizzle": [(body) => orm.transaction((tx) => body((text) => tx.execute(text))), (text) => orm.execute(text)],
    "Kysely": [
      (body) =>
        builder.transaction().setIsolationLevel("serializable")
          .execute((tx) => body((text) => kyselySql.raw(text).execute(tx))),
      (text) => kyselySql.raw(text).execute(builder),
    ],
  };
  const caller = parts.use(await Caller.open(url, { schema: shop.schema }));
  const value = { text: "cinema.inbox '; $1 ? \\ \0 🎬", at: new Date(1) };
  for (const [name, [begin, notTransaction]] of Object.entries(clients)) {
    const call = async (transaction: Transaction, key: string) => {
      await caller.start(Echoes, key, value, { transaction });
      await Promise.all([1, 2].map((n) => caller.tell(Logs, name, { type: "note", value: n }, { transaction })));
      await caller.tell(Echoes, key, { type: "go", value: key }, { transaction, idempotencyKey: "go" });
    };
    const rollBack = async (transaction: Transaction) => {
      await caller.cancel(Echoes, name, undefined, { transaction });
      await call(transaction, name);
      throw new Error("Rolled back");
    };
    await assertRejects(() => begin(rollBack), Error, "Rolled back");
    await begin((transaction) => call(transaction, name));
    const reuseKey = (transaction: Transaction) =>
      caller.tell(Echoes, name, { type: "go", value: "other" }, { transaction, idempotencyKey: "go" });
    const refusal = await assertRejects(() => begin(reuseKey), Error, "The idempotency key was used before");
    assertEquals((refusal as { code?: string }).code, "22023");
    await assertRejects(() => call(notTransaction, "pool"), TypeError, "No transaction is open");
  }
  const forgetful = () => Promise.resolve();
  await assertRejects(() => caller.start(Echoes, "a", 1, { transaction: forgetful }), TypeError, "returned no rows");
  assertEquals(await shop.count("cinema.inbox"), 4 * Object.keys(clients).length);

  await using node = await shop.node();
  await shop.drained();
  for (const name of Object.keys(clients)) {
    assertEquals([await caller.result(Echoes, name), await node.log(name)], [[value, name], [1, 2]]);
  }
}

Deno.test("A Caller's call commits with a transaction of any client, and a pool is refused", () =>
  callWithEachClient(serverUrl()));

Deno.test(
  { name: "A Caller's call commits with any client's transaction behind PgBouncer", ignore: !isLong || !hasPgBouncer },
  () => behindPgBouncer(serverUrl(), callWithEachClient),
);

Deno.test("Double-encoded JSON raises a notice in SQL start(), and an error in SQL tell()", async () => {
  await using shop = await Shop.open();
  const notices: string[] = [];
  await using sql = postgres(serverUrl(), { onnotice: ({ message }) => void notices.push(message!) });
  const [schema, message] = [sql(shop.schema), { type: "go" }];
  for (const input of [sql.json(message), "[urgent] text"]) await sql`select ${schema}.start('echo', 'a', ${input})`;
  assertEquals(notices, []);
  for (const input of [message, [1]]) await sql`select ${schema}.start('echo', 'b', ${JSON.stringify(input)})`;
  assertEquals(notices.length, 2);
  assertMatch(notices[0]!, /echo\/b is a string .* sql\.json/);
  await assertRejects(() => sql`select ${schema}.tell('echo', 'a', ${JSON.stringify(message)})`, Error, "sql.json(");
});

Deno.test("A script that does not close its caller exits once its calls have ended", async () => {
  await using shop = await Shop.open();
  const script = `import { Caller, workflow } from "${import.meta.resolve("@cinema/cinema/durable")}";
    const caller = await Caller.open(Deno.args[0], { schema: Deno.args[1] });
    for (const key of ["a", "b"]) await caller.start(workflow("echo"), key, 1);
    await caller.result(workflow("echo"), "a", { timeout: 200 }).catch(() => console.log("waited"));`;
  const config = `${import.meta.dirname}/deno.json`;
  const args = ["eval", "--config", config, script, serverUrl(), shop.schema];
  const { code, stdout } = await new Deno.Command(Deno.execPath(), { args, signal: AbortSignal.timeout(40_000) })
    .output();
  assertEquals([code, new TextDecoder().decode(stdout), await shop.count("cinema.inbox")], [0, "waited\n", 2]);
});
