import { assertEquals } from "@std/assert";
import { ERROR_CHARS_MAX, NAME_CHARS_MAX } from "../../../src/observer/limits.ts";
import { errorText, idText, nameText } from "../../../src/observer/shown_text.ts";
import { test } from "../../support/pure.ts";

test("errorText shows whatever was thrown", () => {
  const thrown = [new RangeError("too far"), "a string", undefined, null, 7n, Symbol("why"), { a: 1 }];
  const shown = ["RangeError: too far", "a string", "undefined", "null", "7", "Symbol(why)", "[object Object]"];
  assertEquals(thrown.map(errorText), shown);
});

test("errorText() returns a placeholder for a value that cannot be converted to a string", () => {
  const hostile = {
    toString(): string {
      throw new Error("no");
    },
  };
  const none = "(the thrown value cannot be shown)";
  assertEquals(
    [errorText(hostile), errorText(Object.create(null)), errorText({ toString: () => ({}) })],
    [none, none, none],
  );
});

test("errorText() truncates only text beyond its limit", () => {
  assertEquals(errorText("x".repeat(ERROR_CHARS_MAX)), "x".repeat(ERROR_CHARS_MAX));
  const cut = errorText("x".repeat(ERROR_CHARS_MAX + 1));
  assertEquals([cut.length, cut.endsWith("x…")], [ERROR_CHARS_MAX, true]);
});

test("nameText() keeps the start of a long name and accepts a non-string", () => {
  assertEquals([nameText("Store"), nameText({ a: 1 }), nameText(undefined)], ["Store", "object", "undefined"]);
  const cut = nameText(`A${"x".repeat(NAME_CHARS_MAX)}`);
  assertEquals([cut.length, cut.startsWith("Axx"), cut.endsWith("x…")], [NAME_CHARS_MAX, true, true]);
  assertEquals(nameText("x".repeat(NAME_CHARS_MAX)).length, NAME_CHARS_MAX);
});

test("idText() keeps the end of a long id, and distinct ids stay distinct", () => {
  const long = "x".repeat(NAME_CHARS_MAX);
  const ids = [`/${long}/one`, `/${long}/two`, `/a${long}/one`, `/b${long}/one`, `/${long}a${long}/one`];
  const texts = ids.map(idText);
  for (const text of texts) assertEquals([text.length, text.startsWith("…[")], [NAME_CHARS_MAX, true]);
  assertEquals([texts[0]!.endsWith("x/one"), new Set(texts).size], [true, ids.length]);
  assertEquals(texts, ids.map(idText));
  assertEquals(idText("/a/b"), "/a/b");
});
