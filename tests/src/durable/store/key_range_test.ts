import { assertEquals } from "@std/assert";
import { compareText, keysIn } from "../../../../src/durable/store/key_range.ts";

const SORTED = ["a", "b", "\uffff", "😀"].flatMap((letter) => Array.from({ length: 50 }, (_, n) => `${letter}${n}`))
  .sort(compareText);
const ORDERS = {
  ascending: SORTED,
  descending: SORTED.toReversed(),
  mixed: SORTED.map((_, n) => SORTED[n * 77 % SORTED.length]!),
};

for (const [order, keys] of Object.entries(ORDERS)) {
  Deno.test(`keysIn() returns the first keys of a range from keys in ${order} order`, { permissions: "none" }, () => {
    for (const limit of [1, 2, 7, 100, 1_000]) {
      assertEquals(keysIn(keys, { prefix: "", after: undefined, limit }), SORTED.slice(0, limit));
      assertEquals(keysIn(keys, { prefix: "", after: SORTED[139], limit }), SORTED.slice(140, 140 + limit));
      assertEquals(keysIn(keys, { prefix: "b", after: undefined, limit }), SORTED.slice(50, 100).slice(0, limit));
    }
  });
}
