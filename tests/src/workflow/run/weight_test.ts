import { assertEquals } from "@std/assert";
import { encode } from "../../../../src/keyed/value/storable.ts";
import { weightOf } from "../../../../src/workflow/run/weight.ts";

const TEXT = "text";
const extraWeightOf = (json = "") => weightOf(json) - json.length;
const [COMMA, CONTAINER] = [8, 24];

const VALUES: [what: string, value: unknown, extra: number][] = [
  ["nothing for text", TEXT, 0],
  ["something for each array and comma", [TEXT, [1, 2], []], 3 * CONTAINER + 3 * COMMA],
  ["something for each object and comma", { a: TEXT, b: { c: 1, d: {} } }, 3 * CONTAINER + 2 * COMMA],
  ["nothing for punctuation in strings and keys", { "[{,": `${TEXT}, [{` }, CONTAINER],
  ["nothing for JSON inside a string", JSON.stringify([TEXT, { a: ['"', "[,"] }]), 0],
  ["something for what follows a string that ends with a backslash", [`${TEXT}\\`, []], 2 * CONTAINER + COMMA],
  ["nothing for what follows a backslash and a quote in a string", [`${TEXT}\\",[`], CONTAINER],
  ["something for what follows an empty string", ["", [], TEXT], 2 * CONTAINER + 2 * COMMA],
];
for (const [what, value, extra] of VALUES) {
  Deno.test(`weightOf() adds to the length ${what}`, { permissions: "none" }, () => {
    assertEquals(extraWeightOf(encode(value, "the value")), extra);
  });
}

Deno.test("weightOf() counts the members of a value with type tags", { permissions: "none" }, () => {
  const setOf = (size: number) => encode([TEXT, new Set(Array(size).keys())], "the value");
  assertEquals(extraWeightOf(setOf(11)) - extraWeightOf(setOf(1)), 10 * COMMA);
});

Deno.test("weightOf() ends at a string that is never closed", { permissions: "none" }, () => {
  assertEquals(extraWeightOf(`["${TEXT},[`), CONTAINER);
});
