// The manual's procedure for a history that outgrows the heap, with real processes.

import { assertEquals, assertMatch } from "@std/assert";
import { inFolder } from "../../../support/folder.ts";
import { longTest } from "../../../support/long.ts";
import { needs } from "../../../support/permissions.ts";
import { runProgram } from "../../../support/program.ts";

needs("read", "write", "run");

const PROGRAM = new URL("oversized_history.ts", import.meta.url).href;

longTest(
  "a service outlives an oversized history without its kind, and after deleting it in a larger heap",
  () =>
    inFolder(async (folder) => {
      const run = (task: string, heapMb: number) =>
        runProgram("--allow-all", `--v8-flags=--max-old-space-size=${heapMb}`, PROGRAM, `${folder}/shop.db`, task);
      await run("fill", 2_048);
      assertMatch(
        (await run("serve", 64)).stderr,
        /\/crawl\/site: Its history is being loaded[^]*Fatal .*out of memory/,
      );
      assertEquals((await run("serve without crawls", 64)).stdout, "shipped\n");
      assertEquals((await run("repair", 2_048)).stdout, "none\nshipped\n");
      assertEquals((await run("serve", 64)).stdout, "none\nshipped\n");
    }),
);
