// A token function that does not answer or that renews its token late, and the expiry of a login.

import { assertEquals, assertLess, assertStringIncludes } from "@std/assert";
import { ActorSystem } from "../../../mod.ts";
import { Entities, MemoryStore } from "../../../src/durable/mod.ts";
import { ManualClock } from "../../../src/testing/spi.ts";
import { host } from "./kinds.ts";
import { collect, openGateway, Site, textsOf } from "./site.ts";
import { Wire } from "./wire.ts";

const NO_TOKEN = "Cannot get a token: the function has given no answer";
const SAY = { type: "say", text: "Hi" } as const;

Deno.test("the client calls a hanging token function again, on the first connection and on a reconnect", async () => {
  await using site = await Site.open();
  let hangs = 1;
  const page = site.page(() => hangs-- > 0 ? new Promise(() => {}) : Promise.resolve("ada"));
  await site.run(page.at("room", "r").send(SAY));
  assertEquals(page.retries, [NO_TOKEN]);

  hangs = 1;
  page.wires.at(-1)!.cut();
  await site.run(page.at("room", "r").send(SAY));
  assertEquals(page.retries.at(-1), NO_TOKEN);
});

Deno.test("a call that times out for lack of a token says so", async () => {
  await using site = await Site.open();
  const room = site.page(() => new Promise(() => {})).at("room", "r");
  for (const timeout of [1_000, 30_000]) {
    const { outcome, message } = await site.error(room.send(SAY, { timeout }));
    assertEquals(outcome, "not-delivered");
    assertStringIncludes(message, NO_TOKEN);
  }
});

/** Follows a room until the token "old", or the cookie, expires. `token` gets the time since that expiry. */
async function followUntilExpiry(site: Site, token: (lateMs: number) => string | Promise<string>) {
  const expiresAt = site.clock.now() + 60_000;
  const valid = new Set(["new"]);
  await site.start("a", { authenticate: (given) => valid.has(given!) ? { id: "ada" } : { id: "ada", expiresAt } });
  const page = site.page(() => token(site.clock.now() - expiresAt));
  const room = page.at("room", "r");
  const items = collect(room.follow());
  await site.clock.advance(expiresAt - site.clock.now() + 5);
  assertEquals(page.wires[0]!.code, 4440);
  return { page, room, items, valid, outcome: () => items.at(-1)?.outcome };
}

Deno.test("a stream outlasts an async token function that renews almost 2 s late", async () => {
  await using site = new Site();
  const { room, items } = await followUntilExpiry(site, (lateMs) => Promise.resolve(lateMs < 1_900 ? "old" : "new"));
  await site.clock.advance(3_000);
  await site.run(room.send(SAY));
  await site.clock.advance(1_000);
  assertEquals(textsOf(items), ["Hi"]);
});

Deno.test("a stream is refused 2 s after the expiry if its token stays the same, after only four attempts", async () => {
  await using site = new Site();
  const { page, outcome } = await followUntilExpiry(site, () => Promise.resolve("old"));
  await site.clock.advance(2_010);
  assertEquals({ outcome: outcome(), attempts: page.wires.length - 1 }, { outcome: "refused", attempts: 4 });
});

const NOT_LATE: Record<string, (lateMs: number) => string | Promise<string>> = {
  "is synchronous": () => "old",
  "leaves the login to a cookie": () => Promise.resolve(undefined as never),
  "returns another invalid token": (lateMs) => Promise.resolve(lateMs < 0 ? "old" : "other"),
};
for (const [name, token] of Object.entries(NOT_LATE)) {
  Deno.test(`a stream is refused right after the expiry if the token function ${name}`, async () => {
    await using site = new Site();
    const { outcome } = await followUntilExpiry(site, token);
    await site.clock.advance(500);
    assertEquals(outcome(), "refused");
  });
}

Deno.test("a call does not wait for a late token, and the streams end with it", async () => {
  await using site = new Site();
  const { room, outcome } = await followUntilExpiry(site, (lateMs) => Promise.resolve(lateMs < 900 ? "old" : "new"));
  const error = await site.error(room.send(SAY));
  assertEquals({ call: error.outcome, stream: outcome() }, { call: "refused", stream: "refused" });
  assertStringIncludes(error.message, "has refused the token; if it expires, renew it early");
});

Deno.test("a revoked user's stream does not wait for a late token, even just after an expiry", async () => {
  await using site = new Site();
  const { valid, outcome } = await followUntilExpiry(site, () => Promise.resolve("old"));
  valid.add("old");
  await site.clock.advance(500);
  assertEquals(outcome(), undefined);
  valid.clear();
  site.api.disconnect("ada");
  await site.clock.advance(500);
  assertEquals(outcome(), "refused");
});

Deno.test("gateway.close() leaves no timer for the expiry of a login whose client never confirms the close", async () => {
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock });
  const entities = await Entities.open(system, { store: new MemoryStore() });
  host(entities);
  const api = openGateway(entities, { authenticate: () => ({ id: "ada", expiresAt: clock.now() + 3_600_000 }) });
  const wire = new Wire(api);
  await wire.status;
  wire.write({ op: "hello", token: "ada" });
  await clock.settle();
  wire.cut = () => {};

  const closed = api.close().then(() => entities.close());
  await clock.runUntilIdle({ maxMs: 60_000 });
  await closed;
  assertLess(clock.now(), 60_000);
});
