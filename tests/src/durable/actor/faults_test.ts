// What becomes of changes when the store is slow, the time of day jumps, or everything ends in the middle.

import { assert, assertEquals, assertRejects } from "@std/assert";
import { ActorSystem, AskTimeoutError, MessageError } from "../../../../mod.ts";
import { Entities, MemoryStore } from "../../../../src/durable/mod.ts";
import { ManualClock, SeededRandom } from "../../../../src/testing/mod.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { add, Kept, KeptAccount, live, Plain, PlainAccount } from "../accounts.ts";
import { FaultyStore } from "../faulty_store.ts";

Deno.test("while the store hangs for a minute, senders get an unknown outcome and no change is lost or duplicated", async () => {
  const clock = new ManualClock();
  const store = new FaultyStore(new MemoryStore({ forgets: false }), clock, new SeededRandom(1));
  await live(store, async (entities) => {
    const visits = (id: number) => entities.at(Plain, "visits", { idempotencyKey: `${id}` });
    const first = visits(0).send(add(1));
    await clock.advance(100);
    assertEquals(await first, 1);
    store.pauseMs = 60_000;
    const asked = Array.from({ length: 500 }, (_, at) => visits(at + 1).send(add(1)));
    const told = Promise.allSettled(asked);
    await clock.advance(40_000);
    for (const answer of await told) {
      assert(answer.status === "rejected" && answer.reason instanceof AskTimeoutError);
      assertEquals(answer.reason.outcome, "unknown");
    }
    store.pauseMs = 0;
    await clock.advance(100_000);
    // With its key each can ask again, and the actor, which has rested since, looks once for each answer.
    const again = Promise.all(asked.map((_, at) => visits(at + 1).send(add(1))));
    await clock.advance(4_000);
    assertEquals((await again).toSorted((a, b) => a - b), asked.map((_, at) => at + 2));
    const list = entities.at(Plain, "visits").send({ type: "list" });
    await clock.advance(100);
    assertEquals((await list).length, 501);
  }, clock);
});

Deno.test("setting the wall clock back leaves timers unchanged, and setting it forward makes them due", async () => {
  const { now } = Date;
  const hours = (n: number) => n * 3_600_000;
  try {
    await using system = new ActorSystem();
    await using entities = await Entities.open(system, { store: new AuditedStore() });
    entities.host(Kept, () => new KeptAccount());
    const [ada, bob] = [entities.at(Kept, "ada"), entities.at(Kept, "bob")];
    await ada.send({ type: "later", ms: 30, n: 1 });
    await bob.send({ type: "later", ms: hours(1), n: 1 });
    for (const jump of [hours(-24), hours(24)]) {
      Date.now = () => now() + jump;
      const { length } = await ada.send({ type: "list" });
      await ada.send({ type: "later", ms: 30, n: 1 });
      while ((await ada.send({ type: "list" })).length === length) await system.clock.yield();
      assertEquals(await bob.send({ type: "list" }), jump < 0 ? [] : [1]);
    }
  } finally {
    Date.now = now;
  }
});

Deno.test("close() under load acknowledges or rejects every change, and stores all acknowledged ones", async () => {
  for (let moment = 0; moment < 25; moment++) {
    const clock = new ManualClock();
    const memory = new AuditedStore();
    const store = new FaultyStore(memory, clock, new SeededRandom(moment));
    const system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
    const entities = await Entities.open(system, { store });
    for (const [kind, make] of [[Plain, () => new PlainAccount()], [Kept, () => new KeptAccount()]] as const) {
      entities.host(kind, make);
    }
    let answered = 0;
    const clients = [Plain, Kept].flatMap((kind) =>
      Array.from({ length: 5 }, async () => {
        for (;;) {
          try {
            await entities.at(kind, "ada").send({ type: "pay", to: "bob", n: 1 });
            answered++;
          } catch (error) {
            return error;
          }
        }
      })
    );
    await clock.advance(moment * 3);
    const closed = entities.close();
    await clock.advance(1_000);
    await closed;
    for (const error of await Promise.all(clients)) {
      assert(error instanceof MessageError, `${error}`);
      assertEquals(error.outcome, "not-delivered", `${error}`);
    }
    await system.shutdown();
    const after = new ManualClock();
    await live(memory, async (entities) => {
      await after.advance(100);
      for (const key of ["ada", "bob"]) {
        const lists = [Plain, Kept].map((kind) => entities.at(kind, key).send({ type: "list" }));
        assertEquals((await Promise.all(lists)).flat().length, answered, `${key}, closed after ${moment * 3} ms`);
      }
    }, after);
  }
  // What comes later is refused as well.
  const system = new ActorSystem({ clock: new ManualClock() });
  const entities = await Entities.open(system, { store: new AuditedStore() });
  entities.host(Plain, () => new PlainAccount());
  await entities.close();
  await assertRejects(() => entities.at(Plain, "ada").send(add(1)), MessageError, "are closed");
  await system.shutdown();
});
