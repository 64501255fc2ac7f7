/**
 * Ordinary actors in a page.
 * @module
 */

import { assertEquals, assertLessOrEqual } from "@std/assert";
import { ACTOR_PROGRAMS, GREETING, HELLO, read } from "../runtimes/pages.ts";
import { bundle } from "./bundle.ts";
import type { Check } from "./check.ts";

/** The most that the quick start may weigh, gzipped. If it outgrows this, make it smaller instead of raising this. */
const BUDGET_BYTES = 42 * 1_024;

export const QUICK_START_CHECKS: readonly Check[] = [
  {
    name: "quick start: ordinary actors run in a page, and the first is as small as the manual says",
    async run({ page }) {
      const tab = await page.context().newPage();
      const run = async (script: string) => {
        const printed = tab.waitForEvent("console", (message) => message.type() === "log");
        await tab.addScriptTag({ type: "module", content: script });
        return (await printed).text();
      };
      const hello = await bundle(HELLO);
      assertEquals(await run(hello), GREETING);
      assertEquals(await run(await bundle(ACTOR_PROGRAMS[1]!.code)), "Session ended: stopped");

      const gzipped = new Blob([hello]).stream().pipeThrough(new CompressionStream("gzip"));
      const { length } = await new Response(gzipped).bytes();
      const [, published] = /(\d+) KB\*\* with actors/.exec(await read("README.md"))!;
      console.log(`The quick start has ${length} bytes, gzipped.`);
      assertLessOrEqual(length, BUDGET_BYTES, "The quick start has outgrown its budget");
      assertLessOrEqual(Math.round(length / 1_024), Number(published));
    },
  },
];
