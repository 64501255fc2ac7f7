// Messages that repeat an idempotency key. `messages/idempotency_cache_test.ts` tests the cache of their replies.

import { assertEquals, assertRejects } from "@std/assert";
import { ActorFailedError } from "../../../../mod.ts";
import { type Entities, NotStoredError } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { add, live, Plain } from "../accounts.ts";
import { FaultyStore } from "../faulty_store.ts";
import { hostLog, Logs } from "./scripted_log.ts";

const NO_JITTER = { next: () => 0, bytes: (length: number) => new Uint8Array(length) };

test("a duplicate message gets the stored reply after a reload, even if the handler would now fail", () =>
  live(new AuditedStore(), async (entities, clock) => {
    hostLog(entities, {
      a: (_, write, lines) => {
        if (lines.length > 0) throw new Error("It is paid already");
        write("paid");
      },
    });
    const pay = (idempotencyKey: string) => entities.at(Logs, "log", { idempotencyKey }).send({ type: "a" });
    await pay("1");
    await clock.advance(5_000);
    assertEquals(await pay("1"), ["paid"]);
    await assertRejects(() => pay("2"), ActorFailedError);
    await clock.advance(86_400_000);
    await assertRejects(() => pay("1"), ActorFailedError);
  }));

test("the error of a message with an idempotency key does not expose an earlier uncommitted change", async () => {
  const clock = new ManualClock();
  const store = new FaultyStore(new AuditedStore(), clock, NO_JITTER);
  await live(store, async (entities) => {
    store.pauseMs = 10;
    store.fault = () => "full";
    entities.at(Plain, "ada").trySend(add(1));
    await clock.advance(15);
    const ada = entities.at(Plain, "ada", { idempotencyKey: "1" });
    await Promise.all([assertRejects(() => ada.send(add(666)), NotStoredError), clock.advance(100)]);
  }, clock);
});

for (const isClosing of [false, true]) {
  Deno.test(`tells queued behind a duplicate message run in order${isClosing ? ", also during close()" : ""}`, async () => {
    const store = new AuditedStore();
    const numbers = Array.from({ length: 200 }, (_, n) => 1_000 + n);
    await live(store, (entities) => entities.at(Plain, "ada", { idempotencyKey: "k" }).send(add(1)));
    await live(store, async (entities, clock) => {
      const ada = entities.at(Plain, "ada");
      await ada.send({ type: "list" });
      const repeated = entities.at(Plain, "ada", { idempotencyKey: "k" }).send(add(1));
      for (const n of numbers) {
        ada.trySend(add(n));
        if (!isClosing) await undefined;
      }
      await (isClosing ? entities.close() : clock.advance(1));
      assertEquals(await repeated, 1);
    });
    assertEquals(await live(store, (entities) => entities.at(Plain, "ada").send({ type: "list" })), [1, ...numbers]);
  });
}

Deno.test("asks queued behind a duplicate message get outcomes that the duplicate has not affected", async () => {
  const store = new AuditedStore();
  const keyed = (entities: Entities) => entities.at(Plain, "ada", { idempotencyKey: "k" }).send(add(1));
  await live(store, keyed);
  await live(store, async (entities) => {
    const ada = entities.at(Plain, "ada");
    await ada.send(add(0));
    const asks = [keyed(entities), ...[2, 0, 13, 666, 4].map((n) => ada.send(add(n)))];
    const outcomes = await Promise.all(asks.map((ask) => ask.catch((error) => (error.cause ?? error).message)));
    assertEquals(outcomes, [1, 3, 3, "Bad luck after 2", "A bug after 2", 7]);
  });
});
