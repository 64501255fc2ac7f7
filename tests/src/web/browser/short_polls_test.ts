// HTTP pages of a slow server.

import { assert, assertEquals, assertLess } from "@std/assert";
import type { Platform } from "../../../../src/web/browser/platform.ts";
import { ShortPolls } from "../../../../src/web/browser/short_polls.ts";
import { test } from "../../../support/pure.ts";
import { HttpNetwork } from "../http_network.ts";
import { poolOf } from "../pool.ts";
import { collect, Site } from "../site.ts";

function startPolling() {
  const given = { now: 0, random: 0 };
  const polls = new ShortPolls({ now: () => given.now, random: () => given.random } as Platform);
  polls.stalled();
  return { given, polls, pausesAfter: (...pollsMs: number[]) => pollsMs.map((ms) => polls.pauseAfter(ms)) };
}

test("only polls of over 2.5 s lengthen the pause, up to 5 s, and a fast poll does not shorten it", () => {
  const { given, pausesAfter } = startPolling();
  assertEquals(pausesAfter(100, 2_500, 3_000, 100, 3_000, 3_000, 3_000), [400, 400, 800, 800, 1_600, 3_200, 5_000]);
  given.random = 0.5;
  assertEquals(pausesAfter(100), [3_750]);
});

test("a server counts as slow after two polls in a row of over 1 s, or any two of over 2.5 s", () => {
  function isSlowAfter(...pollsMs: number[]): boolean {
    const { polls, pausesAfter } = startPolling();
    pausesAfter(...pollsMs);
    return polls.isServerSlow;
  }
  assert(isSlowAfter(1_100, 1_100));
  assert(isSlowAfter(3_000, 100, 3_000, 100));
  assert(!isSlowAfter(3_000, 100, 2_000));
});

test("stalls prolong the polling unless the server is slow, and later polling starts afresh", () => {
  const { given, polls, pausesAfter } = startPolling();
  given.now = 50_000;
  polls.stalled();
  given.now = 100_000;
  assert(polls.isActive);
  pausesAfter(3_000, 3_000);
  polls.stalled();
  given.now = 110_000;
  assert(!polls.isActive);
  polls.stalled();
  assert(polls.isActive);
  assertEquals(pausesAfter(100), [400]);
});

Deno.test("a server with idle HTTP pages recovers from a pause of 3 s", async () => {
  await using site = await Site.open();
  await using network = new HttpNetwork(site.clock);
  network.connectionsMax = Infinity;
  const server = { admit: () => Promise.resolve() };
  network.replicas = [{ fetch: (request) => server.admit().then(() => site.api.fetch(request)) }];
  const pages = [];
  for (let n = 0; n < 20; n++) {
    const page = network.page(`user${n}`);
    pages.push(page);
    collect(page.at("room", "r").follow());
    await site.clock.advance(250);
  }
  // The pings of the pages take 40% of this capacity.
  server.admit = poolOf(site.clock, 100);
  await site.run(Promise.all(Array.from({ length: 30 }, server.admit)));
  await site.clock.advance(120_000);
  for (const { retries } of pages) retries.length = 0;
  await site.clock.advance(60_000);
  assertEquals(pages.flatMap(({ retries }) => retries), []);
  await site.run(pages[0]!.at("room", "r").send({ type: "count" }, { timeout: 1_000 }));
});

/** Opens a page, and slows down its reads until it pauses as long as it ever does. */
async function backOff(site: Site, network: HttpNetwork) {
  const delaysMs = { open: 1_100, read: 0, write: 0, close: 0 };
  const counts = { open: 0, read: 0, write: 0, close: 0 };
  network.replicas = [{
    async fetch(request) {
      const op: keyof typeof delaysMs = (await request.clone().json()).op;
      counts[op]++;
      await new Promise<void>((resolve) => site.clock.schedule(delaysMs[op], resolve));
      return site.api.fetch(request);
    },
  }];
  const page = network.page("ada");
  const room = page.at("room", "r");
  collect(room.follow());
  await site.clock.advance(2_000);
  delaysMs.read = 2_600;
  // Events keep the page from pinging meanwhile.
  const other = site.page("bob").at("room", "r");
  const say = () => site.run(other.send({ type: "say", text: "Hi" }));
  for (let n = 0; n < 20; n++) await say().then(() => site.clock.advance(1_000));
  return { page, room, delaysMs, counts, say };
}

Deno.test("a page stays connected while slow polls are answered, and gives up once they are not", async () => {
  await using site = await Site.open();
  await using network = new HttpNetwork(site.clock);
  const { page, delaysMs } = await backOff(site, network);
  Object.assign(delaysMs, { read: 1_500, write: 4_000 });
  await site.clock.advance(25_000);
  assertEquals(page.retries, []);
  delaysMs.read = 60_000;
  await site.clock.advance(10_000);
  assertEquals(page.retries, ["The gateway has given no answer"]);
});

Deno.test("a page that has backed off polls rarely, and often again after a call", async () => {
  await using site = await Site.open();
  await using network = new HttpNetwork(site.clock);
  const { room, delaysMs, counts } = await backOff(site, network);
  delaysMs.read = 0;
  // The pause grows with the time since the last event.
  await site.clock.advance(10_000);
  counts.read = 0;
  await site.clock.advance(10_000);
  // With the shortest pause, the page would poll 20 times.
  assertLess(counts.read, 10);
  // The poll for the answer starts together with the write, which saves a round trip.
  for (const before = counts.read; counts.read === before;) await site.clock.advance(100);
  await site.clock.advance(200);
  delaysMs.write = 50;
  counts.read = 0;
  const call = room.send({ type: "count" }, { timeout: 500 });
  await site.clock.advance(20);
  assertEquals(counts.read, 1);
  await site.run(call);
  counts.read = 0;
  await site.clock.advance(2_000);
  assertLess(2, counts.read);
});

Deno.test("slow empty polls do not prolong the wait for a token function that hangs", async () => {
  await using site = await Site.open();
  await using network = new HttpNetwork(site.clock, site.api);
  network.latencyMs = 550;
  const page = network.page(() => new Promise(() => {}) as never);
  collect(page.at("room", "r").follow());
  await site.clock.advance(9_000);
  assertEquals(page.retries, ["Cannot get a token: the function has given no answer"]);
});

Deno.test("a page that follows a busy room stays connected on a link with a round trip of 3 s", async () => {
  await using site = await Site.open();
  await using network = new HttpNetwork(site.clock);
  const { page, delaysMs, say } = await backOff(site, network);
  Object.assign(delaysMs, { read: 3_000, write: 3_000 });
  for (let n = 0; n < 180; n++) await say().then(() => site.clock.advance(1_000));
  assertEquals(page.retries, []);
});

Deno.test("a page that gets an event every few seconds stays connected on a slow link", async () => {
  await using site = await Site.open();
  await using network = new HttpNetwork(site.clock);
  const { page, delaysMs, say } = await backOff(site, network);
  Object.assign(delaysMs, { read: 3_000, write: 3_000 });
  for (let n = 0; n < 40; n++) await say().then(() => site.clock.advance(4_300));
  assertEquals(page.retries, []);
});
