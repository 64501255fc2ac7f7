// A tab's presence through failed calls and lost connections. In virtual time.

import { assertEquals } from "@std/assert";
import { Rooms } from "../kinds.ts";
import { collect, Site } from "../site.ts";

/** Shows "typing", and then sets `value` in an outage that outlasts the call. */
async function setInLongOutage(site: Site, value: unknown) {
  const network = { clock: site.clock, down: 10_000, up: 10_000, latencyMs: 5 };
  const page = site.page("ada", network);
  const room = page.at("room", "lobby");
  const lists = collect(room.presence());
  await site.run(room.setPresence("typing" as never));
  Object.assign(network, { down: 0, up: 0 });
  page.wires.at(-1)!.cut();
  const { outcome } = await site.error(room.setPresence(value as never));
  assertEquals(outcome, "not-delivered");
  async function reconnect(): Promise<unknown> {
    Object.assign(network, { down: 10_000, up: 10_000 });
    await site.clock.advance(60_000);
    return lists.at(-1).values;
  }
  return { room, reconnect };
}

Deno.test("a presence whose call has timed out in an outage is shown after the reconnect", async () => {
  await using site = await Site.open();
  const { reconnect } = await setInLongOutage(site, "idle");
  assertEquals(await reconnect(), ["ada idle"]);
});

Deno.test("an invalid presence from an outage leaves the stream open, with the last accepted value", async () => {
  await using site = await Site.open();
  const { reconnect } = await setInLongOutage(site, 17);
  assertEquals(await reconnect(), ["ada typing"]);
});

Deno.test("a presence whose check has failed is not sent again when the list changes", async () => {
  let checks = 0;
  const validate = async () => {
    checks++;
    // The failure of a send has an outcome, as the timeout of the client's own call has.
    return { value: await site.entities.at(Rooms, "rights").send({ type: "unknown" } as never) };
  };
  await using site: Site = await Site.open({
    kinds: ({ expose, accept }) => ({
      room: expose(Rooms, {
        allow: () => true,
        presence: ({ id }) => id,
        setPresence: accept({ "~standard": { validate } }),
      }),
    }),
  });
  const room = site.page("ada").at("room", "lobby");
  const lists = collect(room.presence());
  await site.error(room.setPresence("on stage" as never));
  collect(site.page("bob").at("room", "lobby").presence());
  await site.clock.advance(2_000);
  assertEquals({ checks, total: lists.at(-1).total }, { checks: 1, total: 2 });
});

for (const [first, second] of [["a", "a"], ["a", "b"], ["b", "a"]] as const) {
  Deno.test(`a tab that moves from ${first} to ${second} after a silent cut is listed once, with its new value`, async () => {
    await using site = await Site.open();
    const apis = { a: site.api, b: await site.start("b") };
    site.api = apis[first];
    const lists = collect(site.page("bob").at("room", "lobby").presence());
    const page = site.page("ada");
    const room = page.at("room", "lobby");
    collect(room.presence());
    await site.run(room.setPresence("typing" as never));
    site.api = apis[second];
    // Only the page notices that its socket has gone.
    const wire = page.wires[0]!;
    wire.close = () => {};
    wire.onclose!({ code: 1006, reason: "" } as never);
    await site.run(room.setPresence("idle" as never));
    await site.clock.advance(1_000);
    assertEquals(lists.at(-1).values.toSorted(), ["ada idle", "bob"]);
    await site.clock.advance(60_000);
    assertEquals(lists.at(-1).values.toSorted(), ["ada idle", "bob"]);
    assertEquals(Math.max(...lists.map(({ total }) => total)), 2);
  });
}

Deno.test("a tab with two streams is listed once until both have ended, and a user's second tab is listed too", async () => {
  await using site = await Site.open();
  const lists = collect(site.page("ada").at("room", "lobby").presence());
  const room = site.page("ada").at("room", "lobby");
  const readers = [room.presence().getReader(), room.presence().getReader()];
  await site.run(Promise.all(readers.map((reader) => reader.read())));
  const totals = [];
  for (const reader of readers.toReversed()) {
    await site.clock.advance(1_000);
    totals.push(lists.at(-1).total);
    await reader.cancel();
  }
  await site.clock.advance(1_000);
  assertEquals([...totals, lists.at(-1).total], [2, 2, 1]);
});

Deno.test("a stream that begins while setPresence is in flight does not bring the old value back", async () => {
  await using site = await Site.open();
  const room = site.page("ada", { clock: site.clock, down: 10_000, up: 10_000, latencyMs: 50 }).at("room", "lobby");
  const lists = collect(room.presence());
  await site.run(room.setPresence("typing" as never));
  const isSet = room.setPresence("idle" as never);
  await site.clock.advance(30);
  collect(room.presence());
  await site.run(isSet);
  await site.clock.advance(2_000);
  assertEquals(lists.at(-1), { values: ["ada idle"], total: 1 });
});
