// Actors whose messages are their methods, and calls by `ask` and `tell`.

import { assertEquals, assertRejects, assertStrictEquals, assertThrows } from "@std/assert";
import {
  Actor,
  ActorSystem,
  ask,
  type ContextOf,
  type Message,
  MethodActor,
  pool,
  tell,
  UnhandledMessageError,
} from "../../mod.ts";
import { ManualClock } from "../../src/testing/mod.ts";

class Pet extends MethodActor {
  readonly #fields = { type: "dog" };
  #ticks = 0;
  update(patch: { name: string }) {
    return Object.assign(this.#fields, patch);
  }
  page({ limit = 10 }: { limit?: number }) {
    return limit;
  }
  tick(_: object, ctx: ContextOf<Pet>) {
    return `${ctx.id} ${++this.#ticks}`;
  }
  hang(): Promise<void> {
    return new Promise(() => {});
  }
}

Deno.test("a method gets the fields of its message without the type, however that is sent", async () => {
  await using system = new ActorSystem();
  const addr = system.spawn(() => new Pet());
  assertEquals(await ask(addr).update({ name: "Rex" }), { type: "dog", name: "Rex" });
  assertEquals(await addr.send({ type: "update", name: "Bo" }), { type: "dog", name: "Bo" });
  addr.trySend({ type: "update", name: "Max" });
  await addr.doSend({ type: "tick" });
  assertEquals(await ask(pool([addr])).tick(), `${addr.id} 2`);
  assertEquals(await addr.send({ type: "update" } as never), { type: "dog", name: "Max" } as never);
});

Deno.test("a call without fields gets the defaults of the fields, or in unchecked code that of the parameter", async () => {
  class Unchecked extends MethodActor {
    page = ((options: { limit: number } = { limit: 5 }) => options.limit) as unknown as (_: object) => number;
  }
  await using system = new ActorSystem();
  const pet = ask(system.spawn(() => new Pet()));
  assertEquals([await pet.page(), await pet.page({}), await pet.page({ limit: 3 })], [10, 10, 3]);
  assertEquals(await ask(system.spawn(() => new Unchecked())).page(), 5);
});

Deno.test("a method sees the defaults on the prototype of a message, as protobufjs has them", async () => {
  await using system = new ActorSystem();
  const message = Object.assign(Object.create({ limit: 0 }), { type: "page" });
  assertEquals<unknown>(await system.spawn(() => new Pet()).send(message), 0);
});

Deno.test("ask calls an actor with typed messages, whose handler gets the type", async () => {
  type Echo = Message<unknown> & { type: "echo"; n: number };
  class Echoing extends Actor<Echo> {
    echo = (message: Echo) => message;
  }
  await using system = new ActorSystem();
  assertEquals(await ask(system.spawn(() => new Echoing())).echo({ n: 1 }), { type: "echo", n: 1 });
});

Deno.test("a call refuses an argument that a message cannot carry, and names the method", async () => {
  await using system = new ActorSystem();
  const pet = ask(system.spawn(() => new Pet()));
  for (
    const wrong of [1, "Rex", null, [], new Map(), new (class {})(), () => {}, { type: "cat" }, { type: "update" }]
  ) {
    await assertRejects(() => pet.update(wrong as never), TypeError, "Cannot call update()");
  }
  assertThrows(() => ask({ id: "/order/1", start() {} } as never), TypeError, "use address.ask(message)");
  assertThrows(() => ask({ start() {} } as never), TypeError, "@cinema/cinema/client");
  assertThrows(() => ask(undefined as never), TypeError, "Cannot ask undefined");
});

Deno.test("a call passes its options on, and one of a missing method is unhandled", async () => {
  await using system = new ActorSystem();
  const pet = ask(system.spawn(() => new Pet(), { stopTimeout: 0 }));
  await assertRejects(() => (pet as never as { bark(): Promise<void> }).bark(), UnhandledMessageError);
  await assertRejects(() => pet.hang({}, { signal: AbortSignal.abort(new Error("Too late")) }), Error, "Too late");
});

Deno.test("awaiting, printing or serializing the methods sends nothing", async () => {
  const sent: unknown[] = [];
  const methods = ask({ send: (message: unknown) => sent.push(message), doSend() {} } as never);
  assertStrictEquals(await Promise.resolve(methods), methods);
  assertEquals([JSON.stringify(methods), `${methods}`], ["{}", "[object Object]"]);
  Deno.inspect(methods);
  assertEquals(sent, []);
});

Deno.test("tell waits for room but not for the handler, and says why a message was not sent", async () => {
  await using system = new ActorSystem({ onUnobservedFailure: () => {} });
  const addr = system.spawn(() => new Pet(), { capacity: 1, stopTimeout: 0 });
  const pet = tell(addr);
  assertEquals([await pet.tick(), await ask(addr).tick()], ["sent", `${addr.id} 2`]);
  assertEquals([await pet.hang(), await pet.tick()], ["sent", "sent"]);
  const stop = new AbortController();
  const waiting = pet.tick({}, { signal: stop.signal });
  stop.abort();
  assertEquals(await waiting, "aborted");
  await system.stop(addr);
  assertEquals(await pet.tick(), "closed");
  await assertRejects(() => pet.update("Rex" as never), TypeError, "Cannot call update()");
  assertThrows(() => tell(undefined as never), TypeError, "Cannot tell undefined");
});

Deno.test("a refused argument is named for what it is", async () => {
  class Rename {
    name = "Rex";
  }
  await using system = new ActorSystem();
  const pet = ask(system.spawn(() => new Pet()));
  await assertRejects(() => pet.update(new Rename()), TypeError, "not an instance of Rename");
  await assertRejects(() => pet.update("Rex" as never), TypeError, "not an instance of String");
});

Deno.test("a wrapper that names its first parameter gets an object, and one that does not leaves a default in force", async () => {
  const ownDefaults = ({ limit = 10 }: { limit?: number }) => limit;
  const wholeDefault = ({ limit }: { limit?: number } = { limit: 5 }) => limit;
  class Wrapped extends MethodActor {
    named = (fields: object) => ownDefaults(fields);
    spread = (...args: [object]) => wholeDefault(...args);
  }
  await using system = new ActorSystem();
  const wrapped = ask(system.spawn(() => new Wrapped()));
  assertEquals([await wrapped.named(), await wrapped.spread()], [10, 5]);
});

Deno.test("what ask() returns, used as an address, names the remedy", async () => {
  await using system = new ActorSystem();
  const pet = ask(system.spawn(() => new Pet())) as never;
  const remedy = "Pass the address that spawn() returned";
  class Keeper extends MethodActor {
    keep(_: object, ctx: ContextOf<Keeper>): void {
      assertThrows(() => ctx.watch(pet), TypeError, remedy);
      assertThrows(() => ctx.stopChild(pet), TypeError, remedy);
    }
  }
  await ask(system.spawn(() => new Keeper())).keep();
  await assertRejects(() => system.stop(pet), TypeError, remedy);
  assertThrows(() => system.register("pet", pet), TypeError, remedy);
  await assertRejects(() => tell<Message & { type: "tick" }>(pet).tick(), TypeError, "Use the address, not what ask()");
});

Deno.test("a timeout's error shows where options go, if the message has a field of that name", async () => {
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock });
  const pet = ask(system.spawn(() => new Pet(), { stopTimeout: 0 }));
  const calls = [pet.hang({ timeout: 60_000 }), pet.hang({}, { timeout: 10 })];
  const hints = calls.map((call) => call.catch(({ message }) => message.endsWith("hang({}, { timeout })")));
  await clock.advance(6_000);
  assertEquals(await Promise.all(hints), [true, false]);
  await Promise.all([system.shutdown(), clock.advance(1)]);
});
