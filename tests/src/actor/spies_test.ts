// Methods that a test has wrapped with `spy` or `stub` of `@std/testing`.

import { assertEquals } from "@std/assert";
import { ActorSystem, ask, MethodActor } from "../../../mod.ts";
import { DurableMethodActor, Entities, entity, MemoryStore } from "../../../src/durable/mod.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { spy, stub } from "../../support/std_testing.ts";

class Catalog extends MethodActor {
  list({ limit = 10 }: { limit?: number }): number {
    return limit;
  }
}

Deno.test("a spied method gets its field defaults when it is called without an argument", async () => {
  using list = spy(Catalog.prototype, "list");
  await using system = new ActorSystem();
  const catalog = ask(system.spawn(() => new Catalog()));
  assertEquals(await catalog.list(), 10);
  assertEquals(await catalog.list({ limit: 3 }), 3);
  assertEquals(list.calls.map(({ args }) => args[0]), [{}, { limit: 3 }]);
});

Deno.test("a stub on an instance gets an empty object when it is called without an argument", async () => {
  const actor = new Catalog();
  using _list = stub(actor, "list", ({ limit = 20 }: { limit?: number }) => limit);
  await using system = new ActorSystem();
  assertEquals(await ask(system.spawn(() => actor)).list(), 20);
});

Deno.test("a spied method of a durable actor gets its field defaults when it is called without an argument", async () => {
  class Counter extends DurableMethodActor<{ total: number }> {
    add({ n = 1 }: { n?: number }): number {
      this.state.total += n;
      return this.state.total;
    }
  }
  const Counters = entity<Counter>("counter");
  using _add = spy(Counter.prototype, "add");
  await using system = new ActorSystem({ clock: new ManualClock() });
  await using entities = await Entities.open(system, { store: new MemoryStore() });
  entities.host(Counters, () => new Counter({ total: 0 }));
  assertEquals(await ask(entities.at(Counters, "a")).add(), 1);
});

Deno.test("a default for the whole argument applies under a spy, in untyped code", async () => {
  class Unchecked extends MethodActor {
    list = (({ limit } = { limit: 5 }) => limit) as unknown as (_: object) => number;
  }
  const actor = new Unchecked();
  using _list = spy(actor, "list");
  await using system = new ActorSystem();
  assertEquals(await ask(system.spawn(() => actor)).list(), 5);
});
