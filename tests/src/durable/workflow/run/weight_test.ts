import { assertEquals } from "@std/assert";
import { LARGE_LENGTH } from "../../../../../src/durable/common/limits.ts";
import { encode } from "../../../../../src/durable/value/storable.ts";
import { extraWeightOf } from "../../../../../src/durable/workflow/run/weight.ts";

const PADDING = "x".repeat(LARGE_LENGTH);
const [COMMA, CONTAINER] = [8, 24];

const VALUES: [what: string, value: unknown, extra: number][] = [
  ["nothing for text", PADDING, 0],
  ["nothing for an absent value", undefined, 0],
  ["nothing for a small value", [[1, 2], { a: 3 }], 0],
  ["each array and comma", [PADDING, [1, 2], []], 3 * CONTAINER + 3 * COMMA],
  ["each object and comma", { a: PADDING, b: { c: 1, d: {} } }, 3 * CONTAINER + 2 * COMMA],
  ["nothing for punctuation in strings and keys", { "[{,": `${PADDING}, [{` }, CONTAINER],
  ["nothing for JSON inside a string", JSON.stringify([PADDING, { a: ['"', "[,"] }]), 0],
  ["what follows a string that ends with a backslash", [`${PADDING}\\`, []], 2 * CONTAINER + COMMA],
  ["nothing for what follows a backslash and a quote in a string", [`${PADDING}\\",[`], CONTAINER],
  ["what follows an empty string", ["", [], PADDING], 2 * CONTAINER + 2 * COMMA],
];
for (const [what, value, extra] of VALUES) {
  Deno.test(`extraWeightOf() counts ${what}`, { permissions: "none" }, () => {
    assertEquals(extraWeightOf(encode(value, "the value")), extra);
  });
}

Deno.test("extraWeightOf() counts the members of a value with type tags", { permissions: "none" }, () => {
  const setOf = (size: number) => encode([PADDING, new Set(Array(size).keys())], "the value");
  assertEquals(extraWeightOf(setOf(11)) - extraWeightOf(setOf(1)), 10 * COMMA);
});

Deno.test("extraWeightOf() ends at a string that is never closed", { permissions: "none" }, () => {
  assertEquals(extraWeightOf(`["${PADDING},[`), CONTAINER);
});
