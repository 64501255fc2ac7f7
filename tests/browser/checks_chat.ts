/**
 * The page of the web demo: in outages, on a phone, and with unusual names.
 * @module
 */

import { assert, assertEquals, assertGreater, assertMatch } from "@std/assert";
import type { Page } from "playwright-core";
import { ROOM_NAMES, TEXT_LENGTH_MAX } from "../../examples/web/page/limits.ts";
import { PAUSE_MAX_MS } from "../../src/web/browser/limits.ts";
import type { Check } from "./check.ts";
import { Demo } from "./gateway/demo.ts";
import { Relay } from "./relay.ts";

/** Longer than the default timeout of a call. */
const OUTAGE_MS = 33_000;
const PHONE = { viewport: { width: 375, height: 667 }, isMobile: true, hasTouch: true };

/** Leads a page's requests to the gateway through a relay. The page's files still load while that relay is cut. */
async function relayFor(page: Page, demo: Demo): Promise<Relay> {
  const relay = new Relay(demo.port);
  await page.route(`${demo.url}api*`, (route) => {
    const url = new URL(route.request().url());
    url.port = `${relay.port}`;
    return route.continue({ url: url.href });
  });
  return relay;
}

/** Makes a page send a text of any length, so that the server refuses it. */
async function liftLimit(page: Page): Promise<void> {
  const body = `export const ROOM_NAMES = ${JSON.stringify(ROOM_NAMES)}, TEXT_LENGTH_MAX = Infinity;`;
  await page.route("**/page/limits.ts", (route) => route.fulfill({ contentType: "text/javascript", body }));
}

async function open(page: Page, url: string): Promise<Page> {
  await page.goto(url);
  await page.locator("#present", { hasText: "Here" }).waitFor();
  return page;
}

async function submit(page: Page, form: "say" | "ask", text: string): Promise<void> {
  await page.locator(`#${form} input`).fill(text);
  await page.locator(`#${form} input`).press("Enter");
}

/** Lets Ada's message reach the room, and cuts her connection before she can learn of that. */
async function cutBeforeReply(
  text: string,
  { ada, bob, relay }: { ada: Page; bob: Page; relay: Relay },
): Promise<void> {
  await ada.locator("#say input").fill(text);
  await ada.locator("#present", { hasText: "Ada (typing)" }).waitFor();
  relay.dropReplies();
  await ada.locator("#say input").press("Enter");
  await bob.locator("#lines", { hasText: text }).waitFor();
  await relay.cut();
}

async function chatOf(
  page: Page,
): Promise<Record<"lines" | "pending", string[]> & Record<"input" | "problem", string>> {
  return {
    lines: await page.locator("#lines li").allTextContents(),
    pending: await page.locator("#pending li:visible").allTextContents(),
    input: await page.locator("#say input").inputValue(),
    problem: (await page.locator("#problem").textContent())!,
  };
}

/** Waits until the end of a box's text is in the box, and on the screen. */
async function showsEnd(page: Page, id: string): Promise<void> {
  await page.waitForFunction((id) => {
    const box = document.getElementById(id)!;
    const end = box.lastElementChild!.getBoundingClientRect().bottom;
    return end > 0 && end <= Math.min(box.getBoundingClientRect().bottom, innerHeight) + 1;
  }, id);
}

async function screenshot(page: Page, name: string): Promise<void> {
  const folder = Deno.env.get("SCREENSHOTS");
  if (folder) await page.screenshot({ path: `${folder}/${name}.png` });
}

export const CHAT_CHECKS: readonly Check[] = [
  {
    name: "chat demo: messages are pending through a long outage, and then appear once and without an error",
    async run({ page }) {
      await using demo = new Demo();
      await demo.launch();
      const bob = await open(await page.context().newPage(), `${demo.url}?name=Bob`);
      // A clock belongs to a whole context.
      await using context = await page.context().browser()!.newContext();
      const ada = await context.newPage();
      await ada.clock.install();
      await using relay = await relayFor(ada, demo);
      await open(ada, `${demo.url}?name=Ada`);

      await cutBeforeReply("Delivered", { ada, bob, relay });
      await submit(ada, "say", "Waiting");
      await submit(ada, "ask", "Why?");
      await ada.clock.runFor(OUTAGE_MS);
      await screenshot(ada, "chat_outage");
      const pending = ["Ada Delivered sending…", "Ada Waiting sending…"];
      assertEquals(await chatOf(ada), { lines: [], pending, input: "", problem: "" });

      relay.mend();
      await ada.clock.runFor(PAUSE_MAX_MS);
      await ada.locator("#lines", { hasText: "Waiting" }).waitFor();
      await ada.locator("#answer", { hasText: 'You asked: "Why?"' }).waitFor();
      assertEquals(await chatOf(ada), { lines: ["Ada Delivered", "Ada Waiting"], pending: [], input: "", problem: "" });
      assertEquals(await ada.locator("#status").textContent(), "connected");
    },
  },
  {
    name: "chat demo: a reload or a change of room in an outage neither loses nor doubles a message or a question",
    async run({ page }) {
      await using demo = new Demo();
      await demo.launch();
      const bob = await open(await page.context().newPage(), `${demo.url}?name=Bob`);
      const ada = await page.context().newPage();
      await using relay = await relayFor(ada, demo);
      await open(ada, `${demo.url}?name=Ada`);

      await cutBeforeReply("Same", { ada, bob, relay });
      await submit(ada, "say", "Same");
      await submit(ada, "say", "Last");
      await submit(ada, "ask", "Why?");
      await ada.reload();
      assertEquals((await chatOf(ada)).pending, ["Ada Same sending…", "Ada Same sending…", "Ada Last sending…"]);
      await ada.getByRole("link", { name: "films" }).click();
      await ada.locator("#room", { hasText: "films" }).waitFor();
      assertEquals((await chatOf(ada)).pending, []);

      relay.mend();
      await bob.locator("#lines", { hasText: "Last" }).waitFor();
      await ada.locator("#answer", { hasText: 'You asked: "Why?"' }).waitFor();
      await ada.getByRole("link", { name: "lobby" }).click();
      await ada.locator("#lines", { hasText: "Last" }).waitFor();
      const expected = { lines: ["Ada Same", "Ada Same", "Ada Last"], pending: [], input: "", problem: "" };
      assertEquals({ ada: await chatOf(ada), bob: await chatOf(bob) }, { ada: expected, bob: expected });
    },
  },
  {
    name: "chat demo: a message that is refused after a change of room stays in its own room until it is discarded",
    async run({ page }) {
      await using demo = new Demo();
      await demo.launch();
      const ada = await page.context().newPage();
      await using relay = await relayFor(ada, demo);
      await liftLimit(ada);
      await open(ada, `${demo.url}?name=Ada`);

      await relay.cut();
      await submit(ada, "say", "x".repeat(2_100));
      await ada.getByRole("link", { name: "films" }).click();
      await ada.locator("#room", { hasText: "films" }).waitFor();
      relay.mend();
      await ada.locator("#pending li", { hasText: "sending…" }).waitFor({ state: "detached" });
      const empty = { lines: [], pending: [], input: "", problem: "" };
      assertEquals(await chatOf(ada), empty);

      await ada.getByRole("link", { name: "lobby" }).click();
      await ada.getByRole("button", { name: "Discard" }).click();
      await open(ada, demo.url);
      assertEquals(await chatOf(ada), empty);
    },
  },
  {
    name: "chat demo: a text that is too long stays in its input, and is not sent",
    async run({ page }) {
      await using demo = new Demo();
      await demo.launch();
      const ada = await page.context().newPage();
      await using relay = await relayFor(ada, demo);
      await open(ada, `${demo.url}?name=Ada`);

      await relay.cut(); // so that no refusal can come from the server
      const longest = "x".repeat(TEXT_LENGTH_MAX);
      const tooLong = `${longest}x`;
      const problem = "That is too long. Shorten it to 2,000 characters.";
      await submit(ada, "say", tooLong);
      assertEquals(await chatOf(ada), { lines: [], pending: [], input: tooLong, problem });
      await submit(ada, "ask", tooLong);
      assertEquals(await ada.locator("#ask input").inputValue(), tooLong);
      assertEquals(await ada.locator("#answer").getAttribute("aria-busy"), null);

      relay.mend();
      await submit(ada, "say", ` ${longest} `);
      await ada.locator("#lines li").waitFor();
      assertEquals(await chatOf(ada), { lines: [`Ada ${longest}`], pending: [], input: "", problem: "" });
    },
  },
  {
    name: "chat demo: a refused message or question returns to its input, and a reload does not send it again",
    async run({ page }) {
      await using demo = new Demo();
      await demo.launch();
      const ada = await page.context().newPage();
      await liftLimit(ada);
      await open(ada, demo.url);
      const tooLong = "x".repeat(2_100);
      for (const form of ["say", "ask"] as const) {
        await submit(ada, form, tooLong);
        await ada.locator("#problem", { hasText: "2000" }).waitFor();
        assertEquals(await ada.locator(`#${form} input`).inputValue(), tooLong);
      }
      assertEquals(await ada.locator("#answer").getAttribute("aria-busy"), "false");
      await open(ada, demo.url);
      assertEquals(await ada.locator("#answer").getAttribute("aria-busy"), null);
      assertEquals(await chatOf(ada), { lines: [], pending: [], input: "", problem: "" });
    },
  },
  {
    name: "chat demo: a phone shows ten lines, follows the answer, and leaves a reader where they have scrolled to",
    context: PHONE,
    async run({ page }) {
      await using demo = new Demo();
      await demo.launch();
      const bob = await open(await page.context().newPage(), `${demo.url}?name=Bob`);
      const ada = await open(await page.context().newPage(), `${demo.url}?name=Ada`);
      const chat = ada.locator("#chat");
      for (let line = 1; line <= 20; line++) await submit(bob, "say", `Line ${line}`);
      await ada.locator("#lines", { hasText: "Line 20" }).waitFor();
      await showsEnd(ada, "chat");
      await screenshot(ada, "chat_phone");
      const lineHeight = (await ada.locator("#lines li").first().boundingBox())!.height;
      assertGreater((await chat.boundingBox())!.height / lineHeight, 10);

      await chat.evaluate((box) =>
        new Promise((resolve) => {
          box.addEventListener("scroll", () => resolve(undefined), { once: true });
          box.scrollTop = 30;
        })
      );
      await submit(bob, "say", "News");
      await ada.locator("#count", { hasText: "21 lines" }).waitFor();
      await ada.locator("#lines", { hasText: "News" }).waitFor();
      await ada.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve))));
      assertEquals(await chat.evaluate((box) => box.scrollTop), 30);
      await submit(ada, "say", "My own line brings me back");
      await showsEnd(ada, "chat");

      await submit(ada, "ask", "Why?");
      await ada.locator("#answer", { hasText: "That is all" }).waitFor({ timeout: 60_000 });
      await showsEnd(ada, "reply");
      await screenshot(ada, "chat_phone_answer");
      assert(await ada.evaluate((width) => document.documentElement.scrollWidth <= width, PHONE.viewport.width));
    },
  },
  {
    name: "chat demo: the page tries no WebSocket, lists a user with two tabs once, and refuses a blank message",
    async run({ page }) {
      await using demo = new Demo();
      await demo.launch();
      const ada = await page.context().newPage();
      let sockets = 0;
      ada.on("websocket", () => sockets++);
      await open(ada, `${demo.url}?name=Ada`);
      const secondTab = await open(await page.context().newPage(), `${demo.url}?name=Ada`);
      await secondTab.locator("#say input").fill("Hel");
      await ada.locator("#present", { hasText: "typing" }).waitFor();
      assertEquals(await ada.locator("#present").textContent(), "Here: Ada (typing)");
      await submit(ada, "say", "  ");
      assertEquals(await chatOf(ada), { lines: [], pending: [], input: "", problem: "Write something first." });
      assertEquals(sockets, 0);
    },
  },
  {
    name: "chat demo: a tab with an unsent message warns before it closes, but not before a change of room",
    async run({ page }) {
      await using demo = new Demo();
      await demo.launch();
      const ada = await page.context().newPage();
      await using relay = await relayFor(ada, demo);
      await open(ada, `${demo.url}?name=Ada`);
      let warnings = 0;
      ada.on("dialog", (dialog) => {
        warnings++;
        return dialog.accept();
      });
      await relay.cut();
      await submit(ada, "say", "Unsent");
      await ada.getByRole("link", { name: "films" }).click();
      await ada.locator("#room", { hasText: "films" }).click();
      assertEquals(warnings, 0);
      await Promise.all([ada.waitForEvent("close"), ada.close({ runBeforeUnload: true })]);
      assertEquals(warnings, 1);
    },
  },
  {
    name: "chat demo: a wrong room is explained, and takes no message",
    async run({ page }) {
      await using demo = new Demo();
      await demo.launch();
      const ada = await page.context().newPage();
      await ada.goto(`${demo.url}?room=kitchen`);
      await submit(ada, "ask", "Why?");
      await ada.locator("#answer", { hasText: "You asked" }).waitFor();
      assertEquals(
        {
          notice: await ada.locator("#notice").textContent(),
          problem: (await chatOf(ada)).problem,
          canSay: await ada.locator("#say input").isEnabled(),
        },
        { notice: "There is no such room. Choose one of these: lobby, films, music.", problem: "", canSay: false },
      );
      await screenshot(ada, "chat_wrong_room");
    },
  },
  {
    name: "chat demo: a room with over 50 lines says that only the last 50 are loaded",
    async run({ page }) {
      await using demo = new Demo();
      await demo.launch();
      const ada = await open(await page.context().newPage(), `${demo.url}?name=Ada`);
      for (let line = 1; line <= 50; line++) await submit(ada, "say", `Line ${line}`);
      await ada.locator("#count", { hasText: "50 lines" }).waitFor();
      assertEquals(await ada.locator("#notice").textContent(), "");
      await submit(ada, "say", "Line 51");
      await ada.locator("#lines li").nth(50).waitFor();
      // A new moderator is an event too, but no line.
      await ada.goto(`${demo.url}?name=Bob`);
      await ada.locator("#moderator", { hasText: "Bob" }).waitFor();
      await ada.reload();
      await ada.locator("#notice", { hasText: "This page loads only the last 50 lines." }).waitFor();
      await ada.locator("#lines", { hasText: "Line 51" }).waitFor();
      assertEquals((await chatOf(ada)).lines.length, 50);
    },
  },
  {
    name: "chat demo: Ctrl-C lets the answer to a long question finish, and the next start shows the rest at once",
    async run({ page }) {
      await using demo = new Demo();
      const first = await demo.launch();
      const ada = await open(await page.context().newPage(), demo.url);
      await submit(ada, "ask", "Why? ".repeat(300));
      await ada.locator("#answer", { hasText: "You asked" }).waitFor();
      first.signal("SIGINT");
      const { code, stderr } = await first.ended();
      assertEquals({ code, stderr }, { code: 0, stderr: "" });
      const before = (await ada.locator("#answer").textContent())!;
      assert(!before.includes("That is all"), before);
      await demo.launch();
      // A second attempt would replace the text word by word.
      const changed = await ada.waitForFunction((before) => {
        const text = document.getElementById("answer")!.textContent;
        return text !== before && text;
      }, before);
      const after = `${await changed.jsonValue()}`;
      assert(after.startsWith(before) && after.endsWith("That is all. "), after);
    },
  },
  {
    name: "chat demo: a second run on the same port and store gives a hint, and leaves the first one running",
    async run({ page }) {
      await using demo = new Demo();
      await demo.launch();
      const { code, stderr } = await demo.start().ended();
      assertEquals(code, 1);
      assertMatch(stderr, /^Cannot listen on [\d.:]+: the port is in use\. .* pass another port .*\n$/);
      const ada = await open(await page.context().newPage(), demo.url);
      await submit(ada, "say", "Hello");
      await ada.locator("#lines", { hasText: "Hello" }).waitFor();
    },
  },
  {
    name: "chat demo: any name in the URL can chat and ask",
    async run({ page }) {
      await using demo = new Demo();
      await demo.launch();
      const tab = await page.context().newPage();
      const names = {
        "José": /^José$/,
        "李明": /^李明$/,
        "Anne-Marie O'Neil": /^Anne-Marie O'Neil$/,
        "AC/DC%00": /^AC DC$/,
        ["🎬".repeat(100)]: /^(🎬){30}$/u,
        "": /^Guest \d+$/,
      };
      for (const [inUrl, name] of Object.entries(names)) {
        await open(tab, `${demo.url}?name=${inUrl}`);
        await submit(tab, "say", "Hello");
        await submit(tab, "ask", "Why?");
        await tab.locator("#lines b", { hasText: name }).waitFor();
        await tab.locator("#answer", { hasText: "You asked" }).waitFor();
        assertEquals((await chatOf(tab)).problem, "", inUrl);
      }
    },
  },
];
