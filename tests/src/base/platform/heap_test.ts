// How the limit of the heap is read on each runtime. Each case needs a process, because the limit is read only once.

import { assertEquals } from "@std/assert";
import { needs } from "../../../support/permissions.ts";

needs("run");

const HEAP = new URL("../../../../src/base/platform/heap.ts", import.meta.url);

/** The old space in MB, if the runtime reports a limit of 1,000 MB, of which 100 are used and 800 are available. */
async function oldSpaceOn(
  runtime: "Deno" | "Node.js" | "Node.js thread" | "Bun",
  ...execArgv: string[]
): Promise<number> {
  const code = `
    import { heapLimits } from "${HEAP}";
    const [MB, { Deno }] = [2 ** 20, globalThis];
    const statistics = { heap_size_limit: 1000 * MB, used_heap_size: 100 * MB, total_available_size: 800 * MB };
    const modules = {
      getHeapStatistics: () => statistics,
      resourceLimits: ${runtime === "Node.js thread"} ? { maxYoungGenerationSizeMb: 16 } : {},
      totalmem: () => 1024 * MB,
    };
    const process = ${JSON.stringify({ isBun: runtime === "Bun", execArgv, env: {} })};
    Object.defineProperty(globalThis, "process", { value: { ...process, getBuiltinModule: () => modules } });
    if (${runtime !== "Deno"}) delete globalThis.Deno;
    const { oldSpace } = heapLimits();
    globalThis.Deno ??= Deno;
    console.log(String(oldSpace / MB));`;
  const { stdout } = await new Deno.Command(Deno.execPath(), { args: ["eval", code], stderr: "inherit" }).output();
  return Number(new TextDecoder().decode(stdout));
}

Deno.test("heapLimits() starts from the reported limit on Deno, and from the available size on Bun", async () => {
  assertEquals([await oldSpaceOn("Deno"), await oldSpaceOn("Bun")], [1_000 - 96, 900 - 48]);
});

Deno.test("heapLimits() follows --max-old-space-size on Node.js, unless a percentage overrides it", async () => {
  const size = "--max-old-space-size=990";
  assertEquals(await oldSpaceOn("Node.js", size), 990);
  assertEquals(await oldSpaceOn("Node.js", size, "--max-old-space-size-percentage=90"), 1_000 - 48);
});

Deno.test("heapLimits() subtracts the young generation that a thread of Node.js reports", async () => {
  assertEquals(await oldSpaceOn("Node.js thread"), 1_000 - 16);
});

Deno.test("heapLimits() finds the old space of Deno in a container of 512 MB, and in a worker", async () => {
  const print = `import { heapLimits } from "${HEAP}"; console.log(String(heapLimits().oldSpace / 2 ** 20));`;
  const inWorker = `import { Worker } from "node:worker_threads";
    new Worker(new URL(${JSON.stringify(`data:text/javascript,${encodeURIComponent(print)}`)}), {
      resourceLimits: { maxOldGenerationSizeMb: 128, maxYoungGenerationSizeMb: 12 },
    });`;
  const run = async (...args: string[]) => {
    const { stdout } = await new Deno.Command(Deno.execPath(), { args: ["eval", ...args], stderr: "inherit" }).output();
    return Number(new TextDecoder().decode(stdout));
  };
  assertEquals(
    {
      container: await run("--v8-flags=--max-old-space-size=256,--max-semi-space-size=4", print),
      worker: await run(inWorker),
    },
    { container: 256, worker: 128 },
  );
});
