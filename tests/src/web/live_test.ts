import { assertEquals } from "@std/assert";
import { ask } from "../../../mod.ts";
import { DurableMethodActor, entity } from "../../../src/durable/mod.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { collect, Site } from "./site.ts";

class Room extends DurableMethodActor<{ title: string; createdAt: Date }> {
  title(): string {
    return this.state.title;
  }
  view(): object {
    return { ...this.state };
  }
}
const Rooms = entity<Room>("room");

Deno.test("a live query warns once, and only if it causes a new actor to be stored", async () => {
  using log = recordLog();
  await using site = new Site();
  await site.start("a", {
    kinds: ({ expose, accept }) => ({
      room: expose(Rooms, { allow: () => true, live: { title: accept(), view: accept() } }),
    }),
  }, (entities) => entities.host(Rooms, () => new Room({ title: "", createdAt: new Date() })));
  await site.run(ask(site.entities.at(Rooms, "stored")).view());
  for (const [key, type] of Object.entries({ stored: "view", unread: "title", first: "view", second: "view" })) {
    collect(site.page("ada").at("room", key).live({ type }));
    await site.clock.advance(1_000);
  }
  assertEquals(log.records.map(({ code, subject }) => [code, subject]), [["stored-by-question", "/room/first"]]);
});
