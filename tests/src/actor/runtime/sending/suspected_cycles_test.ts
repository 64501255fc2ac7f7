import { assertEquals, assertLess } from "@std/assert";
import { needs } from "../../../../support/permissions.ts";

needs("run");

Deno.test("without async contexts, cycles of tells make progress or fail, and a slow pipeline stays bounded", async () => {
  const args = ["run", "--quiet", "--allow-read", new URL("./suspected_cycles_program.ts", import.meta.url).href];
  const { stdout } = await new Deno.Command(Deno.execPath(), { args, stderr: "inherit" }).output();
  const { heldByPipeline, ...counts } = JSON.parse(new TextDecoder().decode(stdout));
  assertEquals(counts, { results: 5_000, indexed: 500, refused: 1, isLogged: true });
  assertLess(heldByPipeline, 1_000);
});
