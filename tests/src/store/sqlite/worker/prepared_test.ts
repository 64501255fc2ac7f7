import { assertEquals, assertThrows } from "@std/assert";
import { DatabaseSync } from "node:sqlite";
import type { ThreadQuery } from "../../../../../src/store/sqlite/requests.ts";
import { PreparedStatements } from "../../../../../src/store/sqlite/worker/prepared.ts";

Deno.test("The thread returns the reads before a failing one, and throws if that one comes first", () => {
  using database = new DatabaseSync(":memory:");
  const statements = new PreparedStatements(database, ["select 'row'", "select * from missing"]);
  const working: ThreadQuery[] = [[0, 0]];
  const failing: ThreadQuery[] = [[1, 0]];
  assertEquals(statements.read([working, failing, working]), [["row\0"]]);
  assertThrows(() => statements.read([failing, working]), Error, "no such table");
});
