import { assertEquals, assertThrows } from "@std/assert";
import { ask, currentMeta, withMeta } from "../../../mod.ts";
import { DurableMethodActor, entity } from "../../../src/durable/mod.ts";
import type { GatewayTools, GatewayUser } from "../../../src/web/mod.ts";
import { as, tenant } from "../../support/tenants.ts";
import { collect, openGateway, Site } from "./site.ts";

/** The user `"acme/ada"` has the tenant `"acme"`. */
const meta = ({ id }: GatewayUser) => ({ tenant: id.split("/")[0], requestId: id });

async function openRooms(options: Parameters<Site["start"]>[1] = { meta }) {
  const seen = { checks: new Set<string>(), queries: [] as object[], lists: [] as string[] };
  class Room extends DurableMethodActor<{ changes: number }> {
    change(): object {
      this.state.changes++;
      return currentMeta();
    }
    view(): string {
      seen.queries.push(currentMeta());
      return `${tenant()} ${this.state.changes}`;
    }
    present({ values }: { values: string[]; isComplete: boolean }): void {
      seen.lists.push(`${tenant()}: ${values}`);
    }
  }
  const Rooms = entity<Room>("room");
  const kinds = ({ expose, accept }: GatewayTools<GatewayUser>) => ({
    room: expose(Rooms, {
      allow: ({ id }) => Boolean(seen.checks.add(`${id}: ${tenant()}`)),
      send: { change: accept() },
      live: { view: accept() },
      presence: ({ id }) => id,
      setPresence: accept(),
      onPresence: "present",
    }),
  });
  const site = new Site();
  await site.start("host", { kinds }, (entities) => entities.host(Rooms, () => new Room({ changes: 0 })));
  // The gateway's node hosts nothing, so all its calls go to the other one.
  await site.start("a", { kinds, ...options }, () => {});
  const room = ask(site.entities.at(Rooms, "r"));
  return { site, seen, room, [Symbol.asyncDispose]: () => site[Symbol.asyncDispose]() };
}

Deno.test("a call and its check have the gateway's meta, and of the server's only requestId", async () => {
  await using rooms = await openRooms({ meta: ({ id }) => id === "ada" ? { tenant: id } : {} });
  const body = JSON.stringify({ type: "change" });
  const response = await withMeta({ tenant: "server", requestId: "7" }, () => rooms.site.http("POST", "room/r", body));
  assertEquals(await response.json(), { reply: { tenant: "ada", requestId: "7" } });
  assertEquals(rooms.seen.checks, new Set(["ada: ada"]));
  const ofGuest = await as("server", () => rooms.site.http("POST", "room/r", body, { authorization: "Bearer guest" }));
  assertEquals(await ofGuest.json(), { reply: {} });
});

Deno.test("only pages with equal meta, apart from requestId, share a live query", async () => {
  await using rooms = await openRooms();
  const { site, seen, room } = rooms;
  const views = ["acme/ada", "acme/bob", "globex/cy"].map((user) =>
    collect(site.page(user).at("room", "r").live({ type: "view" }))
  );
  await site.clock.advance(1_000);
  seen.queries.length = 0;
  await site.run(as("writer", () => room.change()));
  await site.clock.advance(1_000);
  assertEquals(views, [["acme 0", "acme 1"], ["acme 0", "acme 1"], ["globex 0", "globex 1"]]);
  assertEquals(seen.queries, [{ tenant: "acme" }, { tenant: "globex" }]);
  assertEquals(seen.checks, new Set(["acme/ada: acme", "acme/bob: acme", "globex/cy: globex"]));
});

Deno.test("the check of a setPresence has the gateway's meta", async () => {
  await using rooms = await openRooms();
  const { site, seen } = rooms;
  const room = site.page("acme/ada").at("room", "r");
  collect(room.presence());
  await site.clock.advance(500);
  seen.checks.clear();
  await site.run(room.setPresence("typing"));
  assertEquals(seen.checks, new Set(["acme/ada: acme"]));
});

Deno.test("onPresence has the meta that the present and the departing tabs have in common", async () => {
  await using rooms = await openRooms();
  const { site, seen } = rooms;
  const pages = [];
  for (const user of ["acme/ada", "acme/bob", "globex/cy"]) {
    pages.unshift(site.page(user));
    collect(pages[0]!.at("room", "r").presence());
    await site.clock.advance(500);
  }
  for (const page of pages) {
    page.close();
    await site.clock.advance(6_000);
  }
  assertEquals(seen.lists, [
    "acme: acme/ada",
    "acme: acme/ada,acme/bob",
    "nobody: acme/ada,acme/bob,globex/cy",
    "nobody: acme/ada,acme/bob",
    "acme: acme/ada",
    "acme: ",
  ]);
});

Deno.test("a call or a subscription fails, and is reported, if the option meta returns no valid meta", async () => {
  await using rooms = await openRooms({ meta: (() => Promise.resolve({ tenant: "acme" })) as never });
  const { site, seen } = rooms;
  const call = await site.http("POST", "room/r", JSON.stringify({ type: "change" }));
  const live = await site.http("GET", `room/r?live=${encodeURIComponent('{"type":"view"}')}`);
  assertEquals({ call: call.status, live: live.status, checks: seen.checks.size }, { call: 500, live: 500, checks: 0 });
  assertEquals(`${site.reports[0]?.error}`.includes("meta of the type Promise"), true);
  assertThrows(() => openGateway(site.entities, { meta: {} as never }), TypeError, "meta must be a function");
});
