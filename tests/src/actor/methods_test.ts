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
} from "../../../mod.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";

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

Deno.test("a MethodActor method receives the message's fields without `type`, for every send method", async () => {
  await using system = new ActorSystem();
  const addr = system.spawn(() => new Pet());
  assertEquals(await ask(addr).update({ name: "Rex" }), { type: "dog", name: "Rex" });
  assertEquals(await addr.send({ type: "update", name: "Bo" }), { type: "dog", name: "Bo" });
  addr.trySend({ type: "update", name: "Max" });
  await addr.doSend({ type: "tick" });
  assertEquals(await ask(pool([addr])).tick(), `${addr.id} 2`);
  assertEquals(await addr.send({ type: "update" } as never), { type: "dog", name: "Max" } as never);
});

Deno.test("a method called without an argument gets its field defaults, or its parameter default in untyped code", async () => {
  class Unchecked extends MethodActor {
    page = ((options: { limit: number } = { limit: 5 }) => options.limit) as unknown as (_: object) => number;
  }
  await using system = new ActorSystem();
  const pet = ask(system.spawn(() => new Pet()));
  assertEquals([await pet.page(), await pet.page({}), await pet.page({ limit: 3 })], [10, 10, 3]);
  assertEquals(await ask(system.spawn(() => new Unchecked())).page(), 5);
});

Deno.test("a method receives default fields from the message's prototype, as set by protobufjs", async () => {
  await using system = new ActorSystem();
  const message = Object.assign(Object.create({ limit: 0 }), { type: "page" });
  assertEquals<unknown>(await system.spawn(() => new Pet()).send(message), 0);
});

Deno.test("ask() works on a plain Actor, whose handler receives the `type` field", async () => {
  type Echo = Message<unknown> & { type: "echo"; n: number };
  class Echoing extends Actor<Echo> {
    echo = (message: Echo) => message;
  }
  await using system = new ActorSystem();
  assertEquals(await ask(system.spawn(() => new Echoing())).echo({ n: 1 }), { type: "echo", n: 1 });
});

Deno.test("ask() refuses an argument that a message cannot carry, and names the method", async () => {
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

Deno.test("ask() forwards call options, and rejects with UnhandledMessageError for a missing method", async () => {
  await using system = new ActorSystem();
  const pet = ask(system.spawn(() => new Pet(), { stopTimeout: 0 }));
  await assertRejects(() => (pet as never as { bark(): Promise<void> }).bark(), UnhandledMessageError);
  await assertRejects(() => pet.hang({}, { signal: AbortSignal.abort(new Error("Too late")) }), Error, "Too late");
});

Deno.test("awaiting, printing or serializing the ask() proxy sends nothing", async () => {
  const sent: unknown[] = [];
  const methods = ask({ send: (message: unknown) => sent.push(message), doSend() {} } as never);
  assertStrictEquals(await Promise.resolve(methods), methods);
  assertEquals([JSON.stringify(methods), `${methods}`], ["{}", "[object Object]"]);
  Deno.inspect(methods);
  assertEquals(sent, []);
});

Deno.test("tell() waits for mailbox capacity but not for the handler, and says why a message was not sent", async () => {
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

Deno.test("the error for an invalid ask() argument names the argument's class", async () => {
  class Rename {
    name = "Rex";
  }
  await using system = new ActorSystem();
  const pet = ask(system.spawn(() => new Pet()));
  await assertRejects(() => pet.update(new Rename()), TypeError, "not an instance of Rename");
  await assertRejects(() => pet.update("Rex" as never), TypeError, "not an instance of String");
});

Deno.test("the error for a payload with a field `type` says to wrap it, and a wrapped one arrives whole", async () => {
  class Hooks extends MethodActor {
    handle({ payload }: { payload: { type: string } }): string {
      return payload.type;
    }
  }
  await using system = new ActorSystem();
  const hooks = ask(system.spawn(() => new Hooks()));
  const payload = { type: "invoice.paid" };
  await assertRejects(() => hooks.handle(payload as never), TypeError, 'without "type", or wrap it: { payload }');
  assertEquals(await hooks.handle({ payload }), "invoice.paid");
});

Deno.test("a method wrapper called without an argument gets {} only if it declares a parameter", async () => {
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

Deno.test("using the ask() proxy as an address throws an error that names the fix", async () => {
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

Deno.test("an ask timeout error shows where options go if the message has a `timeout` field", async () => {
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock });
  const pet = ask(system.spawn(() => new Pet(), { stopTimeout: 0 }));
  const calls = [pet.hang({ timeout: 60_000 }), pet.hang({}, { timeout: 10 })];
  const hints = calls.map((call) => call.catch(({ message }) => message.endsWith("hang({}, { timeout })")));
  await clock.advance(6_000);
  assertEquals(await Promise.all(hints), [true, false]);
  await Promise.all([system.shutdown(), clock.advance(1)]);
});
