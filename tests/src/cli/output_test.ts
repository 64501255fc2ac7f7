// Tables, values and text as a terminal gets them.

import { assertEquals } from "@std/assert";
import { Table } from "../../../src/cli/output/table.ts";
import { clip, durationText, label, printable, sizeText } from "../../../src/cli/output/text.ts";
import { valueLine, valueLines } from "../../../src/cli/output/values.ts";
import { excerptOf } from "../../../src/durable/repair/excerpt.ts";

Deno.test("printable() escapes every control character and keeps JSON equivalent", () => {
  const all = Array.from({ length: 0x2100 }, (_, code) => String.fromCharCode(code)).join("") + "\ud800 😀";
  // deno-lint-ignore no-control-regex
  assertEquals(printable(all).match(/[\0-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/), null);
  assertEquals(JSON.parse(printable(JSON.stringify(all))), all);
  assertEquals(["é 😀", "a\n", "a\\n", " a", ""].map(label), ["é 😀", '"a\\n"', '"a\\\\n"', '" a"', '""']);
});

Deno.test("clip() counts terminal columns, and never splits a character", () => {
  assertEquals([clip("茶茶茶", 6), clip("茶茶茶", 5), clip("茶茶茶", 4)], ["茶茶茶", "茶茶…", "茶…"]);
  assertEquals([12, 59_990, 61_000, 3_660_000, 9e7].map(durationText), ["12ms", "59.9s", "1m1s", "1h1m", "1d1h"]);
  assertEquals([999, 1_500, 2e9].map(sizeText), ["999 B", "1.5 kB", "2.0 GB"]);
});

Deno.test("a narrow table drops optional columns and truncates the last, but never a key", () => {
  const lines = (width: number | undefined) =>
    new Table<string[]>([
      { title: "KEY", cell: (row) => row[0] },
      { title: "TIME", cell: (row) => row[1], isOptional: true },
      { title: "ERROR", cell: (row) => row[2] },
    ], width).lines([["茶茶", "12:00", "x".repeat(30)], ["a\tb", "13:00", ""]]);
  assertEquals(lines(undefined), ["KEY   TIME   ERROR", `茶茶  12:00  ${"x".repeat(30)}`, "a\\tb  13:00"]);
  assertEquals(lines(35)[1], `茶茶  12:00  ${"x".repeat(21)}…`);
  assertEquals(lines(30), ["KEY   ERROR", `茶茶  ${"x".repeat(23)}…`, "a\\tb"]);
  assertEquals(lines(3)[1], `茶茶  ${"x".repeat(19)}…`);
});

Deno.test("the CLI prints a value with its types and omissions, on several lines if it is long", () => {
  const whole = (value: unknown) => excerptOf(value, [], 0, Infinity);
  assertEquals(
    valueLine(
      whole([new Set([1n]), new Map([[new Date(0), {}]]), undefined, Infinity, new Uint8Array([255]), { "a b": "1" }]),
    ),
    '[Set { 1n }, Map { Date("1970-01-01T00:00:00.000Z") => {} }, undefined, Infinity, Uint8Array("ff"), { "a b": "1" }]',
  );
  assertEquals(valueLines(whole({ a: [1, 2], b: "x".repeat(9) }), 20), ["{", "  a: [1, 2],", '  b: "xxxxxxxxx",', "}"]);
  assertEquals(valueLine(excerptOf("abcdef", [], 0, 2)), '"ab"… 4 more characters');
  assertEquals(valueLine(excerptOf([1, 2, 3, 4], [], 0, 3)), "[1, 2, … 2 more]");
});
