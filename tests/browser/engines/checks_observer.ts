/**
 * The observer's page, on the shop of the drill, and its forms.
 * @module
 */

import { ActorSystem } from "@cinema/cinema";
import { Entities, MemoryStore, workflow } from "@cinema/cinema/durable";
import { observer } from "@cinema/cinema/observer";
import { assertEquals, assertFalse } from "@std/assert";
import { TroubledShop } from "../../../examples/drill/troubled_shop.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { type EngineCheck, eventually } from "./check.ts";
import { ENTER } from "./driven_browser.ts";
import { RECORDER, serve } from "./site.ts";

const TOKEN = "a-token-for-the-tests";
const Exports = workflow("export", (tenant: string) => Promise.resolve(tenant));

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
      await browser.shows("dialog", /Finished: 40 retried/);
      await eventually(async () => assertFalse((await shop.problems()).some((text) => text.includes("tax rate"))));
      assertEquals(await browser.evaluate("printed"), []);
    },
  },
  {
    name: "observer: the forms limit a group, refuse letters, backfill a schedule and start a workflow",
    async run(browser) {
      await using entities = await Entities.open();
      entities.host(Exports, { queue: { groupLimit: 2, group: String } });
      await entities.limitQueue(Exports, { groupLimit: Infinity }, { group: "acme" });
      await entities.schedule(Exports, "daily").set({ cron: "0 7 * * *", input: "acme" });
      using page = observer(entities.system, { token: TOKEN, admin: true });
      using site = serve(page);
      const press = (label: string) => browser.click(`//button[. = "${label}"]`);

      await browser.goto(`${site.origin}/?token=${TOKEN}#/queues`);
      await press("Limits");
      await browser.type('dialog [name="groupLimit"]', `abc${ENTER}`);
      await browser.shows("dialog", /must be a whole number/);
      await browser.click('dialog [name="groupLimit lifted"]');
      await browser.type('dialog [name="groupLimit"]', `5${ENTER}`);
      await browser.shows("#view", /limit: 5/);

      await browser.click("#tab-schedules");
      await press("Backfill");
      await browser.type('dialog [name="from"]', "2026-01-01");
      await browser.type('dialog [name="to"]', `2026-01-03${ENTER}`);
      await browser.shows("dialog", /3 Jan 2026\D+07:00:00 UTC/);
      await browser.screenshot("backfill");
      await press("Backfill 3 times");
      await browser.shows("#toasts", /Backfilling 3 times/);

      await browser.click("#tab-workflows");
      await press("Start workflow");
      await browser.type('dialog [name="key"]', "by hand");
      await browser.type('dialog [name="input"]', '"globex"');
      await press("Start");
      await browser.shows("#toasts", /Started export\/by hand/);
      assertEquals(await entities.at(Exports, "by hand").result(), "globex");
    },
  },
];
