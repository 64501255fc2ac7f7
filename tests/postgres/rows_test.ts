// Collections on PostgreSQL: exports and housekeeping.

import { assertEquals } from "@std/assert";
import { PAGE_ROWS } from "../../src/keyed/limits.ts";
import { PAGE_LENGTH } from "../../src/store/limits.ts";
import { AFTER_ALL_KEYS, encodeKey } from "../../src/store/row_keys.ts";
import { turn, Writer } from "../src/durable/engines.ts";
import { assertKeepsRows } from "../src/store/exports.ts";
import { rowsTurn } from "../src/store/row_rules.ts";
import { inStore } from "./clients.ts";
import { engineIn } from "./engine_in.ts";

const rows = (length: number, text: string) => Array.from({ length }, (_, n): [string, string] => [encodeKey(n), text]);

Deno.test("PostgresStore exports and imports the rows of collections", () =>
  inStore(({ store, engine }) => assertKeepsRows(store, engineIn(engine)), { shards: 1 }));

Deno.test("Large rows are read in pages, and housekeeping removes all detached rows and no others", () =>
  inStore(async ({ store, engine, run, schema }) => {
    const writer = await Writer.of(engineIn(engine));
    const large = JSON.stringify("é".repeat(PAGE_LENGTH / 2));
    await writer.write(
      rowsTurn("k/a", "many", rows(2.5 * PAGE_ROWS, "1")),
      rowsTurn("k/b", "kept", rows(2, "1")),
      rowsTurn("k/a", "large", rows(6, large)),
    );
    const span = { low: "", high: AFTER_ALL_KEYS, isReverse: true, limit: PAGE_ROWS };
    const page = await writer.engine.rowsIn("k/a", "large", span, PAGE_LENGTH);
    assertEquals(page.map(({ key, text }) => [key, text === large]), [[encodeKey(5), true], [encodeKey(4), true]]);
    assertEquals(await writer.engine.rowsAt("k/a", "large", [4, 5, 6].map(encodeKey), PAGE_LENGTH), page.toReversed());
    await writer.write(turn("k/a", { isDeleted: true }));
    await Promise.all([writer.engine.tidy(0), writer.engine.tidy(0), store.compact()]);
    const count = async (table: string) => (await run(`select from "${schema}".${table}`) as unknown[]).length;
    assertEquals([await count("collection"), await count("item")], [1, 2]);
  }));
