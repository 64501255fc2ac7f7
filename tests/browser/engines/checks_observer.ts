/**
 * The observer's page, on the shop of the drill.
 * @module
 */

import { ActorSystem } from "@cinema/cinema";
import { MemoryStore } from "@cinema/cinema/durable";
import { observer } from "@cinema/cinema/observer";
import { assertEquals, assertFalse } from "@std/assert";
import { TroubledShop } from "../../../examples/drill/troubled_shop.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { type EngineCheck, eventually } from "./check.ts";
import { ENTER } from "./driven_browser.ts";
import { RECORDER, serve } from "./site.ts";

const TOKEN = "a-token-for-the-tests";

export const OBSERVER_CHECKS: readonly EngineCheck[] = [
  {
    name: "observer: an operator signs in with the form, and retries the held orders",
    async run(browser) {
      using _log = recordLog(); // The shop fails on purpose.
      await using system = new ActorSystem({ onUnobservedFailure: () => {} });
      await using shop = await TroubledShop.open(system, new MemoryStore({ forgets: false }), 500);
      using page = observer(system, { name: "Shop", token: TOKEN, control: true, data: true });
      using site = serve(async (request, info) => {
        const response = await page(request, info);
        // The page's policy forbids an inline script, so the recorder becomes a part of the page's own.
        if (!request.url.endsWith("/observer.js")) return response;
        return new Response(RECORDER + await response.text(), response);
      });

      await browser.goto(site.origin);
      await browser.type("#token", `wrong${ENTER}`);
      await browser.shows("output", /not the token/);
      await browser.evaluate(`document.querySelector("#token").value = ""`);
      await browser.type("#token", `${TOKEN}${ENTER}`);
      await browser.shows("#connection-text", /Live/);

      await browser.click('//*[@id = "attention"]//li[contains(., "no tax rate")]//button[. = "Retry all"]');
      await browser.shows("dialog", /40 workflows match/);
      await browser.screenshot("observer");
      await browser.click('//dialog//button[. = "Retry 40 workflows"]');
      await browser.shows("dialog", /Finished: 40 changed/);
      await eventually(async () => assertFalse((await shop.problems()).some((text) => text.includes("tax rate"))));
      assertEquals(await browser.evaluate("printed"), []);
    },
  },
];
