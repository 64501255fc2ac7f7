// The guarantees that the guide makes for every store, each with a check.

import { assertEquals, assertRejects } from "@std/assert";
import { Rejection } from "../../../mod.ts";
import { type Entities, NotStoredError, type Store } from "../../../src/durable/mod.ts";
import type { ManualClock } from "../../../src/testing/spi.ts";
import type { Batch } from "../../../src/store/batch.ts";
import type { Fault } from "./faulty_store.ts";
import { type AccountMessage, add, live, type Plain } from "./accounts.ts";

/** A store whose next commits can be refused. */
type RefusingStore = Store & { fault: (batch: Batch) => Fault | undefined };

/** Each guarantee, and a check that works for both plain and event-sourced actors. */
export const GUARANTEES: [
  sentence: string,
  check: (kind: typeof Plain, store: RefusingStore, clock: ManualClock) => Promise<void>,
][] = [];

function guarantee(...one: typeof GUARANTEES[number]): void {
  GUARANTEES.push(one);
}

const DAY = 86_400_000;

/** Makes the next `count` commits fail with a full disk. */
function failNext(store: RefusingStore, count: number): void {
  store.fault = () => count-- > 0 ? "full" : undefined;
}

// ------------------------------------------------------------------------------------------- what the design promises

guarantee("An answered change is stored, and is there after any crash of the process.", async (kind, store) => {
  for (const expected of [1, 2, 3]) {
    await live(store, async (entities) => assertEquals(await entities.at(kind, "ada").send(add(1)), expected));
  }
});

guarantee(
  "A change that is reported as not stored has not happened, and it is safe to send it again.",
  (kind, store) =>
    live(store, async (entities) => {
      const ada = entities.at(kind, "ada");
      assertEquals(await ada.send(add(1)), 1);
      failNext(store, 1);
      const answers = await Promise.allSettled([ada.send(add(2)), ada.send(add(3)), ada.send({ type: "list" })]);
      assertEquals(answers.map((answer) => answer.status === "rejected" && answer.reason instanceof NotStoredError), [
        ...[true, true, true],
      ]);
      assertEquals(await ada.send({ type: "list" }), [1]);
      assertEquals(await ada.send(add(2)), 3);
    }),
);

guarantee(
  "An actor has one history: a process that has lost the store neither writes nor replies, even to a read.",
  (kind, store) =>
    live(store, async (first) => {
      assertEquals(await first.at(kind, "ada").send(add(1)), 1);
      await live(store, async (second) => assertEquals(await second.at(kind, "ada").send(add(1)), 2));
      await assertRejects(() => first.at(kind, "ada").send(add(1)), NotStoredError);
      await assertRejects(() => first.at(kind, "ada").send({ type: "list" }), NotStoredError);
    }),
);

guarantee(
  "Replies are linearizable: a reply reflects every change that was answered before its message was sent.",
  (kind, store) =>
    live(store, async (entities) => {
      const ada = entities.at(kind, "ada");
      for (let n = 1; n <= 5; n++) {
        const changed = ada.send(add(1));
        // Read once while the change is in flight, and once after its reply.
        const during = ada.send({ type: "list" });
        assertEquals([await changed, (await during).length, (await ada.send({ type: "list" })).length], [n, n, n]);
      }
      // Neither a reply nor a rejection may reveal a change whose commit fails.
      failNext(store, 1);
      const asked = [add(1), { type: "list" } as const, add(13)].map((message) => ada.send(message));
      const told = await Promise.allSettled<unknown>(asked);
      assertEquals(
        told.map((answer) => answer.status === "rejected" && answer.reason instanceof NotStoredError),
        [true, true, true],
      );
      assertEquals((await ada.send({ type: "list" })).length, 5);
    }),
);

guarantee(
  "A message with an idempotency key is handled once, and each sender gets the same reply for a day.",
  async (kind, store, clock) => {
    const at = (entities: Entities, idempotencyKey: string) => entities.at(kind, "ada", { idempotencyKey });
    await live(store, async (entities) => {
      assertEquals(await Promise.all([at(entities, "k").send(add(1)), at(entities, "k").send(add(1))]), [1, 1]);
      await assertRejects(() => at(entities, "r").send(add(13)), Rejection, "Bad luck");
      await assertRejects(() => at(entities, "k").send(add(2)), Rejection, "other content");
    }, clock);
    await live(store, async (entities) => {
      await clock.advance(DAY - 1);
      assertEquals(await at(entities, "k").send(add(1)), 1);
      await assertRejects(() => at(entities, "r").send(add(13)), Rejection, "Bad luck");
      await clock.advance(2);
      assertEquals(await at(entities, "k").send(add(1)), 2);
    }, clock);
  },
);

guarantee(
  "Tells are committed with their turn, and are delivered once even after weeks of downtime.",
  async (kind, store, clock) => {
    const paid = await live(store, async (entities) => {
      const ada = entities.at(kind, "ada");
      failNext(store, 1);
      await assertRejects(() => ada.send({ type: "pay", to: "bob", n: 3 }), NotStoredError);
      // All later commits fail, so the receiver cannot handle the tell in this process.
      const answer = await ada.send({ type: "pay", to: "bob", n: 5 });
      failNext(store, Infinity);
      return answer;
    }, clock);
    await clock.advance(30 * DAY);
    assertEquals(paid, -5);
    failNext(store, 0);
    await live(store, async (entities) => {
      const bob = entities.at(kind, "bob");
      // Poll, because a file-based store does not run in virtual time.
      for (let tries = 0; tries < 1_000 && (await bob.send({ type: "list" })).length === 0; tries++) {
        await clock.advance(10);
      }
      assertEquals(await bob.send({ type: "list" }), [5]);
    }, clock);
    await live(store, async (entities) => {
      const bob = entities.at(kind, "bob");
      // Poll, because a file-based store does not run in virtual time.
      for (let tries = 0; tries < 1_000 && (await bob.send({ type: "list" })).length === 0; tries++) {
        await clock.advance(10);
      }
      assertEquals(await bob.send({ type: "list" }), [5]);
    }, clock);
  },
);

guarantee(
  "Timers are committed with their turn, and fire once even after downtime.",
  async (kind, store, clock) => {
    await live(store, async (entities) => {
      const ada = entities.at(kind, "ada");
      await ada.send({ type: "later", ms: 1_000, n: 1 });
      await ada.send({ type: "later", ms: 2_000, n: 1 });
      await clock.advance(1_500);
      assertEquals(await ada.send(add(0)), 0);
      await clock.advance(1_000);
      assertEquals(await ada.send(add(0)), 1);
      await ada.send({ type: "later", ms: 1_000, n: 1 });
      await ada.send({ type: "cancel" });
      await clock.advance(2_000);
      assertEquals(await ada.send(add(0)), 1);
      await ada.send({ type: "later", ms: 1_000, n: 1 });
    }, clock);
    await clock.advance(10_000);
    await live(store, async (entities) => {
      assertEquals(await entities.at(kind, "ada").send(add(0)), 2);
      await clock.advance(10_000);
      assertEquals(await entities.at(kind, "ada").send(add(0)), 2);
    }, clock);
  },
);

// ------------------------------------------------------------------------------------------------- and what follows

guarantee(
  "A reply is what it was when the handler returned, also while commits are under way.",
  (kind, store) =>
    live(store, async (entities) => {
      const ada = entities.at(kind, "ada");
      const answers = [1, 2, 3].flatMap((n) => [ada.send(add(n)), ada.send({ type: "list" })]);
      assertEquals(await Promise.all<unknown>(answers), [1, [1], 3, [1, 2], 6, [1, 2, 3]]);
    }),
);

guarantee(
  "A handler that throws has changed nothing, whatever it throws.",
  (kind, store) =>
    live(store, async (entities) => {
      const ada = entities.at(kind, "ada");
      assertEquals(await ada.send(add(1)), 1);
      await assertRejects(() => ada.send(add(13)), Rejection, "Bad luck");
      const { cause } = await assertRejects(() => ada.send(add(666)), Error);
      assertEquals(`${cause}`, "Error: A bug after 1");
      assertEquals(await Promise.all([ada.send(add(1)), ada.send({ type: "list" })]), [2, [1, 1]]);
    }),
);

guarantee("Deleting an actor removes its state and timers, but its last tells arrive.", async (kind, store, clock) => {
  const close: AccountMessage = { type: "close", to: "bob" };
  await live(store, async (entities) => {
    const ada = entities.at(kind, "ada", { idempotencyKey: "k" });
    await entities.at(kind, "ada").send(add(7));
    await ada.send({ type: "later", ms: 10, n: 100 });
    assertEquals([await ada.send(close), await ada.send(close)], ["closed with 7", "closed with 7"]);
    await clock.advance(1_000);
    assertEquals([await entities.at(kind, "ada").send(add(0)), await entities.at(kind, "bob").send(add(0))], [0, 7]);
    assertEquals(await Array.fromAsync(entities.keys(kind)), ["bob"]);
    assertEquals(await entities.at(kind, "ada").send(add(3)), 3);
  }, clock);
  await live(store, async (entities) => assertEquals(await entities.at(kind, "ada").send(add(0)), 3), clock);
});
