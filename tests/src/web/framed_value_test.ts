import { assertEquals } from "@std/assert";
import { FramedValue } from "../../../src/web/framed_value.ts";

Deno.test("FramedValue.slice() matches the same slice of the full frame text", { permissions: "none" }, () => {
  for (const [text, whole] of [['"😀"', '{"n":12,"reply":"😀"}'], ["$[1]", '${"n":12,"reply":[1]}']] as const) {
    const frame = new FramedValue(12, "reply", text);
    assertEquals(frame.length, whole.length);
    for (let start = 0; start < whole.length; start++) {
      assertEquals(frame.slice(start), whole.slice(start));
      for (let end = start; end <= whole.length + 1; end++) {
        assertEquals(frame.slice(start, end), whole.slice(start, end));
      }
    }
  }
});
