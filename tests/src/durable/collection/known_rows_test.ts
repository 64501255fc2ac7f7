import { assertEquals } from "@std/assert";
import { KnownRows } from "../../../../src/durable/collection/known_rows.ts";
import { test } from "../../../support/pure.ts";

test("a row that keeps its value counts its text twice towards the size of the cache, until it is deleted", () => {
  const cache = new KnownRows(0);
  const row = { key: "a", version: 0, text: '{"id":"a"}' };
  const empty = cache.length;
  cache.put("a", row);
  const withText = cache.length;
  cache.put("a", { ...row, value: { id: "a" } });
  assertEquals(cache.length, withText + row.text.length);
  cache.put("a", null);
  assertEquals(cache.length, empty);
});
