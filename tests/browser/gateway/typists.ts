/**
 * Eight tabs type into the web demo, while its three nodes on PostgreSQL are killed, shut down and frozen.
 * @module
 */

import { assert, assertEquals } from "@std/assert";
import type { Browser, Page } from "playwright-core";
import { PostgresServer } from "../../../.tools/postgres/server.ts";
import { shardOf } from "../../../src/keyed/shard_of.ts";
import { Fleet } from "./fleet.ts";

const TABS = 8;

/** What a tab keeps of its typing. */
interface Typing {
  typed: number;
  timer: ReturnType<typeof setInterval>;
}

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** The short form has one kill and one shutdown. Returns a line about what was seen. */
export async function typeThroughFaults(
  browser: Browser,
  isShort: boolean,
  { isSlow = false, isHttp = false } = {},
): Promise<string> {
  await using database = await PostgresServer.start();
  await using fleet = new Fleet(database.url, isSlow);
  for (const id of ["a", "b", "c"]) await fleet.start(id);
  const tabs: Page[] = [];
  const errors: Error[] = [];
  let sockets = 0;
  // Over HTTP the tabs share a profile, and so its six connections to a host.
  const shared = isHttp ? await browser.newContext() : undefined;
  for (let index = 0; index < TABS; index++) {
    // Each has a window. Chromium lowers the priority of hidden tabs, and on a busy machine their calls time out.
    const tab = await (shared ?? browser).newPage();
    tab.setDefaultTimeout(60_000);
    tab.on("websocket", () => isHttp ? errors.push(new Error("A tab has opened a WebSocket")) : sockets++);
    tab.on("request", (request) => request.postData() === '{"op":"open"}' && sockets++);
    tab.on("pageerror", (error) => errors.push(error));
    await tab.goto(`${fleet.origin}/?name=tab${index}${isHttp ? "" : "&socket"}`);
    await tab.locator("#count", { hasText: "0 lines" }).waitFor();
    tabs.push(tab);
  }
  for (const tab of tabs) await tab.evaluate(startTyping);

  // Each fault hits the node that has the room.
  const shard = `room/${shardOf("lobby", await database.value("select shards from cinema.store") as number)}`;
  const owner = async () => await database.value(`select owner from cinema.shard where shard = '${shard}'`) as string;
  const count = async () => Number(await database.value("select count(*) from cinema.event where name = 'said'"));
  for (const fault of isShort ? ["kill", "shutDown"] as const : ["kill", "shutDown", "freeze", "kill"] as const) {
    await pause(isShort ? 1_000 : 8_000);
    for (const before = await count(); await count() === before;) await pause(100);
    const id = await owner();
    if (!isShort) console.log(`${fault} of node ${id}, at ${await count()} lines`);
    if (fault === "freeze") await fleet.freeze(id, 16_000);
    else await fleet[fault](id).then(() => isShort ? undefined : fleet.start(`${id}2`));
  }
  await pause(isShort ? 1_000 : 8_000);

  const typed = await Promise.all(tabs.map((tab) => tab.evaluate(stopTyping)));
  const total = typed.reduce((sum, count) => sum + count);
  // Waits for the end, and says what each tab has if that does not come.
  const expected = tabs.map(() => `connected, ${total} lines, ${total} shown, `);
  const look = () => Promise.all(tabs.map((tab) => tab.evaluate(stateOfTab)));
  for (const endsAt = Date.now() + 40_000; Date.now() < endsAt && `${await look()}` !== `${expected}`;) {
    await pause(200);
  }
  assertEquals(await look(), expected, `${await count()} lines are stored`);
  const rows = "select json_agg(text::json order by seq) from cinema.event where name = 'said'";
  const stored = (await database.value(rows) as { user: string; text: string }[]).map((it) => `${it.user} ${it.text}`);
  for (const [index, tab] of tabs.entries()) {
    const own = stored.filter((line) => line.startsWith(`tab${index} `));
    assertEquals(own, Array.from({ length: typed[index]! }, (_, n) => `tab${index} ${n + 1}`));
    assertEquals(await tab.locator("#lines li").allTextContents(), stored);
    // The entries of a dead node go with its lease.
    const isComplete = (tabs: number) => document.getElementById("present")!.textContent.split(",").length === tabs;
    await tab.waitForFunction(isComplete, TABS, { timeout: 30_000 });
  }
  assertEquals(errors, []);
  assert(sockets > TABS, "No tab has lost its socket");
  for (const tab of tabs) await tab.close();
  const gaps = "select at - lag(at) over (order by seq) as ms from cinema.event where name = 'said'";
  const longest = await database.value(
    `select (array_agg(ms order by ms desc nulls last))[1:4]::text from (${gaps}) g`,
  );
  return `${total} lines were stored once and in order, and ${TABS} tabs show exactly those, over ${sockets} sockets. ` +
    `The room's longest pauses in ms: ${longest}`;
}

/** Runs in a tab. Like a person, it types ahead, but not without end: a busy machine would never catch up. */
function startTyping(): void {
  const form = document.querySelector<HTMLFormElement>("#say")!;
  const me = document.getElementById("me")!.textContent;
  let shown = 0;
  new MutationObserver((changes) => {
    for (const { addedNodes } of changes) if (addedNodes[0]?.firstChild?.textContent === me) shown++;
  }).observe(document.getElementById("lines")!, { childList: true });
  const typing: Typing = {
    typed: 0,
    timer: setInterval(() => {
      if (typing.typed - shown >= 3) return;
      form.querySelector("input")!.value = `${++typing.typed}`;
      form.requestSubmit();
    }, 100),
  };
  Object.assign(globalThis, { typing });
}

/** Runs in a tab, and returns how many lines it has typed. */
function stopTyping(): number {
  const { typing } = globalThis as unknown as { typing: Typing };
  clearInterval(typing.timer);
  return typing.typed;
}

/** Runs in a tab. */
function stateOfTab(): string {
  const [status, count, problem] = ["status", "count", "problem"].map((id) => document.getElementById(id)!.textContent);
  return `${status}, ${count}, ${document.querySelectorAll("#lines li").length} shown, ${problem}`;
}
