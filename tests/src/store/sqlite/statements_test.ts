import { DatabaseSync } from "node:sqlite";
import { assert, assertEquals } from "@std/assert";
import { migrationFrom } from "../../../../src/store/sqlite/formats.ts";
import { STATEMENT_NUMBERS, STATEMENTS } from "../../../../src/store/sqlite/statements.ts";

/** Node.js before 24.10 has no authorizer. */
const ignore = !("setAuthorizer" in DatabaseSync.prototype);

/** Whether SQLite compiles a prepared statement again when it runs. Only the compiler calls the authorizer. */
function isCompiledAgain(sql: string): boolean {
  using database = new DatabaseSync(":memory:");
  for (const text of migrationFrom(0)) database.exec(text);
  let calls = 0;
  (database as unknown as { setAuthorizer(allow: () => number): void }).setAuthorizer(() => (calls++, 0));
  const statement = database.prepare(sql);
  const count = [...sql.matchAll(/\?(\d*)/g)].reduce((most, [, n]) => Math.max(most, Number(n) || most + 1), 0);
  calls = 0;
  statement.all(...new Array(count).fill("1"));
  return calls > 0;
}

Deno.test({ name: "SQLite does not recompile any of the store's prepared statements on execution", ignore }, () => {
  assert(isCompiledAgain("select stream from state limit ?"));
  const names = Object.entries(STATEMENT_NUMBERS).filter(([, number]) => isCompiledAgain(STATEMENTS[number]!));
  assertEquals(names.map(([name]) => name), []);
});
