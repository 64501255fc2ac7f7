import { assertEquals } from "@std/assert";
import { needs } from "../support/permissions.ts";
import { runProgram } from "../support/program.ts";

needs("run", "read");

Deno.test("a node with a heap of 64 MB refuses or decodes the packets that expand most", async () => {
  const program = import.meta.resolve("./small_heap_program.ts");
  const { code, stdout, stderr } = await runProgram("--no-check", "--v8-flags=--max-old-space-size=64", program);
  assertEquals(code, 0, stderr);
  assertEquals(stdout.trim().split("\n"), [
    "Cannot decode an envelope: a cluster message of N bytes is too large: the limit is 4194304",
    "Cannot decode an envelope: it has more than 66560 nested messages",
    "Cannot decode an envelope: it has more than 1024 empty values",
    "decoded",
    "decoded",
  ]);
});
