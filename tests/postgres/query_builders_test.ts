// A `transaction` step sees the queries of Drizzle and Kysely that its function has not awaited, and leaves all other
// uses of them as they are.

import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { eq, inArray, sql as fragment } from "drizzle-orm";
import { drizzle as overPg } from "drizzle-orm/node-postgres";
import { pgSchema, text, unionAll } from "drizzle-orm/pg-core";
import { drizzle as overPostgres } from "drizzle-orm/postgres-js";
import knexOf, { type Knex } from "knex";
import { type Kysely, sql as raw } from "kysely";
import type { Database } from "@cinema/cinema/durable";
import { ignore } from "../../src/base/waiting/ignore.ts";
import type { Code } from "../src/workflow/jobs.ts";
import { until } from "../support/patience.ts";
import { type Books, errorOf, hosting, resultOf, withBooks } from "./books.ts";
import { serverUrl } from "./clients.ts";

/** Uses of one query builder. */
interface Uses<Tx> {
  readonly database: Database<Tx>;
  /** Adds "kept" to the ledger, and returns it. */
  right(tx: Tx): Promise<string>;
  /** Builds a query and never sends it. */
  forget(tx: Tx): unknown;
  read(tx: Tx): PromiseLike<unknown>;
  write(tx: Tx): PromiseLike<unknown>;
}

const uses = <Tx>(uses: Uses<Tx>) => uses as Uses<unknown>;

function drizzleUses({ schema, pool, sql }: Books, driver: "pg" | "postgres") {
  const ledger = pgSchema(schema).table("ledger", { what: text() });
  const options = { schema: { ledger } };
  const db = overPg(pool, options);
  const orm = driver === "pg" ? db : overPostgres(sql, options) as unknown as typeof db;
  return uses<Parameters<Parameters<typeof db.transaction>[0]>[0]>({
    database: (run) => orm.transaction((tx) => run(tx, (text) => tx.execute(text))),
    async right(tx) {
      await Promise.all(["new", "gone"].map((what) => tx.insert(ledger).values({ what })));
      await tx.transaction(async (inner) => {
        await inner.delete(ledger);
        inner.rollback();
      }).catch(ignore("The step goes on"));
      const named = (what: string) => tx.select().from(ledger).where(eq(ledger.what, what));
      await tx.delete(ledger).where(inArray(ledger.what, named("gone"))).execute();
      const fresh = tx.$with("fresh").as(named("new"));
      await tx.with(fresh).update(ledger).set({ what: "kept" }).where(fragment`exists (select from ${fresh})`);
      const dynamic = tx.select().from(named("kept").as("kept")).$dynamic();
      dynamic.limit(1);
      const prepared = tx.select().from(ledger).prepare("rows");
      const lists = [dynamic, unionAll(named("kept"), named("gone")), prepared.execute(), tx.query.ledger.findMany()];
      assertEquals([await tx.$count(ledger), await Promise.all(lists)], [1, lists.map(() => [{ what: "kept" }])]);
      return (await tx.query.ledger.findFirst().finally(() => {}))!.what!;
    },
    forget: (tx) => tx.insert(ledger).values({ what: "forgotten" }),
    read: (tx) => tx.query.ledger.findFirst(),
    write: (tx) => tx.insert(ledger).values({ what: "unawaited" }),
  });
}

function kyselyUses({ schema, all }: Books) {
  return uses({
    database: all.kysely.database as Database<Kysely<{ ledger: { what: string } }>>,
    async right(outer) {
      const tx = outer.withSchema(schema);
      await Promise.all(["new", "gone"].map((what) => tx.insertInto("ledger").values({ what }).execute()));
      const named = (what: string) => tx.selectFrom("ledger").select("what").where("what", "=", what);
      await tx.executeQuery(tx.deleteFrom("ledger").where("what", "in", named("gone")));
      await tx.with("fresh", () => named("new")).updateTable("ledger").set({ what: tx.fn("lower", [raw`'KEPT'`]) })
        .$if(true, (query) => query.where(raw<boolean>`exists ${named("new")}`)).execute();
      await tx.schema.createIndex("by_what").on("ledger").column("what").execute();
      const { rows } = await tx.selectFrom(named("kept").as("kept")).select(tx.fn.countAll().as("rows"))
        .executeTakeFirstOrThrow();
      assertEquals(rows, "1");
      return (await named("kept").unionAll(named("gone")).executeTakeFirst())!.what;
    },
    forget: (tx) => tx.insertInto("ledger").values({ what: "forgotten" }),
    read: (tx) => tx.withSchema(schema).selectFrom("ledger").selectAll().executeTakeFirst(),
    write: (tx) => tx.withSchema(schema).insertInto("ledger").values({ what: "unawaited" }).execute(),
  });
}

const BUILDERS: Record<string, (books: Books) => Uses<unknown>> = {
  "Drizzle over pg": (books) => drizzleUses(books, "pg"),
  "Drizzle over postgres": (books) => drizzleUses(books, "postgres"),
  "Kysely": kyselyUses,
};

for (const [name, usesOf] of Object.entries(BUILDERS)) {
  Deno.test(`With ${name}, an unawaited running query holds the workflow, and one that never ran is reported`, () =>
    withBooks(async (books) => {
      const { database, right, forget, read, write } = usesOf(books);
      let late: (() => PromiseLike<unknown>) | undefined;
      const code: Code = (_, { key, transaction }) =>
        transaction("t", database, async (tx) => {
          if (key === "right") return await right(tx);
          if (key === "forgets") forget(tx);
          if (key === "late") late = () => write(tx);
          if (key === "writes") [1, 2, 3].forEach(async () => (await write(tx), await write(tx)));
          if (key === "reads") [1, 2, 3].forEach(async () => (await read(tx), await write(tx)));
          return "done";
        });
      await hosting(books.store, code, async (at, warnings) => {
        assertEquals([await resultOf(at("right")), warnings], ["kept", []]);
        for (const key of ["writes", "reads"]) assertMatch(await errorOf(at(key)), /was still running/);
        await resultOf(at("late"));
        await assertRejects(async () => await late!(), Error, '"t" has ended');
        await resultOf(at("forgets"));
        assertMatch(await until(() => Promise.resolve(warnings[0])), /never ran: "tx\.insert\w*\(\)\.values\(\)"/);
      });
      assertEquals(await books.rows(), ["kept"]);
    }));
}

Deno.test("A transaction or step can return an npm:pg query result, also through Drizzle", () =>
  withBooks(async ({ store, schema, pool, insert, rows }) => {
    const [db, ledger] = [overPg(pool), pgSchema(schema).table("ledger", { what: text() })];
    const orm: Database<Pick<typeof db, "update">> = (run) =>
      db.transaction((tx) => run(tx, (text) => tx.execute(text)));
    const code: Code = async (_, { step, transaction }) => {
      const added = await transaction("add", pool, (tx) => tx.query(`${insert("new")} returning what`));
      const changed = await transaction("change", orm, (tx) => tx.update(ledger).set({ what: "changed" }));
      const read = await step("read", () => pool.query("select 1 as one"));
      return [added.rows, changed.command, changed.rowCount, read.fields[0]!.name];
    };
    await hosting(store, code, async (at) => {
      assertEquals(await resultOf(at("a")), [[{ what: "new" }], "UPDATE", 1, "one"]);
    });
    assertEquals(await rows(), ["changed"]);
  }));

Deno.test("transaction() rejects bare Knex with an error that shows a wrapper, and works with that wrapper", () =>
  withBooks(async ({ store, schema, rows }) => {
    await using stack = new AsyncDisposableStack();
    const knex = stack.adopt(knexOf({ client: "pg", connection: serverUrl() }), (knex) => knex.destroy());
    const databases: Record<string, Database<Knex.Transaction>> = {
      bare: knex,
      half: (run) => knex.transaction((tx) => run(tx, tx)),
      wrapped: (run) => knex.transaction((tx) => run(tx, (text) => tx.raw(text))),
    };
    const code: Code = (_, { key, transaction }) =>
      transaction("t", databases[key]!, (tx) => tx(`${schema}.ledger`).insert({ what: key }));
    await hosting(store, code, async (at) => {
      assertMatch(await errorOf(at("bare")), /pass \(run\) => knex\.transaction/);
      assertMatch(await errorOf(at("half")), /pass \(text\) => tx\.raw/);
      await resultOf(at("wrapped"));
    });
    assertEquals(await rows(), ["wrapped"]);
  }));
