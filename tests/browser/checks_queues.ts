/**
 * Limiting a queue and its groups, waking a workflow, and schedules with intervals and dates.
 * @module
 */

import { assertEquals, assertMatch } from "@std/assert";
import { Entities, MemoryStore, workflow } from "@cinema/cinema/durable";
import type { Check } from "./check.ts";
import { checkLooks, confirm, enter, MARKUP, press, TOKEN } from "./operator_page.ts";

const Exports = workflow("export", (tenant: string) => Promise.resolve(tenant));
const Reminders = workflow<string, string, { type: "approve" }>("reminder");
const ADMIN = { token: TOKEN, admin: true };
const DAY_MS = 86_400_000;

/** The checks. */
export const QUEUE_CHECKS: readonly Check[] = [
  {
    name: "steering: an admin changes, lifts and resets the limits of a queue",
    observer: ADMIN,
    async run(world) {
      await using entities = await Entities.open(world.system, { store: new MemoryStore() });
      entities.host(Exports, { queue: { concurrency: 10, limit: 1 } });
      const overrides = async () => (await entities.queue(Exports)).overrides;
      const page = await enter(world, "queues");
      const dialog = page.getByRole("dialog");
      const row = (name: string) => page.locator(`tr[data-key="${name}"]`);
      await press(row("concurrency"), "Change");
      await dialog.getByRole("textbox").fill("");
      await press(dialog, "Change");
      await dialog.getByText("Enter a number.").waitFor();
      await dialog.getByRole("textbox").fill("2");
      await confirm(page, "Change");
      await row("concurrency").getByText("hosted: 10").waitFor();
      await press(row("rate"), "Change");
      await dialog.getByLabel("workflows").fill("100");
      await dialog.getByLabel("seconds").fill("90");
      await confirm(page, "Change");
      await row("rate").getByText("100 in 90 s").waitFor();
      await press(row("limit"), "Change");
      await dialog.getByText("your code may rely on that").waitFor();
      await dialog.getByLabel("Unlimited").check();
      await checkLooks(page, "change_limit");
      await confirm(page, "Change");
      await row("limit").getByText("hosted: 1").waitFor();
      assertEquals(await overrides(), { concurrency: 2, limit: Infinity, rate: { count: 100, per: 90_000 } });
      await checkLooks(page, "limits");
      for (const name of ["concurrency", "limit", "rate"]) {
        await press(row(name), "Reset");
        await confirm(page, "Reset");
      }
      assertEquals(await overrides(), undefined);
    },
  },
  {
    name: "steering: an admin finds, pauses, limits and resumes one group, whose name stays text",
    observer: ADMIN,
    context: { viewport: { width: 1280, height: 900 } },
    async run(world) {
      await using entities = await Entities.open(world.system, { store: new MemoryStore() });
      entities.host(Exports, { queue: { concurrency: 2, group: String } });
      await entities.pauseQueue(Exports);
      for (const [n, tenant] of ["acme", "globex", "globex"].entries()) {
        await entities.at(Exports, `${n}`).start(tenant);
      }
      const group = async () => (await entities.queue(Exports, { group: MARKUP })).groups[0]!;
      const page = await enter(world, "queues");
      const dialog = page.getByRole("dialog");
      await page.getByLabel("Find a group").fill(MARKUP);
      await page.keyboard.press("Enter");
      const row = page.getByRole("row").filter({ hasText: MARKUP });
      await press(row, "Pause");
      await dialog.getByLabel("minutes").fill("30");
      await confirm(page, "Pause");
      await row.getByText(/ends in (29|30) min/).waitFor();
      await press(row, "Limits");
      await dialog.getByLabel("Limit per group").fill("3");
      // Someone else sets the other limit while the dialog is open.
      const groupRate = { count: 5, per: 60_000 };
      await entities.limitQueue(Exports, { groupRate }, { group: MARKUP });
      await checkLooks(page, "group_limits");
      await confirm(page, "Save limits");
      await row.getByText("limit: 3, rate: 5 in 1 min").waitFor();
      await page.getByRole("link", { name: "Show all groups" }).click();
      await page.getByText("globex").waitFor();
      await checkLooks(page, "groups");
      await press(row, "Limits");
      await dialog.getByLabel("Limit per group").fill("");
      await confirm(page, "Save limits");
      assertEquals((await group()).overrides, { groupRate });

      await entities.at(Exports, "paused").start(MARKUP);
      await press(page, "Resume queue");
      await dialog.getByText("The groups that are paused stay paused.").waitFor();
      await confirm(page, "Resume");
      await entities.at(Exports, "2").result();
      assertEquals((await group()).waiting, 1);
      await press(row, "Resume");
      await confirm(page, "Resume");
      assertEquals(await entities.at(Exports, "paused").result(), MARKUP);
    },
  },
  {
    name: "steering: without admin a queue has no controls, and with hide it has no groups",
    observer: { token: TOKEN, control: true, data: true, hide: ["tenant"] },
    async run(world) {
      await using entities = await Entities.open(world.system, { store: new MemoryStore() });
      entities.host(Exports, { queue: { concurrency: 10, group: String } });
      await entities.limitQueue(Exports, { concurrency: 2 });
      await entities.pauseQueue(Exports, { group: "acme" });
      const view = (await enter(world, "queues")).locator("#view");
      await view.getByText("hosted: 10").waitFor();
      assertMatch(await view.innerText(), /Paused groups\s+1.*Groups are not shown/s);
      assertEquals([await view.locator("button, input").count(), await view.getByText("acme").count()], [0, 0]);
    },
  },
  {
    name: "steering: an operator runs a delayed workflow now, and ends its sleeps",
    observer: { token: TOKEN, control: true },
    async run(world) {
      await using entities = await Entities.open(world.system, { store: new MemoryStore() });
      entities.host(Reminders, async (_, { sleep, race, receive }) => {
        await sleep(DAY_MS);
        return await race([() => receive("approve").then(() => "approved"), () => sleep(DAY_MS).then(() => "expired")]);
      }, { strict: true, delay: () => DAY_MS });
      await entities.at(Reminders, "1").start("input");
      const page = await enter(world, "workflow?kind=reminder&key=1");
      await press(page, "Run now");
      await confirm(page, "Run now");
      for (const isTimeout of [false, true]) {
        const sleep = page.locator(".entry", { hasText: isTimeout ? /race.*sleep/ : "sleep" });
        await sleep.locator("summary").click();
        await press(sleep, "End this sleep");
        assertEquals((await page.getByRole("dialog").innerText()).includes("may be their timeout"), isTimeout);
        if (isTimeout) await checkLooks(page, "end_sleep");
        await confirm(page, "End sleep");
      }
      assertEquals(await entities.at(Reminders, "1").result(), "expired");
    },
  },
  {
    name: "steering: schedules show their interval, dates and end, and a backfill stays between the dates",
    observer: ADMIN,
    context: { timezoneId: "UTC" },
    async run(world) {
      await using entities = await Entities.open(world.system, { store: new MemoryStore() });
      entities.host(Exports);
      const [from, until] = [new Date("2024-03-01T00:00Z"), new Date("2024-03-03T12:00Z")];
      await entities.schedule(Exports, "sync").set({ every: 5_400_000, input: "acme" });
      await entities.schedule(Exports, "trial").set({ cron: "0 6 * * *", from, until, input: "acme" });
      await entities.schedule(Exports, "upcoming").set({ every: DAY_MS, from: Date.now() + DAY_MS, input: "acme" });
      // Only a node of an earlier release lets a run become overdue.
      await world.page.route("**/schedules.json", async (route) => {
        const json = await (await route.fetch()).json();
        json.schedules.push({ ...json.schedules[0], name: "stalled", next: Date.now() - 600_000 });
        await route.fulfill({ json });
      });
      const page = await enter(world, "schedules");
      const row = (name: string) => page.locator(`tr[data-key="export/${name}"]`);
      assertMatch(await row("sync").innerText(), /active\s+every 90 min\s+in /);
      assertMatch(await row("trial").innerText(), /ended\s+0 6 \* \* \* UTC\s+from 1 Mar 2024.*until 3 Mar 2024/s);
      assertMatch(await row("stalled").innerText(), /ago\s+overdue/);
      assertEquals(await row("trial").getByRole("button").allTextContents(), ["Trigger", "Backfill", "Delete"]);
      assertEquals(await row("upcoming").getByRole("button").allTextContents(), ["Pause", "Trigger", "Delete"]);
      await checkLooks(page, "schedules");
      await press(row("trial"), "Backfill");
      await page.getByRole("dialog").getByText("only from 2024-03-01").waitFor();
      const fields = ["From", "To (the schedule's end if empty)"].map((label) => page.getByLabel(label));
      const offered = await Promise.all(fields.map((field) => field.getAttribute("placeholder")));
      assertEquals(offered, ["2024-03-01 00:00:00", "2024-03-03 12:00:00"]);
      await checkLooks(page, "backfill");
      await page.getByRole("dialog").getByLabel("From").fill("2024-01-01");
      await press(page.getByRole("dialog"), "Show the times");
      await confirm(page, "Backfill 3 times");
      await page.getByText("Backfilling 3 times of").waitFor();
      await page.unrouteAll({ behavior: "ignoreErrors" });
    },
  },
];
