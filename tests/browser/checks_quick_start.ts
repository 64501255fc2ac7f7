/**
 * Ordinary actors in a page.
 * @module
 */

import { assertEquals } from "@std/assert";
import { ACTOR_PROGRAMS, GREETING, HELLO } from "../runtimes/pages.ts";
import { bundle } from "./bundle.ts";
import type { Check } from "./check.ts";

export const QUICK_START_CHECKS: readonly Check[] = [
  {
    name: "quick start: ordinary actors run in a page",
    async run({ page }) {
      const tab = await page.context().newPage();
      const run = async (script: string) => {
        const printed = tab.waitForEvent("console", (message) => message.type() === "log");
        await tab.addScriptTag({ type: "module", content: script });
        return (await printed).text();
      };
      assertEquals(await run(await bundle(HELLO)), GREETING);
      assertEquals(await run(await bundle(ACTOR_PROGRAMS[1]!.code)), "Session ended: stopped");
    },
  },
];
