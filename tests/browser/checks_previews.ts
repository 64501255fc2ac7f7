/**
 * What an operator sees before a repair, and that the page says how old it is.
 * @module
 */

import { assertEquals, assertMatch } from "@std/assert";
import { ActorSystem } from "@cinema/cinema";
import { Entities, MemoryStore, workflow } from "@cinema/cinema/durable";
import { until } from "../support/patience.ts";
import type { Check } from "./check.ts";
import { checkLooks, checkLooksOnPhoneToo, confirm, enter, press, TOKEN } from "./operator_page.ts";

const Orders = workflow<void, void>("order");

/** Starts orders, each of which fails at the step that the returned map has for its key. */
async function failOrders(entities: Entities, steps: readonly string[], irreversible = false) {
  const failsAt = new Map(steps.map((step, key) => [`${key}`, step]));
  entities.host(Orders, async (_, { key, step }) => {
    const request = (name: string) => () => failsAt.get(key) === name ? Promise.reject(new Error("fetch failed")) : {};
    const retried = { backoff: () => 300 };
    await step("charge", request("charge"), { ...retried, undo() {} });
    await step("ship", request("ship"), { irreversible });
    await step("notify", request("notify"), retried);
  });
  for (const key of failsAt.keys()) await entities.at(Orders, key).start();
  const reach = (key: string, step: string) =>
    until(async () => {
      failsAt.set(key, step);
      const status = await entities.at(Orders, key).status();
      return status.step === step && status.tries !== undefined;
    });
  for (const [key, step] of failsAt) await reach(key, step);
  return reach;
}

/** The checks. */
export const PREVIEW_CHECKS: readonly Check[] = [
  {
    name: "previews: troubles are listed by step, and a cancel spares the orders that ship during its dialog",
    observer: { token: TOKEN, control: true, data: true },
    async run(world) {
      await using entities = await Entities.open(world.system, { store: new MemoryStore() });
      const reach = await failOrders(entities, ["charge", "charge", "charge", "charge", "notify", "notify"]);
      const page = await enter(world, "");
      const dialog = page.getByRole("dialog");
      await page.getByText('2 × order step "notify" is failing').waitFor();
      await page.getByRole("link", { name: "4 × order", exact: true }).click();
      await page.getByText("4 matches, newest first").waitFor();

      await page.getByRole("link", { name: "0", exact: true }).click();
      await press(page, "Cancel");
      await dialog.getByText("May still be tried, and will then be undone: charge").waitFor();
      await reach("0", "notify");
      await press(dialog, "Cancel workflow");
      await dialog.getByText(/it has changed since the preview/).waitFor();
      world.expectStatus(409);
      await confirm(page, "Back");

      await enter(world, "workflows?kind=order&status=running&status=undoing&isFailing=true");
      await press(page, "Cancel all");
      await press(dialog.locator(".error-count", { hasText: '"charge"' }), "Only these");
      await dialog.getByRole("button", { name: "Cancel 3 workflows" }).waitFor();
      await press(dialog, "All steps");
      await dialog.getByRole("button", { name: "Cancel 6 workflows" }).waitFor();
      await checkLooksOnPhoneToo(page, "preview_steps");
      await reach("1", "notify");
      await press(dialog, "Cancel 6 workflows");
      await dialog.getByText("Finished: 5 cancelled, 1 unchanged.").waitFor();
      await dialog.getByText("1 left alone (it has changed since the preview): 1").waitFor();
      await checkLooks(page, "preview_result");
    },
  },
  {
    name: "previews: an order that is past an irreversible step is shown as such, and is offered no cancel",
    observer: { token: TOKEN, control: true, data: true },
    async run(world) {
      await using entities = await Entities.open(world.system, { store: new MemoryStore() });
      await failOrders(entities, ["charge", "notify", "notify"], true);
      const page = await enter(world, "");
      await page.getByText("cannot be cancelled: an irreversible step has begun").waitFor();
      await checkLooks(page, "irreversible_overview");
      await page.getByRole("link", { name: "2 × order", exact: true }).click();
      await page.getByRole("button", { name: "Terminate all" }).waitFor();
      assertEquals(await page.getByRole("button", { name: "Cancel all" }).count(), 0);
      await checkLooksOnPhoneToo(page, "irreversible_list");
      await page.getByRole("link", { name: "1", exact: true }).click();
      await page.getByText('Past the irreversible step "ship".').waitFor();
      assertEquals(await page.getByRole("button", { name: "Cancel", exact: true }).count(), 0);
      await checkLooks(page, "irreversible_workflow");

      await enter(world, "workflows?kind=order&status=running&status=undoing&isFailing=true");
      await press(page, "Cancel all");
      await page.getByText("2 left out (an irreversible step has begun)").waitFor();
      await press(page.getByRole("dialog"), "Cancel 1 workflow");
      await page.getByText("Finished: 1 cancelled.").waitFor();
    },
  },
  {
    name: "previews: after a bad deployment, no skip is offered, no step is blamed, and earlier failures are counted",
    observer: { token: TOKEN, control: true, data: true },
    async run(world) {
      const store = new MemoryStore();
      const Mails = workflow(
        "mail",
        (error: string, { step }) => step("send", () => Promise.reject(new Error(`Reason ${error}`)), { tries: 1 }),
      );
      {
        await using system = new ActorSystem({ onUnobservedFailure() {} });
        await using before = await Entities.open(system, { store });
        await failOrders(before, ["notify"]);
        before.host(Mails);
        for (const [key, error] of [..."aabbccddef"].entries()) await before.at(Mails, `${key}`).start(error);
        await until(async () => await before.count(Mails, { status: "undone" }) === 10);
      }
      await using entities = await Entities.open(world.system, { store });
      entities.host(Orders, (_, { step }) => step("check", () => {}));
      entities.host(Mails);
      const page = await enter(world, "");
      await page.locator('#jobs td[data-title="Failed"]').getByText("10").waitFor();
      await page.getByText("order/0 held", { exact: true }).waitFor();
      await page.getByText("2 × mail with other errors").waitFor();
      await page.getByRole("link", { name: "Open all failed" }).click();
      await page.getByText("10 matches, newest first").waitFor();
      for (const view of ["workflows?kind=order&status=held", "workflow?kind=order&key=0"]) {
        await enter(world, view);
        await page.getByRole("button", { name: /^Terminate( all)?$/ }).waitFor();
        assertEquals(await page.locator("#view button", { hasText: "Skip" }).count(), 0, view);
      }
    },
  },
  {
    name: "previews: one slow answer delays no later read, and meanwhile the page shows its age",
    observer: { token: TOKEN, admin: true },
    async run(world) {
      await using entities = await Entities.open(world.system, { store: new MemoryStore() });
      entities.host(Orders, (_, { sleep }) => sleep(3_600_000), { queue: { limit: 5 } });
      const page = await enter(world, "queues");
      await page.getByText("0 of 5").waitFor();
      const slow = Promise.withResolvers<void>();
      await page.route("**/queues.json*", (route) => slow.promise.then(() => route.continue()), { times: 1 });
      await page.locator("#connection").getByText(/^Updated \d+ s ago$/).waitFor();
      await checkLooksOnPhoneToo(page, "old_data");
      const answered = page.waitForResponse("**/queues.json*");
      slow.resolve();
      await answered;
      await entities.at(Orders, "1").start();
      await page.getByText("1 of 5").waitFor();
      await world.pill("Live");
    },
  },
  {
    name: "previews: every group's own limits can be listed, and refusals and empty filters speak the page's language",
    observer: { token: TOKEN, admin: true },
    async run(world) {
      await using entities = await Entities.open(world.system, { store: new MemoryStore() });
      entities.host(Orders, () => Promise.resolve(), { queue: { group: () => "all" } });
      for (let n = 10; n < 62; n++) await entities.limitQueue(Orders, { groupLimit: n }, { group: `vip-${n}` });
      await entities.schedule(Orders, "evening").set({ cron: "0 18 * * *", timeZone: "America/Los_Angeles" });
      const page = await enter(world, "queues");
      await page.getByText("Not listed: 32 more groups with own limits.").waitFor();
      await page.getByRole("link", { name: "List all own limits and pauses" }).click();
      await page.getByRole("link", { name: "Next page" }).click();
      await page.getByText("limit: 61").waitFor();
      await checkLooksOnPhoneToo(page, "overrides");

      await enter(world, "schedules?kind=order&prefix=x");
      await page.getByText("No schedule matches.").waitFor();
      await page.getByLabel("Name begins with").fill("eve");
      await press(page, "Filter");
      await press(page, "Backfill");
      assertMatch(page.url(), /schedules\?prefix=eve$/);
      const dialog = page.getByRole("dialog");
      await dialog.getByLabel("From").fill("yesterday");
      await press(dialog, "Show the times");
      await dialog.getByText(/^"From" must be an age such as 30m, 2h or 7d, or an ISO date/).waitFor();
      world.expectStatus(400);
      await dialog.getByLabel("From").fill("2026-01-01");
      await dialog.getByLabel(/^To/).fill("2026-01-02");
      await press(dialog, "Show the times");
      await dialog.getByText("The range has 2 scheduled times, of which 2 are new:").waitFor();
      assertMatch(await dialog.locator(".runs").innerText(), /^1 Jan 2026, 18:00.*\n2 Jan 2026, 18:00/);
    },
  },
];
