// Ordinary actors by key, in one process.

import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { Actor, type Context, MailboxClosedError, type Message } from "../../../../mod.ts";
import { DurableActor, Entities, entity } from "../../../../src/durable/mod.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { VirtualSystem } from "../../../support/virtual.ts";

interface Add extends Message<string> {
  readonly type: "add";
  readonly n: number;
}
const Sums = entity<Add>("sum");
const add = (n: number): Add => ({ type: "add", n });

class Sum extends Actor<Add> {
  readonly #key: string;
  #sum = 0;
  constructor(key: string) {
    super();
    this.#key = key;
  }
  add({ n }: Add): string {
    return `${this.#key}: ${this.#sum += n}`;
  }
}

Deno.test("an in-memory actor starts on its first message and loses its state after the idle timeout", async () => {
  await using system = new VirtualSystem();
  await using entities = await Entities.open(system);
  entities.hostInMemory(Sums, (key) => new Sum(key), { idleTimeout: 1_000 });
  assertEquals(await entities.at(Sums, "b").send(add(1)), "b: 1");
  assertEquals(await entities.at(Sums, "a").send(add(1)), "a: 1");
  assertEquals(await entities.at(Sums, "a").send(add(1)), "a: 2");
  assertEquals(await Array.fromAsync(entities.keys(Sums)), ["a", "b"]);
  await system.clock.advance(2_100);
  assertEquals(await Array.fromAsync(entities.keys(Sums)), []);
  assertEquals(await entities.at(Sums, "a").send(add(1)), "a: 1");
});

Deno.test("an actor listed in `always` starts without a message and restarts after a failure", async () => {
  await using system = new VirtualSystem({ onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system);
  const polls: string[] = [];
  class Poller extends Actor<Add> {
    readonly #key: string;
    constructor(key: string) {
      super();
      this.#key = key;
    }
    override started(ctx: Context<Add>): void {
      ctx.runInterval(10_000, add(0));
    }
    add({ n }: Add): string {
      if (n > 0) throw new Error("It breaks");
      return `${polls.push(this.#key)}`;
    }
  }
  entities.hostInMemory(Sums, (key) => new Poller(key), { always: ["mail"], idleTimeout: 1_000 });
  await system.clock.advance(35_000);
  assertEquals(polls, ["mail", "mail", "mail"]);
  await assertRejects(() => entities.at(Sums, "mail").send(add(1)));
  await system.clock.advance(11_000);
  assertEquals(polls.length, 4);
});

Deno.test("a durable actor is not hosted without a store, and the error says what to do", async () => {
  await using system = new VirtualSystem();
  await using entities = await Entities.open(system);
  class Kept extends DurableActor<Add, { n: number }> {
    add(): string {
      return "";
    }
  }
  const host = () => entities.host(Sums, () => new Kept({ n: 0 }));
  assertThrows(host, TypeError, "open the entities with a store, or use hostInMemory()");
  await assertRejects(() => entities.at(Sums, "a").send(add(1)), MailboxClosedError, '"sum" is not hosted here');
});

Deno.test("hostInMemory() works with a store, and throws for a kind that is already hosted", async () => {
  await using system = new VirtualSystem();
  await using entities = await Entities.open(system, { store: new AuditedStore() });
  entities.hostInMemory(Sums, (key) => new Sum(key));
  assertEquals(await entities.at(Sums, "a").send(add(2)), "a: 2");
  assertThrows(() => entities.hostInMemory(Sums, (key) => new Sum(key)), TypeError, 'Cannot host "sum" twice');
});

Deno.test("an ordinary actor gets the fields of a message that has an idempotency key", async () => {
  await using system = new VirtualSystem();
  await using entities = await Entities.open(system);
  entities.hostInMemory(Sums, (key) => new Sum(key));
  const sum = entities.at(Sums, "a", { idempotencyKey: "1" });
  sum.trySend(add(1));
  await sum.doSend(add(2));
  assertEquals(await sum.send(add(4)), "a: 7");
});
