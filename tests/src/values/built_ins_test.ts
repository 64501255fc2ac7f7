import { assertEquals, assertThrows } from "@std/assert";
import { base64Of } from "../../../src/values/built_ins.ts";
import { test } from "../../support/pure.ts";

test("base64Of() encodes a view and throws for detached bytes, also without toBase64() as on Node.js 24", () => {
  const bytes = Object.assign(Uint8Array.of(0, 104, 105, 0).subarray(1, 3), { toBase64: undefined });
  assertEquals(base64Of(bytes), btoa("hi"));
  const { buffer } = new Uint8Array(4);
  const detached = Object.assign(new Uint8Array(buffer), { toBase64: undefined });
  buffer.transfer();
  assertThrows(() => base64Of(detached), TypeError);
});
