// What the framework does in an actor cannot be called by a message, nor be left out by who extends its class.

import { assertEquals, assertRejects } from "@std/assert";
import { Actor, ActorSystem, type Addr, type Message, UnhandledMessageError } from "../../../mod.ts";
import { DurableActor, Entities, entity } from "../../../src/durable/mod.ts";
import { TestProbe } from "../../../src/testing/probe.ts";
import { AuditedStore } from "../../support/audited.ts";

/** Every name that an object has, or inherits from its classes and from `Object`. */
function namesIn(object: object): string[] {
  const names = new Set(["started", "stopped", "terminated"]);
  for (let part = object; part !== null; part = Object.getPrototypeOf(part)) {
    for (const name of Object.getOwnPropertyNames(part)) names.add(name);
  }
  return [...names];
}

class Hooked extends Actor {
  override started(): void {}
}

Deno.test("a message cannot invoke a member of the Actor base class", async () => {
  await using system = new ActorSystem();
  const addr = system.spawn(() => new Hooked()) as unknown as Addr<Message & { type: string }>;
  for (const type of namesIn(new Hooked())) await assertRejects(() => addr.send({ type }), UnhandledMessageError);
});

interface Count extends Message<number> {
  readonly type: "count";
}

/** Has the hooks of an ordinary actor, as one who comes from there may write them. */
class Counter extends DurableActor<Count, { n: number }> {
  constructor() {
    super({ n: 0 });
  }
  started(): void {
    this.state.n = 100;
  }
  stopped(): void {
    this.state.n = 100;
  }
  count(): number {
    return ++this.state.n;
  }
}

Deno.test("a message cannot invoke a member of DurableActor, and overriding hooks does not break persistence", async () => {
  const Counters = entity<Count>("counter");
  const store = new AuditedStore();
  for (const expected of [1, 2]) {
    await using system = new ActorSystem();
    await using entities = await Entities.open(system, { store });
    entities.host(Counters, () => new Counter());
    const counter = entities.at(Counters, "a");
    for (const type of namesIn(new Counter()).filter((name) => name !== "count")) {
      await assertRejects(() => counter.send({ type } as never), UnhandledMessageError);
    }
    // It was read from the store, and stored when it changed.
    assertEquals(await counter.send({ type: "count" }), expected);
  }
});

Deno.test("a probe records messages of any type, also those that are named like its own methods", async () => {
  await using system = new ActorSystem();
  const probe = new TestProbe<Message & { type: string }>(system);
  for (const type of [...namesIn(probe), ...namesIn(new Hooked())]) {
    await probe.addr.send({ type });
    assertEquals(await probe.receive(), { type });
  }
});
