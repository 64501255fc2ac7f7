import { assertEquals, assertStringIncludes } from "@std/assert";
import { needs } from "../support/permissions.ts";
import { runProgram } from "../support/program.ts";
import { forbidPrompts } from "../support/prompts.ts";
import { commandOf } from "./pages.ts";

needs("read", "run", "write");

Deno.test("shop/: each order ends shipped or refunded despite kills between charging and shipping", async () => {
  const args = await commandOf("shop/demo.ts");
  using audit = forbidPrompts(args);
  const { code, stdout, stderr } = await runProgram({ env: audit.env }, ...args);
  assertEquals([code, stderr], [0, ""]);
  assertEquals(stdout.match(/^kill -9/gm)?.length, 3);
  assertStringIncludes(stdout, "The books balance");
});
