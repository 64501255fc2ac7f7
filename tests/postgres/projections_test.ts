import { assertEquals } from "@std/assert";
import { systemClock } from "@cinema/cinema";
import { add, Balance, Kept, live } from "../src/durable/accounts.ts";
import { inStore } from "./clients.ts";

const KEYS = ["ada", "bob", "cy", "dan"];

for (const isAwaited of [true, false]) {
  Deno.test(`Events are retained for a projection in shards that it has never read (caught up: ${isAwaited})`, () =>
    inStore(async ({ store }) => {
      const clock = systemClock;
      await live(store, async (entities) => {
        await using projection = entities.project("table", Kept, Balance, () => {});
        if (isAwaited) await projection.caughtUp();
      }, clock);
      await live(store, async (entities) => {
        for (const key of KEYS) await entities.at(Kept, key).send(add(1));
        for (const key of KEYS) await entities.at(Kept, key).send({ type: "close", to: "heir" });
      }, clock);
      assertEquals((await store.compact({ onlyDeleted: false })).heldBackBy, ["table"]);
      await live(store, async (entities) => {
        const keys: string[] = [];
        await using projection = entities.project("table", Kept, Balance, (events) => {
          for (const { key, event } of events) if (event.type === "~deleted") keys.push(key);
        });
        await Promise.all(KEYS.map((key) => entities.at(Kept, key).send({ type: "list" })));
        await projection.caughtUp();
        assertEquals(keys.sort(), KEYS);
      }, clock);
    }, { shards: 4 }));
}

Deno.test("Without a node, a projection gets one batch at a time, whatever shards they come from", () =>
  inStore(({ store }) =>
    live(store, async (entities) => {
      await Promise.all(Array.from({ length: 20 }, (_, key) => entities.at(Kept, `${key}`).send(add(1))));
      let total = 0;
      await using projection = entities.project("total", Kept, Balance, async (events) => {
        const before = total;
        await systemClock.yield();
        total = before + events.length;
      });
      await projection.caughtUp();
      assertEquals(total, 20);
    }, systemClock), { shards: 8 }));
