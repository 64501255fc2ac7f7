// The remedies that the manual's page on capacity gives for actors that are unloaded too early, in real heaps.

import { assertEquals, assertGreater } from "@std/assert";
import { longTest } from "../../../support/long.ts";
import { needs } from "../../../support/permissions.ts";
import { runProgram } from "../../../support/program.ts";

needs("run", "read", "write");

/** Returns how many of `count` documents are reloaded. Each takes 400 KB of the heap. */
async function reloadsOf(count: number, { heapMb = 256, semiSpaceMb = 32, idleTimeout = 3_600_000 }): Promise<number> {
  await using stack = new AsyncDisposableStack();
  const folder = stack.adopt(await Deno.makeTempDir(), (folder) => Deno.remove(folder, { recursive: true }));
  const { code, stdout, stderr } = await runProgram(
    `--v8-flags=--max-old-space-size=${heapMb},--max-semi-space-size=${semiSpaceMb}`,
    "--allow-read",
    "--allow-write",
    import.meta.resolve("./reloads.ts"),
    `${folder}/store.db`,
    `${count}`,
    `${idleTimeout}`,
  );
  assertEquals(code, 0, stderr);
  return parseInt(stdout);
}

longTest("--max-semi-space-size=32 keeps actors loaded that a small container's default would unload", async () => {
  assertGreater(await reloadsOf(340, { semiSpaceMb: 4 }), 0);
  assertEquals(await reloadsOf(340, { semiSpaceMb: 32 }), 0);
});

longTest("states that fill over 80 % of the heap stay loaded with a larger heap or no idle timeout", async () => {
  assertGreater(await reloadsOf(500, {}), 0);
  assertEquals(await reloadsOf(500, { heapMb: 384 }), 0);
  assertEquals(await reloadsOf(500, { idleTimeout: Infinity }), 0);
});
