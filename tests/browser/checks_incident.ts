/**
 * What the overview shows in an incident, and what the dialogs say about workflows that a deployment has held.
 * @module
 */

import { assertEquals, assertMatch } from "@std/assert";
import { Rejection } from "@cinema/cinema";
import { Entities, MemoryStore, workflow } from "@cinema/cinema/durable";
import type { Route } from "playwright-core";
import type { Check } from "./check.ts";
import { checkLooks, confirm, enter, MARKUP, press, TOKEN } from "./operator_page.ts";

const Mails = workflow<string, void>("mail");
const Orders = workflow<undefined, void, { type: "paid" }>("order");

/** Hosts orders with these steps, and adds each step that is undone to `undone`. */
function hostOrders(entities: Entities, steps: readonly string[], undone: string[] = []): void {
  entities.host(Orders, async (_, { step, receive }) => {
    for (const name of steps) await step(name, () => {}, { undo: () => void undone.push(name) });
    await receive("paid");
  }, { strict: true });
}

/** Starts three orders, and deploys code that does not match their histories. */
async function deployBadly(open: () => Promise<Entities>): Promise<Entities> {
  const keys = ["1", "2", "3"];
  {
    await using before = await open();
    hostOrders(before, ["reserve", "charge"]);
    for (const key of keys) await before.at(Orders, key).start(undefined);
    for (const key of keys) while ((await before.at(Orders, key).status()).waits === undefined) await pause();
  }
  const entities = await open();
  hostOrders(entities, ["check", "reserve", "charge"]);
  for (const key of keys) await entities.at(Orders, key).retry();
  while (await entities.count(Orders, { status: "held" }) < keys.length) await pause();
  return entities;
}

function pause(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, 10));
}

/** The checks. */
export const INCIDENT_CHECKS: readonly Check[] = [
  {
    name: "incident: the largest problem leads the overview, and a group of failed jobs is rerun",
    observer: { token: TOKEN, admin: true },
    async run(world) {
      const store = new MemoryStore({ forgets: false });
      await using entities = await deployBadly(() => Entities.open(world.system, { store }));
      const sent: string[] = [];
      let isDown = true;
      entities.host(Mails, (way, { key, step }) =>
        step("send", () => {
          if (way === "rejected") throw new Rejection("No such address");
          if (isDown) throw new Error(way === "odd" ? MARKUP : `HTTP 503 for mail ${key}`);
          sent.push(key);
        }, { tries: 1 }), { strict: true });
      const ways = [...Array(12).fill("plain"), "odd", ...Array(20).fill("rejected")];
      for (const [n, way] of ways.entries()) await entities.at(Mails, `${n}`).start(way);
      for (const n of ways.keys()) await entities.at(Mails, `${n}`).result().catch(String);
      // The tests of the route cover the five minutes that a queue needs to become slow.
      await world.page.route("**/troubles.json", async (route) => {
        const slowQueues = [{ kind: "export", waiting: 7, oldestMs: 1_260_000 }];
        const json = await (await route.fetch()).json();
        await route.fulfill({ json: { ...json, slowQueues } });
      });
      const page = await enter(world, "");
      const rows = page.locator("#attention li");
      await page.getByText("23 in trouble: 13 failed, 7 waiting, 3 held").waitFor();
      const names = await rows.locator(".who > p:first-child a").allTextContents();
      assertEquals(names, ["12 × mail", "7 × export", "3 × order", "mail/12"]);
      assertMatch(await rows.nth(1).innerText(), /The oldest has waited 21 min/);
      assertMatch(await rows.nth(2).innerText(), /Deploy the code that the workflow started with/);
      await rows.getByText(MARKUP).waitFor();
      await checkLooks(page, "attention");
      isDown = false;
      await press(rows.first(), "Rerun all");
      await press(page.getByRole("dialog"), "Rerun 12 workflows");
      await page.getByText("Finished: 12 rerun.").waitFor();
      await confirm(page, "Close");
      await page.locator("#troubles-count", { hasText: /^11$/ }).waitFor();
      for (let n = 0; n < 12; n++) await entities.at(Mails, `${n}`).result();
      assertEquals(sent.length, 12);
      await page.unrouteAll({ behavior: "ignoreErrors" });
    },
  },
  {
    name: "incident: slow counts are drawn when they arrive, and the overview asks for no count of workflows",
    observer: { token: TOKEN, admin: true },
    async run(world) {
      await using entities = await Entities.open(world.system, { store: new MemoryStore() });
      entities.host(Mails, async () => {}, { strict: true, queue: { concurrency: 1 } });
      await entities.pauseQueue(Mails);
      for (const key of ["1", "2", "3"]) await entities.at(Mails, key).start("plain");
      const { page } = world;
      const delayed: Route[] = [];
      await page.route(/\/(count|queues)\.json/, (route) => void delayed.push(route));
      /** Answers the counts only after the page has drawn itself, and keeps it from reading anything else again. */
      const answerLate = async (drawn: string, refreshed: string) => {
        await page.locator(drawn).first().waitFor();
        await page.route(`**/${refreshed}.json*`, () => {});
        const routes = delayed.splice(0);
        await Promise.all(routes.map((route) => route.continue()));
        return routes.map((route) => new URL(route.request().url()).pathname);
      };
      await enter(world, "");
      assertEquals([...new Set(await answerLate("#jobs td", "troubles"))], ["/queues.json"]);
      await page.locator("#jobs").getByRole("row", { name: "mail 0 3 0 0", exact: true }).waitFor();
      await page.getByRole("link", { name: "Workflows", exact: true }).click();
      await answerLate("#view td", "workflows");
      await page.getByText("3 matches, newest first").waitFor();
      await page.unrouteAll({ behavior: "ignoreErrors" });
    },
  },
  {
    name: "incident: retry and cancel say that a workflow with other code stays held, and what helps",
    observer: { token: TOKEN, admin: true },
    async run(world) {
      const store = new MemoryStore({ forgets: false });
      const open = () => Entities.open(world.system, { store });
      const remedy = /Deploy the code that the workflow started with/;
      {
        await using entities = await deployBadly(open);
        const page = await enter(world, "workflows?kind=order&status=held");
        const dialog = page.getByRole("dialog");
        await press(page, "Retry all");
        await dialog.getByText(remedy).waitFor();
        await press(dialog, "Retry 3 workflows");
        await dialog.getByText("Finished: 3 held.").waitFor();
        assertMatch(await dialog.innerText(), remedy);
        assertEquals(await dialog.getByText("need not cancel again").count(), 0);
        await checkLooks(page, "retry_all_held");
        await confirm(page, "Close");

        await page.locator("#view").getByRole("link", { name: "1", exact: true }).click();
        await page.locator(".reason").getByText(remedy).waitFor();
        await checkLooks(page, "mismatch");
        await press(page, "Cancel");
        assertMatch(await dialog.innerText(), /stays held.*Will be undone only by the matching code: charge, reserve/s);
        await checkLooks(page, "cancel_before");
        await press(dialog, "Cancel workflow");
        await dialog.getByRole("heading", { name: "Cancel: 1 workflow is held" }).waitFor();
        assertMatch(await dialog.innerText(), remedy);
        assertMatch(await dialog.innerText(), /You need not cancel again/);
        await checkLooks(page, "cancel_after");
        assertEquals(
          [await page.locator(".toast").count(), (await entities.at(Orders, "1").status()).kind],
          [0, "held"],
        );
        await entities.at(Orders, "2").pause();
        await enter(world, "workflow?kind=order&key=2");
        await press(page, "Retry");
        await press(dialog, "Retry");
        await dialog.getByRole("heading", { name: "Retry: 1 workflow is held" }).waitFor();
        await page.goto("about:blank");
      }
      // The dialog has promised that the undos run after a rollback.
      await using entities = await open();
      const undone: string[] = [];
      hostOrders(entities, ["reserve", "charge"], undone);
      await entities.at(Orders, "1").result().catch(String);
      assertEquals(undone, ["charge", "reserve"]);

      await entities.at(Orders, "2").retry();
      const page = await enter(world, "workflow?kind=order&key=2");
      await press(page, "Cancel");
      await confirm(page, "Cancel workflow");
      await page.locator(".toast", { hasText: "No step or undo runs until you choose Resume." }).waitFor();
    },
  },
];
