// Conflicts and caught errors of `transaction` steps on a real server.

import { assertEquals, assertMatch } from "@std/assert";
import type { Database } from "@cinema/cinema/durable";
import { ignore } from "../../src/base/waiting/ignore.ts";
import type { Code } from "../src/workflow/jobs.ts";
import { errorOf, hosting, resultOf, withBooks } from "./books.ts";

Deno.test("A serialization failure uses up no try, even if the step catches it", () =>
  withBooks(async ({ store, schema, sql, all, insert, rows }) => {
    const update = `update "${schema}".ledger set what = what || 'x'`;
    await sql.unsafe(insert(""));
    const isolated: Record<string, Database<unknown>> = {
      postgres: (run) => sql.begin("isolation level serializable", (tx) => run(tx, tx)),
      kysely: all.kysely.database,
    };
    const conflicted = new Set<string>();
    const code: Code = (_, { key, transaction }) => {
      const [name, how] = key.split(" ") as ["postgres" | "kysely", string];
      return transaction("book", isolated[name]!, async (tx, { attempt }) => {
        // Another connection changes the row after this transaction has taken its snapshot.
        if (!conflicted.has(key)) await sql.unsafe(update);
        conflicted.add(key);
        const updated = Promise.resolve(all[name].run(tx, update));
        await (how === "catches" ? updated.catch(ignore("The step goes on")) : updated);
        return attempt;
      });
    };
    await hosting(store, code, async (at) => {
      for (const key of ["postgres throws", "postgres catches", "kysely throws", "kysely catches"]) {
        assertEquals(await resultOf(at(key)), 1, key);
      }
    });
    assertEquals(await rows(), ["xxxxxxxx"]);
  }));

Deno.test("A serialization failure that a function in the database raises uses up a try", () =>
  withBooks(async ({ store, sql }) => {
    let calls = 0;
    const code: Code = (_, { transaction }) =>
      transaction("save", sql, async (tx) => {
        calls++;
        await tx.unsafe("do $$ begin raise serialization_failure; end $$");
      }, { tries: 2, backoff: () => 1 }).catch((error) => error.name);
    await hosting(store, code, async (at) => assertEquals(await resultOf(at("a")), "StepGivenUpError"));
    assertEquals(calls, 2);
  }));

Deno.test("Through each client, the error of an aborted transaction names the caught error and the remedy", () =>
  withBooks(async ({ store, all }) => {
    const code: Code = (_, { key, transaction }) => {
      const { database, run } = all[key as keyof typeof all];
      return transaction("t", database, async (tx) => {
        const swallow = (text: string) => run(tx, text).then(undefined, ignore("The step goes on"));
        await run(tx, "savepoint absorbed");
        await swallow("select 'x'::int");
        await run(tx, "rollback to savepoint absorbed");
        await swallow("select 1 / 0");
        await swallow("select 1");
      });
    };
    await hosting(store, code, async (at) => {
      for (const name of Object.keys(all)) {
        assertMatch(await errorOf(at(name)), /transaction is aborted.* \(division by zero\).*savepoint/, name);
      }
    });
  }));

Deno.test("A step continues after an error in a savepoint, and is retried with the code 25P02 without one", () =>
  withBooks(async ({ store, sql }) => {
    const codes: unknown[] = [];
    const code: Code = (_, { transaction }) =>
      transaction("t", sql, async (tx, { attempt }) => {
        await tx.savepoint((inner) => inner`select 1 / 0`).catch(ignore("The savepoint has absorbed it"));
        await tx`select 1 / ${attempt - 1}::int`.catch(ignore("The step goes on"));
        return attempt;
      }, { backoff: (_, error) => (codes.push((error as { code?: string }).code), 1) });
    await hosting(store, code, async (at) => assertEquals(await resultOf(at("a")), 2));
    assertEquals(codes, ["25P02"]);
  }));
