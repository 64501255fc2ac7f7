/**
 * What the overview and the dialogs show of a repair of many workflows, before it and after it.
 * @module
 */

import { assertEquals, assertMatch } from "@std/assert";
import { Rejection } from "@cinema/cinema";
import { Entities, MemoryStore, workflow } from "@cinema/cinema/durable";
import { engineOf, turn, Writer } from "../src/durable/engines.ts";
import type { Check } from "./check.ts";
import { checkLooks, confirm, enter, MARKUP, press, TOKEN } from "./operator_page.ts";

const Mails = workflow<string, void>("mail");

/** Hosts mails, and lets one fail for good with each error. Returns the provider, which is down. */
async function failMails(entities: Entities, errors: readonly string[]) {
  const provider = { isDown: true, sent: [] as string[] };
  entities.host(Mails, (error, { key, step }) =>
    step("send", () => {
      if (provider.isDown) throw new Error(error);
      provider.sent.push(key);
    }, { tries: 1 }), { strict: true });
  await Promise.all(errors.map((error, n) => entities.at(Mails, `${n}`).start(error)));
  await Promise.all(errors.map((_, n) => entities.at(Mails, `${n}`).result().catch(String)));
  return provider;
}

/** The checks. */
export const BULK_CHECKS: readonly Check[] = [
  {
    name: "bulk: a group shows its distinct errors, and the dialog reruns only the chosen one",
    observer: { token: TOKEN, admin: true },
    async run(world) {
      await using entities = await Entities.open(world.system, { store: new MemoryStore() });
      const provider = await failMails(entities, [
        ...Array(20).fill("The mail service has answered with 503"),
        ...Array(2).fill("The mail service has answered with 422"),
        ...Array.from("abcdefgh", (name) => `Cannot send to ${name}@example.com: HTTP 503`),
        ...Array(4).fill(`Refused for reason 17 ${MARKUP}`),
        ...Array(3).fill(`Refused for reason 18 ${MARKUP}`),
      ]);
      const page = await enter(world, "");
      const rows = page.locator("#attention li");
      await page.getByText("37 in trouble").waitFor();
      const names = await rows.locator(".who > p:first-child a").allTextContents();
      assertEquals(names, ["20 × mail", "8 × mail", "7 × mail", "2 × mail"]);
      assertMatch(await rows.nth(1).innerText(), /Cannot send to …: HTTP 503/);
      assertMatch(await rows.nth(2).innerText(), /4 ×.*reason 17.*3 ×.*reason 18/s);
      await checkLooks(page, "distinct_errors");
      await page.setViewportSize({ width: 375, height: 800 });
      await rows.nth(2).scrollIntoViewIfNeeded();
      await checkLooks(page, "distinct_errors_phone");

      await rows.nth(2).getByRole("link", { name: "Only these" }).first().click();
      await page.getByText("4 matches, newest first").waitFor();
      await checkLooks(page, "one_error");
      await page.goBack();

      provider.isDown = false;
      const dialog = page.getByRole("dialog");
      await press(rows.nth(2), "Rerun all");
      await dialog.getByRole("button", { name: "Rerun 7 workflows" }).waitFor();
      await checkLooks(page, "distinct_errors_dialog");
      await press(dialog.locator(".error-count", { hasText: "reason 17" }), "Only these");
      await press(dialog, "All errors");
      await press(dialog.locator(".error-count", { hasText: "reason 18" }), "Only these");
      await press(dialog, "Fork instead");
      await dialog.getByRole("button", { name: "Fork 3 workflows" }).waitFor();
      await confirm(page, "Back");
      await press(rows.nth(2), "Rerun all");
      await press(dialog.locator(".error-count", { hasText: "reason 18" }), "Only these");
      await press(dialog, "Rerun 3 workflows");
      await dialog.getByText("Status now: 3 done.").waitFor();
      assertEquals(provider.sent.sort(), ["34", "35", "36"]);
      await confirm(page, "Close");
    },
  },
  {
    name: "bulk: failures of more than an hour ago keep the overview from saying that all is clear",
    observer: { token: TOKEN, admin: true },
    async run(world) {
      const store = new MemoryStore({ forgets: false });
      const endedAt = Date.now() - 70 * 60_000;
      const text = JSON.stringify('Step "send" failed once: HTTP 503');
      const run = { status: "undone", version: "0", startedAt: endedAt, endedAt, text, added: 0, tags: "[]" } as const;
      await (await Writer.of(engineOf(store))).write(turn("mail/old", { run }));
      await using entities = await Entities.open(world.system, { store });
      const provider = await failMails(entities, ["HTTP 503", "HTTP 503"]);
      provider.isDown = false;
      const page = await enter(world, "");
      const notice = /Not included: 1 workflow of mail that failed for good more than an hour ago/;
      await press(page.locator("#attention"), "Rerun all");
      await page.getByRole("dialog").getByText(notice).waitFor();
      await press(page.getByRole("dialog"), "Rerun 2 workflows");
      await confirm(page, "Close");
      await page.getByRole("heading", { name: "No new trouble found" }).waitFor();
      await checkLooks(page, "earlier_failures");
      await page.locator("#attention").getByText(notice).getByRole("link").click();
      await page.locator("#view").getByRole("link", { name: "old", exact: true }).waitFor();
      await page.getByRole("button", { name: "Rerun all" }).waitFor();
    },
  },
  {
    name: "bulk: Escape stops a repair, and the dialog says how far it has got",
    observer: { token: TOKEN, admin: true },
    async run(world) {
      await using entities = await Entities.open(world.system, { store: new MemoryStore() });
      await failMails(entities, Array(50).fill("HTTP 503"));
      const page = await enter(world, "workflows?kind=mail&status=undone");
      const dialog = page.getByRole("dialog");
      await press(page, "Delete all");
      // The response stays open after its first lines, as that of a much longer repair would.
      await page.evaluate(`{
        const send = fetch;
        globalThis.fetch = async (url, init) => {
          const response = await send(url, init);
          if (url !== "repair.json") return response;
          const start = async (lines) => {
            init.signal.onabort = () => lines.error(init.signal.reason);
            const text = await response.text();
            lines.enqueue(new TextEncoder().encode(text.split("\\n")[2] + "\\n"));
          };
          return new Response(new ReadableStream({ start }));
        };
      }`);
      await press(dialog, "Delete 50 workflows");
      await dialog.getByText("32 of 50: 32 deleted").waitFor();
      await page.keyboard.press("Escape");
      await dialog.getByText("Stopped, 32 of 50.").waitFor();
      await checkLooks(page, "stopped");
      await page.keyboard.press("Escape");
      await dialog.waitFor({ state: "detached" });
    },
  },
  {
    name: "bulk: a cancel whose undo is refused says that the workflows are held, and their undo can be skipped",
    observer: { token: TOKEN, admin: true },
    async run(world) {
      await using entities = await Entities.open(world.system, { store: new MemoryStore() });
      const Parcels = workflow("parcel", async (_: void, { step, sleep }) => {
        await step("pack", () => {}, { undo: () => Promise.reject(new Rejection("Already shipped")) });
        await sleep(3_600_000);
      });
      entities.host(Parcels);
      for (const key of "12") await entities.at(Parcels, key).start();
      const page = await enter(world, "workflows?kind=parcel&status=running");
      const dialog = page.getByRole("dialog");
      await press(page, "Cancel all");
      await press(dialog, "Cancel 2 workflows");
      await dialog.getByRole("heading", { name: "Cancel: 2 workflows are held" }).waitFor();
      assertMatch(await dialog.innerText(), /Already shipped.*by hand and skip it/s);
      await checkLooks(page, "cancel_held");
      await confirm(page, "Close");

      await enter(world, "workflows?kind=parcel&status=held");
      await press(page, "Skip an undo of all");
      await dialog.getByLabel("Step", { exact: true }).fill("pack");
      await press(dialog, "Skip an undo of 2 workflows");
      await dialog.getByText("Status now: 2 undone.").waitFor();
    },
  },
];
