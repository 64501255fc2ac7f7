/**
 * The client of live pages on each transport, against a server in another process.
 * @module
 */

import { ask, streamStore } from "@cinema/cinema/client";
import { assertEquals } from "@std/assert";
import { CREDIT } from "../../../src/web/browser/limits.ts";
import { bundleFile } from "../bundle.ts";
import { type EngineCheck, eventually } from "./check.ts";
import type { DrivenBrowser } from "./driven_browser.ts";
import { RoomSite } from "./room_site.ts";

/** The server refuses WebSockets for the last two, so `fallback` has to fall back. */
const TRANSPORTS = ["socket", "http", "fallback"];

/** More items than a subscription has credit for. */
const LINES = Array.from({ length: CREDIT + 10 }, (_, n) => `${n}`);

const CALL_RESULTS = {
  isEchoed: true,
  values: { time: 7, hasBigint: true, bytes: [0, 255] },
  rejection: "rejected",
  invalid: "refused",
  aborted: "AbortError",
  wrongToken: "refused",
  cookie: "answered",
};

/** A server, and a browser that shows its page as the user `ada`. */
interface Visit {
  readonly browser: DrivenBrowser;
  readonly site: RoomSite;
  readonly url: string;
}

let bundled: Promise<string> | undefined;

function onEachTransport(name: string, run: (visit: Visit) => Promise<void>): EngineCheck[] {
  return TRANSPORTS.map((transport) => ({
    name: `client on ${transport}: ${name}`,
    async run(browser) {
      const page = await (bundled ??= bundleFile(`${import.meta.dirname}/pages/client.ts`));
      await using site = await RoomSite.open({ page }, { acceptsSockets: transport === "socket" });
      const url = `${site.origin}/page?transport=${transport}`;
      await browser.goto(url);
      await browser.reaches("typeof trials", "object");
      await run({ browser, site, url });
      assertEquals(await browser.evaluate("printed"), []);
    },
  }));
}

/** Starts the page's loops, and waits until they are running. */
async function join(browser: DrivenBrowser): Promise<void> {
  await browser.reaches("typeof trials", "object");
  await browser.evaluate("trials.join()");
  await browser.reaches("printed.length > 0 || (seen.isSubscribed && seen.present.length > 0)", true);
  assertEquals(await browser.evaluate("printed"), []);
}

/** Makes `bob` present in the lobby, and returns a function that waits until he sees these visitors. */
function watchAsBob({ bob }: RoomSite): (...names: string[]) => Promise<void> {
  const store = streamStore(() => bob.at("room", "lobby").presence());
  store.subscribe(() => {});
  return (...names) =>
    eventually(() => assertEquals(store.getSnapshot().value?.values.map(({ name }) => name).sort(), names));
}

export const CLIENT_CHECKS: readonly EngineCheck[] = [
  onEachTransport("calls carry values, failures and a cookie, in a page and in a worker", async ({ browser }) => {
    assertEquals(await browser.evaluate("trials.calls()"), CALL_RESULTS);
    const inWorker = `new Promise((resolve) => {
      new Worker("/page.js" + location.search, { type: "module" }).onmessage = ({ data }) => resolve(data);
    })`;
    assertEquals(await browser.evaluate(inWorker), CALL_RESULTS);
  }),

  onEachTransport("a page reads a topic", async ({ browser }) => {
    assertEquals(await browser.evaluate("trials.readTopic()"), ["reset", "line 1", "line 2"]);
  }),

  onEachTransport("for await, Array.fromAsync and a store get every item", async ({ browser, site }) => {
    await join(browser);
    const room = ask(site.bob.at("room", "lobby"));
    for (const text of LINES) await room.say({ text });
    const { length } = LINES;
    const all = { lines: LINES, published: LINES, count: length, stored: length, present: ["ada"], isSubscribed: true };
    await browser.reaches("seen", all);
    assertEquals(await browser.evaluate(`trials.readAnswer("Why?")`), { text: "Why?", last: "ended" });
  }),

  onEachTransport(
    "presence shows a second tab until it leaves its loop or is closed",
    async ({ browser, site, url }) => {
      const bobSees = watchAsBob(site);
      await join(browser);
      await browser.openTab(`${url}&user=eve`);
      await browser.reaches("typeof trials", "object");
      await browser.evaluate("void trials.stayUntilTyping()");
      await bobSees("ada", "bob", "eve");
      await site.bob.at("room", "lobby").setPresence(true);
      await bobSees("ada", "bob");

      await join(browser);
      await browser.evaluate("trials.type()");
      await browser.reaches("seen.present", ["ada", "bob typing", "eve typing"]);
      await browser.closeTab();
      await browser.reaches("seen.present", ["ada", "bob typing"]);
    },
  ),

  onEachTransport("a call and all streams continue after a kill of the server", async ({ browser, site }) => {
    await join(browser);
    assertEquals(await browser.evaluate(`trials.say("before")`), "answered");
    await site.kill();
    await browser.evaluate(`void (window.saying = trials.say("during"))`);
    await site.start();
    assertEquals(await browser.evaluate("saying"), "answered");
    await browser.reaches("({ lines: seen.lines, count: seen.count })", { lines: ["before", "during"], count: 2 });
    await watchAsBob(site)("ada", "bob");
  }),

  onEachTransport("a link leaves the room, and the Back button returns to it", async ({ browser, site }) => {
    const bobSees = watchAsBob(site);
    await join(browser);
    await bobSees("ada", "bob");
    await browser.click("a");
    await bobSees("bob");
    await ask(site.bob.at("room", "lobby")).say({ text: "meanwhile" });
    await browser.back();
    await browser.reaches("typeof trials", "object");
    // A browser may load the page again, instead of taking it from its back-forward cache.
    if (!await browser.evaluate("seen.isSubscribed")) await join(browser);
    await bobSees("ada", "bob");
    assertEquals(await browser.evaluate(`trials.say("back")`), "answered");
    await browser.reaches("seen.lines", ["meanwhile", "back"]);
  }),

  onEachTransport("a reload during a call shows no error, and repeats nothing", async ({ browser, site }) => {
    await browser.evaluate(`trials.say("before").then(trials.hold)`);
    await eventually(() => assertEquals(site.notes, ["holding"]));
    await browser.reload();
    await (await fetch(`${site.origin}/release`)).text();
    await join(browser);
    assertEquals(await browser.evaluate(`trials.say("after")`), "answered");
    await browser.reaches("seen.lines", ["before", "after"]);
    const failure = await browser.evaluate(`sessionStorage.getItem("failure")`);
    assertEquals({ notes: site.notes, failure }, { notes: ["holding"], failure: null });
  }),
].flat();
