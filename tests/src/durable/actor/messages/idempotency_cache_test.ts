// What an actor remembers of its answers to idempotency keys.

import { assertEquals } from "@std/assert";
import { ActorSystem, ask } from "../../../../../mod.ts";
import { IdempotencyCache } from "../../../../../src/durable/actor/messages/idempotency_cache.ts";
import { idempotentTell } from "../../../../../src/durable/actor/messages/idempotent_tells.ts";
import type { TurnContext } from "../../../../../src/durable/actor/turn/turn_context.ts";
import type { IdempotencyRecord } from "../../../../../src/store/turn.ts";
import {
  type DurableContextOf,
  DurableMethodActor,
  Entities,
  entity,
  MemoryStore,
} from "../../../../../src/durable/mod.ts";
import { interceptedStore } from "../../../../../src/testing/intercepted_store.ts";
import { ManualClock } from "../../../../../src/testing/spi.ts";
import { upTo } from "../../workers.ts";

for (const [length, expected] of [[1_000, 0], [20_000, 200]] as const) {
  Deno.test(`duplicate messages read ${expected} of 200 stored replies of ${length} characters, in few round trips`, async () => {
    let [starts, sales, lookups] = [0, 0, 0];
    class Shop extends DurableMethodActor<{ sales: number }> {
      started(): void {
        starts++;
      }
      sell(): string {
        sales++;
        return `${++this.state.sales}`.padEnd(length, ".");
      }
    }
    const [Shops, clock] = [entity<Shop>("shop"), new ManualClock()];
    const store = interceptedStore(new MemoryStore({ forgets: false }), {
      async call(call, method) {
        if (method === "answered") await new Promise<void>((resolve) => (lookups++, clock.schedule(100, resolve)));
        return await call();
      },
    });
    await using system = new ActorSystem({ clock });
    await using entities = await Entities.open(system, { store });
    lookups = 0; // the shard has read its note of crashes
    entities.host(Shops, () => new Shop({ sales: 0 }));
    const sellAll = () =>
      Promise.all(upTo(200).map((n) => ask(entities.at(Shops, "tea", { idempotencyKey: `${n}` })).sell()));
    const receipts = await sellAll();
    const [repeated] = await Promise.all([sellAll(), clock.advance(500)]);
    assertEquals([repeated, starts, sales, lookups], [receipts, 1, 200, expected]);
  });
}

for (const condition of ["alone", "before another message", "after a reload"] as const) {
  Deno.test(`a burst of duplicates reads each long reply once, and does not keep it (${condition})`, async () => {
    class Shop extends DurableMethodActor<{ reports: number }> {
      report(): string {
        return `${++this.state.reports}`.padEnd(3_000, ".");
      }
    }
    const [Shops, clock] = [entity<Shop>("shop"), new ManualClock()];
    let lookups = 0;
    const store = interceptedStore(new MemoryStore({ forgets: false }), {
      commit: (commit) => new Promise<void>((resolve) => clock.schedule(30, resolve)).then(commit),
      async call(call, method) {
        if (method === "answered") await new Promise<void>((resolve) => (lookups++, clock.schedule(30, resolve)));
        return await call();
      },
    });
    await using system = new ActorSystem({ clock });
    await using entities = await Entities.open(system, { store });
    lookups = 0; // the shard has read its note of crashes
    entities.host(Shops, () => new Shop({ reports: 0 }), { idleTimeout: 60_000 });
    const report = (n: number) => ask(entities.at(Shops, "tea", { idempotencyKey: `${n % 2}` })).report();
    const [first, second] = await Promise.all([report(0), report(1), clock.advance(100)]);
    if (condition === "after a reload") await clock.advance(200_000);
    const burst = Promise.all(upTo(50).map(report));
    const other = condition === "before another message" && ask(entities.at(Shops, "tea")).report();
    await Promise.all([burst, other, clock.advance(3_000)]);
    assertEquals([new Set(await burst), lookups], [new Set([first, second]), 2]);
    await Promise.all([report(0), clock.advance(100)]);
    assertEquals(lookups, 3);
  });
}

Deno.test("a long reply is not kept after a burst of duplicates that ends with a tell", async () => {
  class Shop extends DurableMethodActor<{ reports: number }> {
    report(): string {
      return `${++this.state.reports}`.padEnd(3_000, ".");
    }
  }
  // Only the PostgreSQL inbox sends tells with idempotency keys, so this actor stores one in the same way.
  class Inbox extends DurableMethodActor<object> {
    forward(_: object, ctx: DurableContextOf<Inbox>): void {
      const tell = idempotentTell('{"type":"report"}', { id: "report daily", version: 0 });
      (ctx as unknown as TurnContext).open("forward the inbox").tells = [{ ...tell, target: "shop/tea", at: 0 }];
    }
  }
  const [Shops, Inboxes, clock] = [entity<Shop>("shop"), entity<Inbox>("inbox"), new ManualClock()];
  let lookups = 0;
  const store = interceptedStore(new MemoryStore({ forgets: false }), {
    async call(call, method) {
      if (method === "answered") await new Promise<void>((resolve) => (lookups++, clock.schedule(30, resolve)));
      return await call();
    },
  });
  await using system = new ActorSystem({ clock });
  await using entities = await Entities.open(system, { store });
  lookups = 0; // the shard has read its note of crashes
  entities.host(Shops, () => new Shop({ reports: 0 }));
  entities.host(Inboxes, () => new Inbox({}));
  const report = () => ask(entities.at(Shops, "tea", { idempotencyKey: "daily" })).report();
  await report();
  // The tell arrives while the duplicate ask is reading the reply, and shares that read.
  await Promise.all([report(), ask(entities.at(Inboxes, "shop")).forward({}), clock.advance(100)]);
  assertEquals(lookups, 1);
  await Promise.all([report(), clock.advance(100)]);
  assertEquals(lookups, 2);
});

for (const condition of ["a timer", "a timer that waits for a tell"] as const) {
  Deno.test(`a burst of duplicates beside ${condition} reads each long reply once, and does not keep it`, async () => {
    class Shop extends DurableMethodActor<{ reports: number }> {
      report(): string {
        return `${++this.state.reports}`.padEnd(3_000, ".");
      }
      remind({ ms }: { ms: number }, ctx: DurableContextOf<Shop>): void {
        ctx.runLater(ms, { type: "report" });
      }
      forward(_: object, ctx: DurableContextOf<Shop>): void {
        ctx.tell(Shops, "tea", { type: "report" });
      }
    }
    const [Shops, clock] = [entity<Shop>("shop"), new ManualClock()];
    let lookups = 0;
    const store = interceptedStore(new MemoryStore({ forgets: false }), {
      commit: (commit) => new Promise<void>((resolve) => clock.schedule(30, resolve)).then(commit),
      async call(call, method) {
        if (method === "answered") await new Promise<void>((resolve) => (lookups++, clock.schedule(30, resolve)));
        return await call();
      },
    });
    await using system = new ActorSystem({ clock });
    await using entities = await Entities.open(system, { store });
    lookups = 0; // the shard has read its note of crashes
    entities.host(Shops, () => new Shop({ reports: 0 }));
    const report = (n: number) => ask(entities.at(Shops, "tea", { idempotencyKey: `${n}` })).report();
    const [first] = await Promise.all([Promise.all(upTo(20).map(report)), clock.advance(1_000)]);
    // The timer becomes due while the burst is reading its replies. Behind a tell, it defers the duplicates.
    await Promise.all([ask(entities.at(Shops, "tea")).remind({ ms: 145 }), clock.advance(100)]);
    const forwarded = condition !== "a timer" && ask(entities.at(Shops, "coffee")).forward({});
    await clock.advance(25);
    const [repeated] = await Promise.all([Promise.all(upTo(20).map(report)), forwarded, clock.advance(3_000)]);
    assertEquals([repeated, lookups], [first, 20]);
    await Promise.all([report(0), clock.advance(100)]);
    assertEquals(lookups, 21);
  });
}

Deno.test("lookUp() counts a waiting key once, and drops earlier long answers that no longer fit", async () => {
  const [keys, ids] = [new IdempotencyCache(), ["a", "b", "c", "d"]];
  const rowOf = (id: string) => ({ id, answer: "x".repeat(900_000) }) as IdempotencyRecord;
  for (const id of ids) keys.stored(rowOf(id));
  const keptAfter = async (id: string, ...waiting: string[]) => {
    await keys.lookUp(id, waiting, (id) => Promise.resolve(rowOf(id)));
    return ids.filter((id) => keys.get(id) !== undefined).join("");
  };
  assertEquals([await keptAfter("a", "a", "a", "b"), await keptAfter("c"), await keptAfter("d")], ["ab", "abc", "d"]);
});
