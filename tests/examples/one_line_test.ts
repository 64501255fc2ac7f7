import { assertEquals } from "@std/assert";
import { oneLine } from "../../examples/support/one_line.ts";

Deno.test("oneLine() escapes control characters and truncates long text", () => {
  assertEquals(oneLine("grüß dich, 東京 😀"), "grüß dich, 東京 😀");
  assertEquals(oneLine("a\x1b[2J\x1b[Hb\r\nc\td"), "a\\u001b[2J\\u001b[Hb\\r\\nc\\td");
  assertEquals(oneLine("\x07\x9b31m\u202eabc\u2028"), "\\u0007\\u009b31m\\u202eabc\\u2028");
  const long = oneLine("x".repeat(100_000));
  assertEquals([long.length < 600, long.endsWith("… (100000 characters)")], [true, true]);
});
