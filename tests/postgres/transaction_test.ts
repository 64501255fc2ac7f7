// The `transaction` step on a real server. `chaos/count.ts` counts its rows through real kills.

import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import postgres3 from "postgres-3";
import { Rejection } from "@cinema/cinema";
import { type Database, SqliteStore } from "@cinema/cinema/durable";
import { ignore } from "../../src/base/waiting/ignore.ts";
import { AuditedStore, killEverywhere } from "../support/audited.ts";
import { type Code, Jobs } from "../src/workflow/jobs.ts";
import { until } from "../support/patience.ts";
import { errorOf, hosting, resultOf, withBooks } from "./books.ts";
import { inStore, isLong, newDatabase, serverUrl } from "./clients.ts";
import { type Driver, driversFor } from "./databases.ts";
import { bookings } from "./fixtures/transactions.ts";
import { PostgresServer } from "../../.tools/postgres/server.ts";

for (const name of ["postgres", "pg", "drizzle", "kysely"] as const) {
  Deno.test(`Through ${name}, a transaction has a result if and only if it has committed`, () =>
    withBooks(async ({ store, all, insert, rows }) => {
      const { database, run } = all[name];
      const value = { at: new Date(7), text: "cinema.answered '; $1 ? \\ \0 \ud800 🎬" };
      const code: Code = async (_, { key, transaction }) => {
        const result = await transaction("t", database, async (tx, { signal }) => {
          await run(tx, insert(key));
          if (key === "fails") throw new Error("A bug");
          if (key === "refuses") throw new Rejection("No");
          if (key === "swallows") await run(tx, "select 1 / 0").then(undefined, ignore("The step goes on"));
          if (key === "slow") await until(() => Promise.resolve(signal.aborted)).then(() => run(tx, insert("late")));
          return value;
        }, {
          ...{ tries: 1, timeout: key === "slow" ? 100 : 60_000 },
          undo: ({ at }, tx) => run(tx, insert(`undo at ${at.getTime()}`)),
        }).catch((error) => error.name);
        if (key === "undone") throw new Rejection("Undo it");
        return result;
      };
      await hosting(store, code, async (at) => {
        assertEquals(await resultOf(at("fine")), value);
        assertEquals(await resultOf(at("refuses")), "Rejection");
        for (const key of ["fails", "swallows", "slow"]) assertEquals(await resultOf(at(key)), "StepGivenUpError", key);
        await assertRejects(() => resultOf(at("undone")), Rejection);
      });
      assertEquals(await rows(), ["fine", "undo at 7", "undone"]);
    }));
}

for (const name of ["postgres", "pg", "drizzle", "kysely"] as const) {
  Deno.test(`Through ${name}, returned queries run, and a MemoryStore notices a transaction that has failed`, () =>
    withBooks(async ({ all, insert, rows }) => {
      const { database, run } = all[name];
      const code: Code = async (_, { key, transaction }) => {
        await transaction("t", database, async (tx) => {
          await run(tx, insert(key));
          if (key === "swallows") await run(tx, "select 1 / 0").then(undefined, ignore("The step goes on"));
          if (key === "rollback") await run(tx, "rollback");
        }, { undo: (_, tx) => [run(tx, insert("undo 1")), { nested: run(tx, insert("undo 2")) }] });
        throw new Rejection("Undo it");
      };
      await hosting(new AuditedStore(), code, async (at) => {
        await assertRejects(() => resultOf(at("fine")), Rejection);
        assertMatch(await errorOf(at("swallows")), /transaction is aborted/);
        assertMatch(await errorOf(at("rollback")), /before its function had returned/);
      });
      assertEquals(await rows(), ["fine", "undo 1", "undo 2"]);
    }));
}

Deno.test("transaction() rejects an npm:postgres row list as its result, because its count would be lost", () =>
  withBooks(async ({ store, sql, insert, rows }) => {
    // @ts-expect-error: The compiler refuses it too.
    const code: Code = (_, { transaction }) => transaction("t", sql, (tx) => tx.unsafe(insert("lost")));
    await hosting(store, code, async (at) => assertMatch(await errorOf(at("a")), /array of the class Result/));
    assertEquals(await rows(), []);
  }));

Deno.test("A transaction that leaves a query running commits nothing, and a query after its end is rejected", () =>
  withBooks(async ({ store, all, insert, rows }) => {
    const late: (() => PromiseLike<unknown>)[] = [];
    const code: Code = (_, { key, transaction }) => {
      const { database, run } = all[key.replace(" late", "") as keyof typeof all];
      return transaction("t", database, (tx) => {
        if (key.endsWith("late")) return void late.push(() => run(tx, insert(key)));
        ["a", "b", "c"].forEach(async (what) => {
          for (let n = 0; n < 4; n++) await run(tx, insert(what));
        });
      });
    };
    await hosting(store, code, async (at) => {
      for (const name of Object.keys(all)) {
        assertMatch(await errorOf(at(name)), /was still running/);
        assertEquals((await at(name).status()).kind, "held");
        await resultOf(at(`${name} late`));
        await assertRejects(async () => await late.pop()!(), Error, '"t" has ended');
      }
    });
    assertEquals(await rows(), []);
  }));

for (const version of [3, 4]) {
  Deno.test(`With postgres ${version}, a query that never ran is reported, but no fragment, savepoint or cursor`, () =>
    withBooks(async ({ store, sql: sql4, insert, rows }) => {
      const sql3 = postgres3(serverUrl());
      await using _ = { [Symbol.asyncDispose]: () => sql3.end() };
      const sql = version === 3 ? sql3 as unknown as typeof sql4 : sql4;
      const code: Code = async (_, { key, transaction }) => {
        if (key === "forgets") {
          await transaction("t", sql, (tx) => void tx`select ${1} as body`, {
            undo: (_, tx) => tx.savepoint((inner) => void inner`select 2 as undo`),
          });
          throw new Rejection("Undo it");
        }
        return await transaction("t", sql, async (tx) => {
          const [_unused, filter] = [tx``, tx`where ${tx`true`} ${[tx`and true`, tx.unsafe("and true")] as never}`];
          const [row] = await tx`select ${tx({ n: tx`1 + 1` } as never)} ${sql`${filter}`}`;
          await tx.savepoint((inner) => [inner.unsafe(insert("kept"))]);
          await tx.savepoint(async (inner) => {
            await inner.unsafe(insert("rolled back"));
            await inner`select 1 / 0`;
          }).catch(ignore("The step goes on"));
          await tx`select generate_series(1, 3)`.cursor(2, () => {});
          for await (const _ of tx`select generate_series(1, 3)`.cursor());
          if (version === 4) await tx.batch([tx`select 1`, tx`select ${tx`,`.join([tx`1`, tx`2`])}`]);
          for await (const _ of tx`select generate_series(1, 3)`.cursor()) break;
          return row!["n"] as number;
        });
      };
      await hosting(store, code, async (at, warnings) => {
        assertEquals([await resultOf(at("right")), warnings], [2, []]);
        await assertRejects(() => resultOf(at("forgets")), Rejection, "Undo it");
        await until(() => Promise.resolve(warnings.length >= 2));
        assertEquals(warnings.length, 2);
        assertMatch(warnings.join(), /never ran.*select \? as body.*never ran.*select 2 as undo/);
      });
      assertEquals(await rows(), ["kept"]);
    }));
}

Deno.test("Setting an isolation level or role inside transaction() fails with advice that works", () =>
  withBooks(async ({ store, sql, all }) => {
    const serializable: Database<unknown> = (run) => sql.begin("isolation level serializable", (tx) => run(tx, tx));
    const [level, role] = ["set transaction isolation level serializable", "set local role pg_monitor"];
    const code: Code = (_, { key, transaction }) => {
      const [name, text] = key.split(":") as ["postgres" | "drizzle" | "advised", string];
      const { database, run } = name === "advised" ? { ...all.postgres, database: serializable } : all[name];
      return transaction("t", database, async (tx) => void await run(tx, text));
    };
    await hosting(store, code, async (at) => {
      for (const name of ["postgres", "drizzle"]) {
        assertMatch(await errorOf(at(`${name}:${level}`)), /before any query.*pass a function as the database/);
        assertMatch(await errorOf(at(`${name}:${role}`)), /permission denied.*reset role.*grant/);
      }
      await resultOf(at(`advised:${level}; ${role}; reset role`));
    });
  }));

type Begin = Extract<Database<unknown>, (run: never) => unknown>;

Deno.test("A transaction succeeds if only its commit's reply is lost, and fails if its wrapper hides a rollback", () =>
  withBooks(async ({ store, all: { drizzle: { database, run } }, insert, rows, marks }) => {
    const begin = database as Begin;
    const databases: Record<string, Begin> = {
      "lost '🎬": (body) => begin(body).then(() => Promise.reject(new Error("The connection was lost"))),
      hidden: (body) =>
        begin((...args) => body(...args).then(() => Promise.reject())).then(undefined, ignore("It hides that")),
    };
    const code: Code = (_, { key, transaction }) =>
      transaction("t", databases[key]!, async (tx) => (await run(tx, insert(key.slice(0, 4))), "done"), { tries: 1 })
        .catch((error) => `${error.cause}`);
    await hosting(store, code, async (at) => {
      assertEquals(await resultOf(at("lost '🎬")), "done");
      assertEquals(await marks(), []);
      assertMatch(`${await resultOf(at("hidden"))}`, /has not committed/);
    });
    assertEquals([await rows(), await marks()], [["lost"], ["transaction"]]);
  }));

Deno.test("A pool passed for a transaction is refused before it writes", () =>
  withBooks(async ({ store, sql, pool, insert, rows, marks }) => {
    const databases: Database<unknown>[] = [
      (run) => run(sql, sql),
      (run) => run(pool, pool),
      (run) => sql.begin((tx) => run(tx, (text) => pool.query(text))),
    ];
    const code: Code = (_, { key, transaction }) =>
      transaction("t", databases[Number(key)]!, async () => void await sql.unsafe(insert(key)));
    await hosting(store, code, async (at) => {
      for (const key of databases.keys()) assertMatch(await errorOf(at(`${key}`)), /No transaction is open/);
    });
    assertEquals([await rows(), await marks()], [[], []]);
  }));

Deno.test("transaction() rejects a database other than the store's, even with the same tables", () =>
  withBooks(async ({ store, schema }) => {
    await using stack = new AsyncDisposableStack();
    const urls = [stack.use(await newDatabase()).url];
    if (isLong) urls.push(stack.use(await PostgresServer.start()).url);
    for (const [n, url] of urls.entries()) {
      await using other = driversFor(url);
      let calls = 0;
      await hosting(store, (_, { transaction }) => transaction("t", other.sql, () => calls++), async (at) => {
        assertMatch(await errorOf(at(`empty ${n}`)), /is not that of the store/);
        assertEquals((await at(`empty ${n}`).status()).kind, "held");
        await inStore(() => Promise.resolve(), { url, schema });
        assertMatch(await errorOf(at(`twin ${n}`)), /is not that of the store/);
      });
      assertEquals(calls, 0);
    }
  }));

Deno.test("A step that ends its transaction itself is held, and can be skipped", () =>
  withBooks(async ({ store, pool, insert, rows }) => {
    const code: Code = (_, { key, transaction }) =>
      transaction("t", pool, async (tx) => void await tx.query(`${insert(key)}; ${key}`));
    await hosting(store, code, async (at) => {
      for (const job of [at("commit"), at("rollback")]) {
        assertMatch(await errorOf(job), /before its function had returned/);
        await job.retry();
        await until(async () => (await job.status()).kind === "held");
        await until(() => job.skip("t", "by hand"));
        assertEquals(await job.result(), "by hand");
      }
    });
    assertEquals(await rows(), ["commit"]);
  }));

Deno.test("skip() and terminate() prevent an open transaction from committing, and keep a committed one", () =>
  withBooks(async ({ store, all: { kysely: { database, run } }, insert, rows, marks }) => {
    const [gate, arrived] = [Promise.withResolvers<void>(), new Set<string>()];
    const wait = (key: string) => (arrived.add(key), gate.promise);
    const code: Code = (_, { key, transaction }) => {
      const isOpen = key.endsWith("open");
      const late: Begin = (body) => (database as Begin)(body).then(() => wait(key));
      return transaction("t", isOpen ? database : late, async (tx) => {
        await run(tx, insert(key));
        if (isOpen) await wait(key);
        return "done";
      });
    };
    await hosting(store, code, async (at) => {
      const keys = ["skip open", "skip late", "end open", "end late"];
      for (const key of keys) await at(key).start(1);
      await until(() => Promise.resolve(arrived.size === keys.length));
      assertEquals([await at("skip open").skip("t", "by hand"), await at("skip late").skip("t", "no")], [true, false]);
      for (const key of ["end open", "end late"]) assert(await at(key).terminate());
      await until(async () => (await marks()).join() === Array(4).fill("transaction").join());
      const results = await Promise.all(keys.map(async (key) => (await at(key).history())!.entries[0]!.result));
      assertEquals(results, ["by hand", "done", undefined, "done"]);
      gate.resolve();
    });
    assertEquals(await rows(), ["end late", "skip late"]);
  }));

Deno.test("killEverywhere waits for a real database, which needs no tables of the store", () =>
  withBooks(async ({ sql, schema, insert, rows }) => {
    await killEverywhere({
      run: async (entities) => {
        entities.host(Jobs, async (_, { transaction }) => {
          const undo = (_: unknown, tx: Pick<typeof sql, "unsafe">) => tx.unsafe(insert("undo"));
          await transaction("t", sql, async (tx) => void await tx.unsafe(insert("book")), { tries: 1, undo });
          throw new Rejection("No");
        });
        await assertRejects(() => resultOf(entities.at(Jobs, "a")), Rejection, "No");
      },
      after: async () => {
        assertEquals(await rows(), ["book", "undo"]);
        await sql.unsafe(`delete from "${schema}".ledger`);
      },
    });
  }));

const fixture = async () => (await Deno.open(new URL("fixtures/transactions.jsonl", import.meta.url))).readable;

Deno.test("Stored transactions continue, and none that has committed is repeated", () =>
  withBooks(async ({ store, all: { pg: { database, run } }, insert, rows, marks }) => {
    await store.import(await fixture());
    const driver: Driver = { database, run: (tx, what) => run(tx, insert(what)) };
    await hosting(store, bookings(() => driver), async (at) => {
      for (const key of ["committed", "open", "waiting"]) {
        await at(key).send({ type: "note", text: "" });
        await assertRejects(() => at(key).result(), Rejection, "Booked at 7");
      }
      await until(() => at("terminated").delete().catch(() => false));
    });
    assertEquals(await rows(), ["book open", "undo committed", "undo open", "undo waiting"]);
    assert(!(await marks()).includes("transaction outcome"));
  }));

Deno.test("On SQLite a transaction holds its workflow, and says why", async () => {
  const folder = await Deno.makeTempDir();
  {
    await using store = await SqliteStore.open(`${folder}/store.db`);
    await hosting(store, (_, { transaction }) => transaction("t", (run) => run(0), () => 1), async (at) => {
      assertMatch(await errorOf(at("a")), /needs a PostgresStore/);
      assertEquals((await at("a").status()).kind, "held");
    });
  }
  await Deno.remove(folder, { recursive: true });
});
