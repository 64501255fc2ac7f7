import { assertEquals, assertStringIncludes } from "@std/assert";
import { needs } from "../support/permissions.ts";
import { runProgram } from "../support/program.ts";

needs("run");

Deno.test("shop/: it is killed between charging and shipping, and each order ends shipped or refunded", async () => {
  const permissions = ["--allow-net", "--allow-run", "--allow-read", "--allow-write"];
  const { code, stdout, stderr } = await runProgram(...permissions, "examples/shop/demo.ts");
  assertEquals([code, stderr], [0, ""]);
  assertEquals(stdout.match(/^kill -9/gm)?.length, 3);
  assertStringIncludes(stdout, "The books balance");
});
