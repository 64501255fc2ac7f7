// A presence value whose call has failed. In virtual time.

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
