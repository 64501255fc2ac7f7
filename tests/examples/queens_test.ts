import { assertEquals, assertMatch } from "@std/assert";
import { needs } from "../support/permissions.ts";
import { HANG_MS } from "../support/patience.ts";

needs("run");

Deno.test("examples/queens finds the 92 solutions of a chessboard with threads and without, and ends", async () => {
  const { code, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["run", "--allow-read", import.meta.resolve("../../examples/queens/main.ts"), "8"],
    signal: AbortSignal.timeout(HANG_MS),
  }).output();
  assertEquals([code, new TextDecoder().decode(stderr)], [0, ""]);
  assertMatch(new TextDecoder().decode(stdout), /^without threads: 92 .*\n\d+ threads: 92 .*\nspeed-up: [\d.]+\n$/);
});
