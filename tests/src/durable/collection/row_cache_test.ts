import { assertEquals } from "@std/assert";
import { RowCache } from "../../../../src/durable/collection/row_cache.ts";
import { test } from "../../../support/pure.ts";

test("a row that keeps its value counts its text twice towards the size of the cache, until it is deleted", () => {
  const cache = new RowCache(0);
  const row = { key: "a", version: 0, text: '{"id":"a"}' };
  const empty = cache.length;
  cache.put("a", row);
  const withText = cache.length;
  cache.put("a", { ...row, value: { id: "a" } });
  assertEquals(cache.length, withText + row.text.length);
  cache.put("a", null);
  assertEquals(cache.length, empty);
});
