import { assert, assertStringIncludes } from "@std/assert";
import { longTest } from "../support/long.ts";
import { needs } from "../support/permissions.ts";
import { runProgram } from "../support/program.ts";

needs("read", "run");

longTest("job_queue.ts: the drain waits for a job that outlasts the default stop timeout", async () => {
  let source = await Deno.readTextFile(new URL("../../examples/job_queue.ts", import.meta.url));
  const changes = [
    [/ATTEMPT_MS = \w+/, "ATTEMPT_MS = 60_000"],
    [/if .* await new Promise.*/, 'if (id === "c-20") await ctx.sleep(7_000);'],
  ] as const;
  for (const [from, to] of changes) {
    assert(from.test(source), `The example no longer has ${from}`);
    source = source.replace(from, to);
  }
  const { stdout, stderr } = await runProgram(`data:application/typescript,${encodeURIComponent(source)}`);
  assertStringIncludes(stdout + stderr, "drained: 57 done, 3 failed");
});
