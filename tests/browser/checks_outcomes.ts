/**
 * What the page says about a repair is true: before it, on its button, and afterwards.
 * @module
 */

import { assertEquals } from "@std/assert";
import { withMeta } from "@cinema/cinema";
import { DurableMethodActor, Entities, entity, MemoryStore, Rejection, workflow } from "@cinema/cinema/durable";
import { until } from "../support/patience.ts";
import type { Check } from "./check.ts";
import { checkLooks, checkLooksOnPhoneToo, confirm, enter, press, TOKEN } from "./operator_page.ts";

const Orders = workflow<void, void, { type: "go" }>("order");
const ADMIN = { token: TOKEN, admin: true };

class Card extends DurableMethodActor<{ points: number }> {
  add(): void {
    this.state.points++;
  }
}
const Cards = entity<Card>("card");

/** The checks. */
export const OUTCOME_CHECKS: readonly Check[] = [
  {
    name: "outcomes: a cancel speaks of the orders of its preview, and those that have shipped are offered none",
    observer: ADMIN,
    async run(world) {
      await using entities = await Entities.open(world.system, { store: new MemoryStore() });
      const packable = new Set<string>();
      entities.host(Orders, async (_, { key, receive, step, tag }) => {
        await step("charge", () => {}, { undo() {} });
        if (key.startsWith("late")) await receive("go");
        const pack = () => packable.has(key) ? undefined : Promise.reject(new Error("No boxes"));
        await step("pack", pack, { backoff: () => 300 });
        await step("ship", () => {}, { irreversible: true });
        tag({ stage: "shipped" });
        await receive("go");
        throw new Rejection("Returned");
      });
      const leavers = [..."012"];
      const newcomers = ["late-a", "late-b", "late-c"];
      const go = (keys: string[]) => Promise.all(keys.map((key) => entities.at(Orders, key).send({ type: "go" })));
      const packing = (count: number) => until(async () => await entities.count(Orders, { step: "pack" }) === count);
      for (const key of [..."0123456789", ...newcomers]) await entities.at(Orders, key).start();
      await packing(10);
      const page = await enter(world, "workflows?kind=order&status=running&status=undoing&isFailing=true&step=pack");
      const dialog = page.getByRole("dialog");
      await page.getByText("It misses those that run or hang there without an error.").waitFor();
      await checkLooksOnPhoneToo(page, "outcome_step_filter");
      await press(page, "Cancel all");
      await dialog.getByText("10 workflows match.").waitFor();
      for (const key of leavers) packable.add(key);
      await packing(7);
      await go(newcomers);
      await packing(10);
      await press(dialog, "Cancel 10 workflows");
      await dialog.getByText("Finished: 7 cancelled, 3 unchanged.").waitFor();
      await dialog.getByText("3 left alone (each has moved on since the preview): 0, 1, 2").waitFor();
      assertEquals((await dialog.innerText()).match(/late-|pause/g), null);
      await checkLooksOnPhoneToo(page, "outcome_result");

      await enter(world, "workflows?kind=order&status=running&tag=stage=shipped");
      await page.getByText("3 matches, newest first").waitFor();
      assertEquals(await page.locator(".badge", { hasText: "irreversible" }).count(), 3);
      assertEquals(await page.getByRole("button", { name: "Cancel all" }).count(), 0);

      await enter(world, "workflows?kind=order&status=running");
      await press(page, "Retry all");
      await dialog.getByRole("button", { name: "Retry 3 workflows" }).waitFor();
      await dialog.getByText("Retry with another version of the code").click();
      await dialog.getByLabel("Name of a hosted version").fill("2");
      await dialog.getByRole("button", { name: "Retry 6 workflows" }).waitFor();

      await go(leavers);
      await until(async () => await entities.count(Orders, { status: "undone" }) === 10);
      await enter(world, "workflows?kind=order&status=undone");
      await press(page, "Rerun all");
      await dialog.getByText(/^3 left out \(each could repeat an irreversible step/).waitFor();
      await checkLooksOnPhoneToo(page, "outcome_rerun");
      await press(dialog, "Rerun 7 workflows");
      await dialog.getByText("Finished: 7 rerun.").waitFor();
    },
  },
  {
    name: "outcomes: a message that leads to a hold says so, and so does a cancellation that waits for its end",
    observer: ADMIN,
    async run(world) {
      await using entities = await Entities.open(world.system, { store: new MemoryStore() });
      let firstStep = "charge";
      entities.host(Orders, async (_, { receive, step }) => {
        await step(firstStep, () => {}, { undo() {} });
        await receive("go");
        throw new TypeError("A bug");
      });
      await withMeta({ requestId: "r-17" }, () => entities.at(Orders, "1").start());
      const page = await enter(world, "workflow?kind=order&key=1");
      await page.getByText("requestId=r-17").waitFor();
      const dialog = page.getByRole("dialog");
      await page.getByRole("button", { name: 'Send "go"' }).first().click();
      await press(dialog, "Send");
      await dialog.getByText("Send: 1 workflow is held").waitFor();
      await checkLooks(page, "outcome_send");
      await confirm(page, "Close");

      firstStep = "bill";
      await entities.at(Orders, "1").retry();
      await page.getByText("Held: the workflow needs other code than is deployed.").waitFor();
      await press(page, "Cancel");
      await press(dialog, "Cancel workflow");
      await confirm(page, "Close");
      await page.getByText("A cancellation is pending.").waitFor();
      await checkLooksOnPhoneToo(page, "outcome_pending_cancel");
      await enter(world, "workflows?kind=order&status=held");
      await page.getByRole("row").getByText("cancellation pending").waitFor();
      await checkLooks(page, "outcome_pending_row");
      await enter(world, "");
      await page.getByText("will be undone after the hold: a cancellation is pending").waitFor();
    },
  },
  {
    name: "outcomes: a step whose effect is unknown, and one with identical calls, are settled by their remedies",
    observer: ADMIN,
    async run(world) {
      await using entities = await Entities.open(world.system, { store: new MemoryStore() });
      const refunded: string[] = [];
      entities.host(Cards, () => new Card({ points: 0 }));
      entities.host(Orders, async (_, { key, step }) => {
        await step("charge", () => {}, { undo: () => void refunded.push(key) });
        const ship = () => {
          if (key === "unstorable") return { track() {} };
          if (key !== "points") throw new Error("HTTP 504");
          return undefined;
        };
        await step("ship", ship, { irreversible: true, tries: 1 });
        if (key !== "points") return;
        await step("points", async ({ at, attempt }) => {
          for (const _ of [1, 2]) await at(Cards, "ada").send({ type: "add" });
          if (attempt === 1) throw new Error("HTTP 503");
        }, { backoff: () => 10 });
      });
      for (const key of ["shipped", "lost", "also-lost", "points"]) await entities.at(Orders, key).start();
      await until(async () => await entities.count(Orders, { status: "held" }) === 4);
      const page = await enter(world, "");
      const dialog = page.getByRole("dialog");
      await page.getByText(/^Check in the other system/).waitFor();
      await checkLooks(page, "outcome_holds");

      await enter(world, "workflow?kind=order&key=shipped");
      await page.getByText('Held: the step "ship" may or may not have taken effect.').waitFor();
      await checkLooksOnPhoneToo(page, "outcome_unknown_effect");
      await page.getByRole("button", { name: "Skip step" }).first().click();
      await confirm(page, "Skip step");
      await enter(world, "workflow?kind=order&key=lost");
      await press(page, "Fail step");
      await dialog.getByLabel("Reason").fill("The carrier has no such parcel");
      await checkLooks(page, "outcome_fail");
      await confirm(page, "Fail step");

      await enter(world, "workflow?kind=order&key=points");
      await page.getByText(/^Held: a retry of the step "points"/).waitFor();
      await checkLooks(page, "outcome_identical_calls");
      await press(page, "Retry");
      await dialog.getByText(/a retry loses changes/).waitFor();
      await confirm(page, "Retry");

      await entities.at(Orders, "unstorable").start();
      await until(async () => await entities.count(Orders, { status: "held" }) === 2);
      await enter(world, "workflows?kind=order&status=held&step=ship");
      await press(page, "Fail a step of all");
      await dialog.getByText(/^For 1 of them: Check in the other system/).waitFor();
      await dialog.getByText(/^1 left out \(it is held for another cause/).waitFor();
      await dialog.getByLabel("Reason").fill("The carrier has no such parcel");
      await checkLooks(page, "outcome_fail_all");
      await press(dialog, "Fail a step of 1 workflow");
      await until(() => refunded.length === 2);
      assertEquals(refunded, ["lost", "also-lost"]);
      assertEquals(await entities.count(Orders, { status: "done" }), 2);
    },
  },
  {
    name: "outcomes: a backfill counts its new times, and a schedule shows its next run in its own zone",
    observer: ADMIN,
    async run(world) {
      await using entities = await Entities.open(world.system, { store: new MemoryStore() });
      entities.host(Orders, () => Promise.resolve());
      await entities.schedule(Orders, "daily").set({ cron: "0 7 * * *", timeZone: "Pacific/Chatham" });
      const page = await enter(world, "schedules");
      const dialog = page.getByRole("dialog");
      await page.getByText(/07:00.* in Pacific\/Chatham/).waitFor();
      await checkLooksOnPhoneToo(page, "outcome_schedule");
      const showTimes = async (to: string) => {
        await dialog.getByLabel("From").fill("2026-01-01");
        await dialog.getByLabel(/^To/).fill(to);
        await press(dialog, "Show the times");
      };
      await press(page, "Backfill");
      await showTimes("2026-01-03");
      await confirm(page, "Backfill 3 times");
      await press(page, "Backfill");
      await showTimes("2026-01-03");
      await dialog.getByRole("button", { name: "Nothing to backfill", disabled: true }).waitFor();
      await checkLooks(page, "outcome_backfill");
      await showTimes("2026-01-04");
      await confirm(page, "Backfill 1 time");
      await page.getByText("Backfilling 1 time of daily").waitFor();
    },
  },
  {
    name: "outcomes: a backfill around finished runs shows its one running run, and its one waiting run",
    observer: ADMIN,
    async run(world) {
      await using entities = await Entities.open(world.system, { store: new MemoryStore() });
      entities.host(Orders, async (_, { key, receive }) => void (key.includes("01-01T") && await receive("go")));
      const daily = entities.schedule(Orders, "daily");
      await daily.set({ cron: "0 7 * * *" });
      await daily.backfill(new Date("2026-01-02"), new Date("2026-01-10"));
      await until(async () => await entities.count(Orders, { status: "done" }) === 8);
      const page = await enter(world, "schedules");
      const dialog = page.getByRole("dialog");
      await press(page, "Backfill");
      await dialog.getByLabel("From").fill("2026-01-01");
      await dialog.getByLabel(/^To/).fill("2026-01-10");
      await press(dialog, "Show the times");
      await confirm(page, "Backfill 2 times");
      await page.locator('td[data-title="Running"]').getByTitle("daily@2026-01-01T07:00:00.000Z").waitFor();
      assertEquals(await page.locator('td[data-title="Waiting"]').innerText(), "1");
      await checkLooksOnPhoneToo(page, "outcome_backlog");
      await press(page, "Delete");
      await dialog.getByText("This drops 1 waiting run:").waitFor();
    },
  },
];
