import { assertEquals, assertStringIncludes } from "@std/assert";
import { needs } from "../support/permissions.ts";
import { runProgram } from "../support/program.ts";
import { commandOf } from "./pages.ts";

needs("read", "run");

Deno.test("shop/: each order ends shipped or refunded despite kills between charging and shipping", async () => {
  const { code, stdout, stderr } = await runProgram(...await commandOf("shop/demo.ts"));
  assertEquals([code, stderr], [0, ""]);
  assertEquals(stdout.match(/^kill -9/gm)?.length, 3);
  assertStringIncludes(stdout, "The books balance");
});
