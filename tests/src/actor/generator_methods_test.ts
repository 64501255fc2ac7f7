// A generator method is no handler, because its body would run in the caller.

import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { Actor, type Message, MethodActor, UnhandledMessageError } from "../../../mod.ts";
import { DurableActor, DurableMethodActor, Entities, entity, MemoryStore } from "../../../src/durable/mod.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { VirtualSystem } from "../../support/virtual.ts";

interface Call extends Message<unknown> {
  readonly type: "order" | "list" | "count";
}

/** A factory of a subclass with generator methods, as plain JavaScript can write it. */
function shopOf(Base: unknown): () => never {
  class Shop extends (Base as new (state: object) => object) {
    async *order() {
      yield "sold";
    }
    *list() {
      yield 1;
    }
    count() {
      return 1;
    }
  }
  return () => new Shop({}) as never;
}

for (const Base of [MethodActor, Actor]) {
  Deno.test(`${Base.name} refuses an ask or a tell for a generator method, and continues`, async () => {
    using log = recordLog();
    await using system = new VirtualSystem();
    const shop = system.spawn<Call>(shopOf(Base));
    await assertRejects(() => shop.send({ type: "order" }), UnhandledMessageError, "replyStream");
    await assertRejects(() => shop.send({ type: "list" }), UnhandledMessageError, "replyStream");
    log.records.length = 0;
    await shop.doSend({ type: "order" });
    assertEquals(await shop.send({ type: "count" }), 1);
    await system.clock.advance(2_000);
    assertStringIncludes(Deno.inspect(log.records, { strAbbreviateSize: Infinity }), "replyStream");
  });
}

for (const Base of [DurableMethodActor, DurableActor]) {
  Deno.test(`${Base.name} refuses an ask for a generator method, and continues`, async () => {
    await using system = new VirtualSystem();
    await using entities = await Entities.open(system, { store: new MemoryStore() });
    const Shops = entity<Call>("shop");
    entities.host(Shops, shopOf(Base));
    await assertRejects(() => entities.at(Shops, "a").send({ type: "order" }), UnhandledMessageError, "replyStream");
    assertEquals(await entities.at(Shops, "a").send({ type: "count" }), 1);
  });
}
