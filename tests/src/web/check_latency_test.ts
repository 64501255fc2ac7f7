// Calls of `authenticate` and `allow` that queue, and ones that must not be mistaken for a queue.

import { assertEquals, assertLess, assertStringIncludes } from "@std/assert";
import { recordLog } from "../../support/recorded_log.ts";
import { Rooms } from "./kinds.ts";
import { poolOf } from "./pool.ts";
import { collect, Site } from "./site.ts";

/** Opens a site on which a token is the duration of its login. */
async function openSite(): Promise<Site> {
  const site: Site = await Site.open({
    authenticate: (token) => new Promise((resolve) => site.clock.schedule(Number(token), () => resolve({ id: "ada" }))),
  });
  return site;
}

/** Each login of `others` is its start and its duration. The hanging one starts at `startMs`. */
const HANGING_LOGINS = [
  { when: "other logins are fast", others: [[4_500, 300]], startMs: 0, closedAfterMs: 5_000 },
  { when: "a slow login is no longer recent", others: [[0, 4_000]], startMs: 4_000, closedAfterMs: 5_000 },
  { when: "one login has suddenly taken 13 s", others: [[0, 13_000]], startMs: 10_000, closedAfterMs: 5_000 },
  { when: "other logins take 4 s", others: [[0, 4_000], [5_000, 4_000]], startMs: 0, closedAfterMs: 10_000 },
  { when: "a fast login follows a slow one", others: [[0, 4_000], [4_500, 1]], startMs: 0, closedAfterMs: 10_000 },
] as const;

for (const { when, others, startMs, closedAfterMs } of HANGING_LOGINS) {
  Deno.test(`a socket whose login hangs is closed after ${closedAfterMs} ms if ${when}`, async () => {
    using _log = recordLog();
    await using site = await openSite();
    for (const [atMs, durationMs] of others) {
      const request = new Request("https://chat.example/api", { headers: { authorization: `Bearer ${durationMs}` } });
      site.clock.schedule(atMs, () => site.api.fetch(request));
    }
    await site.clock.advance(startMs);
    const socket = await site.socket("1e9");
    await site.clock.advance(closedAfterMs - 1);
    assertEquals(socket.code, undefined);
    await site.clock.advance(1);
    assertEquals(socket.code, 4504);
  });
}

Deno.test("a gateway logs once that logins queue, and only when one outlasts its timeout", async () => {
  using log = recordLog();
  await using site = await openSite();
  const logIn = async (...durationsMs: number[]) => {
    for (const ms of durationsMs) await site.socket(`${ms}`);
    await site.clock.advance(20_000);
    return log.records.map(({ code }) => code);
  };
  assertEquals(await logIn(3_000, 4_900), []);
  assertEquals(await logIn(4_000, 8_000, 12_000), ["logins-queued"]);
  assertStringIncludes(log.records[0]!.message, "If other gateways are idle, let authenticate() throw after 5 s");
  assertEquals(site.reports, []);
});

Deno.test("subscriptions keep their places while allow() queues for over 30 s, but a call times out", async () => {
  await using site = new Site();
  const query = poolOf(site.clock, 2_000);
  const allow = () => query().then(() => true);
  await site.start("a", {
    kinds: ({ expose, accept }) => ({
      room: expose(Rooms, { allow, live: { count: accept() }, send: { count: accept() } }),
    }),
  });
  const page = site.page("ada");
  const replies = Array.from({ length: 25 }, (_, n) => collect(page.at("room", `${n}`).live({ type: "count" })));
  await site.clock.advance(1);
  const { status } = await site.http("POST", "room/r", '{"type":"count"}');
  assertLess(replies.flat().length, 25, "The call must not wait for the end of the queue");
  await site.clock.advance(25_000);
  assertEquals(
    { status, replies: replies.flat().length, retries: page.retries },
    { status: 503, replies: 25, retries: [] },
  );
});

Deno.test("a token that expires while its login is queued does not count as refused", async () => {
  using _log = recordLog();
  await using site = new Site();
  const query = poolOf(site.clock, 4_000);
  await site.start("a", { authenticate: (token) => query().then(() => ({ id: "ada", expiresAt: Number(token) })) });
  const expired = await site.socket(`${site.clock.now()}`);
  const expiring = await site.socket(`${site.clock.now() + 7_000}`);
  await site.clock.advance(9_000);
  assertEquals([expired.code, expiring.code], [4401, 4504]);
});
