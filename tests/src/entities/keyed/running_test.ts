// `entities.running` and `entities.locate` in one process: their arguments, a close, and a hot reload.

import { assertEquals, assertRejects } from "@std/assert";
import { ActorSystem, ask, MailboxClosedError, MethodActor } from "../../../../mod.ts";
import { DurableMethodActor, Entities, entity, workflow } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { inFolder } from "../../../support/folder.ts";
import { needs } from "../../../support/permissions.ts";
import { test } from "../../../support/pure.ts";

needs("read", "write");

class Room extends MethodActor {
  open(): void {}
}
const Rooms = entity<Room>("room");

async function openRooms(entities: Entities, keys: string[], options = {}): Promise<Entities> {
  entities.hostInMemory(Rooms, () => new Room(), options);
  for (const key of keys) await ask(entities.at(Rooms, key)).open();
  return entities;
}

test("both methods start no actor, and keep none from being idle", async () => {
  const clock = new ManualClock();
  await using system = new ActorSystem({ clock });
  await using entities = await openRooms(await Entities.open(system, {}), ["b", "a"], { idleTimeout: 100 });
  await clock.advance(90);
  assertEquals(await entities.locate(Rooms, "a"), { key: "a", node: undefined });
  assertEquals(await entities.locate(Rooms, "c"), undefined);
  assertEquals(await Array.fromAsync(entities.running(Rooms), ({ key }) => key), ["a", "b"]);
  await clock.advance(20);
  assertEquals(await Array.fromAsync(entities.running(Rooms)), []);
});

test("both methods refuse a durable kind, a workflow, and a kind that is not hosted", async () => {
  await using entities = await Entities.open();
  class Counter extends DurableMethodActor<object> {
    read(): void {}
  }
  const Counters = entity<Counter>("counter");
  entities.host(Counters, () => new Counter({}));
  const refusals = [
    [Counters, "Use keys() for durable actors"],
    [workflow("order", () => Promise.resolve()), "list() for workflows"],
    [Rooms, "Call hostInMemory() first"],
  ] as const;
  for (const [kind, says] of refusals) {
    await assertRejects(() => entities.locate(kind, "1"), TypeError, says);
    await assertRejects(() => entities.running(kind).next(), TypeError, says);
  }
});

test("both methods refuse a key that is no string, and unknown or invalid options", async () => {
  await using entities = await openRooms(await Entities.open(), []);
  const list = (options: object) => () => entities.running(Rooms, options).next();
  await assertRejects(() => entities.locate(Rooms, null as never), TypeError, "A key must be");
  await assertRejects(() => entities.locate(Rooms, "a", { prefix: "" } as never), TypeError, "prefix");
  await assertRejects(() => entities.locate(Rooms, "a", { timeout: -1 }), RangeError, "timeout");
  await assertRejects(list({ key: "a" }), TypeError, "locate(kind, key)");
  // A missing parameter of a URL is null.
  await assertRejects(list({ after: null }), TypeError, "Cannot use null as after");
  await assertRejects(list({ prefix: 7 }), TypeError, "Cannot use 7 as prefix");
  for (const limit of [null, "5", -1, NaN]) await assertRejects(list({ limit }), RangeError, "limit");
});

test("a signal ends a listing between two keys", async () => {
  await using entities = await openRooms(await Entities.open(), ["a", "b"]);
  const controller = new AbortController();
  const listing = entities.running(Rooms, { signal: controller.signal });
  await listing.next();
  controller.abort(new Error("Enough"));
  await assertRejects(() => listing.next(), Error, "Enough");
  await assertRejects(() => entities.locate(Rooms, "a", { signal: controller.signal }), Error, "Enough");
});

test("a close fails a listing, instead of cutting it short", async () => {
  const entities = await openRooms(await Entities.open(), ["a", "b"]);
  const listing = entities.running(Rooms);
  await listing.next();
  await entities.close();
  await assertRejects(() => Array.fromAsync(listing), MailboxClosedError, "running keys");
  await assertRejects(() => entities.locate(Rooms, "a"), MailboxClosedError, "running keys");
});

Deno.test("after a hot reload, a listing continues behind its last key, within its limit", async () => {
  await inFolder(async (folder) => {
    const before = await openRooms(await Entities.open(`${folder}/app.db`), ["a", "b"]);
    const listing = before.running(Rooms, { limit: 3 });
    await listing.next();
    await using after = await Entities.open(`${folder}/app.db`);
    await using _ = before;
    // The new code has not hosted the kind yet, so the calls wait, unless their signal ends that.
    const controller = new AbortController();
    const aborted = before.running(Rooms, { signal: controller.signal }).next();
    const found = before.locate(Rooms, "a");
    controller.abort(new Error("Enough"));
    await assertRejects(() => aborted, Error, "Enough");
    after.hostInMemory(Rooms, () => new Room(), { always: ["a", "c", "d", "e"] });
    assertEquals((await found)?.key, "a");
    assertEquals(await Array.fromAsync(listing, ({ key }) => key), ["c", "d"]);
  });
});
