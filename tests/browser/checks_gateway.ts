/**
 * The web demo, and with it the gateway and its client.
 * @module
 */

import { assertEquals, assertMatch } from "@std/assert";
import { whyNoServer } from "../../.tools/postgres/binaries.ts";
import type { Check } from "./check.ts";
import { Demo } from "./gateway/demo.ts";
import { followThroughLateToken } from "./gateway/late_token.ts";
import { leaveAndReturn } from "./gateway/leavers.ts";
import { moderateThroughFaults } from "./gateway/moderators.ts";
import { typeThroughFaults } from "./gateway/typists.ts";

export const GATEWAY_CHECKS: readonly Check[] = [
  {
    name: "gateway: the demo chats, shows who is there, and streams an answer through a reload and a kill",
    async run({ page }) {
      await using demo = new Demo();
      const first = await demo.launch();
      const [ada, bob] = [await page.context().newPage(), await page.context().newPage()];
      await ada.goto(`${demo.url}?name=Ada`);
      await bob.goto(`${demo.url}?name=Bob`);
      await bob.locator("#say input").fill("<i>Hello</i>");
      await ada.locator("#present", { hasText: "Bob (typing)" }).waitFor();
      await bob.locator("#say button").click();
      await ada.locator("#lines", { hasText: "Bob <i>Hello</i>" }).waitFor();
      await bob.close();
      await ada.locator("#present", { hasText: /^Here: Ada$/ }).waitFor();

      await ada.locator("#ask input").fill("Why?");
      await ada.locator("#ask button").click();
      await ada.locator("#answer", { hasText: "These words" }).waitFor();
      await ada.reload();
      await ada.locator("#answer", { hasText: /^You asked.*you see it/ }).waitFor();
      first.signal("SIGKILL");
      await first.ended();
      await ada.locator("#say input").fill("Anybody?");
      await ada.locator("#say button").click();
      const next = await demo.launch();
      await ada.locator('#answer[aria-busy="false"]').waitFor({ timeout: 30_000 });
      const text = (await ada.locator("#answer").textContent())!;
      assertMatch(text, /^You asked: "Why\?" .* That is all\. $/);
      assertEquals(text.match(/You asked|These words/g)!.length, 2);
      assertEquals(await ada.locator("#lines li").allTextContents(), ["Bob <i>Hello</i>", "Ada Anybody?"]);
      assertEquals(await ada.locator("#problem").textContent(), "");

      // A message that is too long stays in its input, and the next message clears the error.
      const tooLong = "x".repeat(2_100);
      await ada.locator("#say input").fill(tooLong);
      await ada.locator("#say button").click();
      await ada.locator("#problem", { hasText: "That is too long. Shorten it to 2,000 characters." }).waitFor();
      assertEquals(await ada.locator("#say input").inputValue(), tooLong);
      await ada.locator("#say input").fill("Shorter");
      await ada.locator("#say button").click();
      await ada.locator("#lines", { hasText: "Shorter" }).waitFor();
      assertEquals(await ada.locator("#problem").textContent(), "");
      next.signal("SIGINT");
      assertEquals((await next.ended()).code, 0);
    },
  },
  {
    name: "gateway: eight typing tabs show the stored text after a kill and a shutdown on PostgreSQL",
    async run({ page }) {
      const why = whyNoServer();
      console.log(why === undefined ? await typeThroughFaults(page.context().browser()!, true) : `skipped: ${why}`);
    },
  },
  {
    name: "gateway: a moderator keeps the role across a kill and a deployment, and loses it on closing the tab",
    async run({ page }) {
      const why = whyNoServer();
      console.log(why === undefined ? await moderateThroughFaults(page.context().browser()!) : `skipped: ${why}`);
    },
  },
  ...(["socket", "http"] as const).map((transport) => ({
    name: `gateway: a page on ${transport} leaves its room by a link, and reconnects after the Back button`,
    run: async () => console.log(await leaveAndReturn(transport)),
  })),
  ...(["socket", "http"] as const).map((transport): Check => ({
    name: `gateway: a page on ${transport} keeps its stream through a late token`,
    run: ({ page }) => followThroughLateToken(page, transport),
  })),
];
