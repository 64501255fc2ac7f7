import { assertEquals, assertLess, assertNotStrictEquals, assertRejects, assertThrows } from "@std/assert";
import { ask, CinemaError, MethodActor, registerClass } from "@cinema/cinema";
import { Entities, entity, topic } from "@cinema/cinema/keyed";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { VirtualSystem } from "../../support/virtual.ts";
import { collect, Items, range } from "./readers.ts";

test("each reader of a key gets a reset and its own copies of later values, and no other reader does", async () => {
  const Moves = topic<{ at?: Date; path: number[] }>("moves");
  const entities = await Entities.open();
  const move = { path: [1] };
  entities.publish(Moves, "a", move);
  const readers = range(1, 3).map(() => collect(entities.subscribe(Moves, "a")));
  const others = [collect(entities.subscribe(Moves, "b")), collect(entities.subscribe(Items, "a"))];
  entities.publish(Moves, "a", move);
  move.path.push(2);
  entities.publish(Moves, "a", { ...move, at: new Date(5) });
  await entities.close();
  for (const seen of readers) assertEquals(seen, ["reset", { path: [1] }, { path: [1, 2], at: new Date(5) }, "end"]);
  assertEquals(others, [["reset", "end"], ["reset", "end"]]);
  assertNotStrictEquals((readers[1]![1] as typeof move).path, (readers[2]![1] as typeof move).path);
});

test("publish() throws for a bad topic, key or value without readers, and both calls throw after a close", async () => {
  const entities = await Entities.open();
  // @ts-expect-error: The topic has another type.
  assertThrows(() => entities.publish(Items, "k", () => {}), TypeError, '"items": value is a function');
  assertThrows(() => entities.publish(Items, "k", "x".repeat(2e6)), RangeError, "the limit is 1048576");
  assertThrows(() => entities.publish(Items, "k", "\0".repeat(2e5)), RangeError, "the limit is 1048576");
  assertThrows(() => entities.publish(Items, "\0", 1), TypeError, "A key must be");
  assertThrows(() => entities.subscribe(Items, "\0"), TypeError, "A key must be");
  // @ts-expect-error: A kind is no topic.
  assertThrows(() => entities.publish(entity("kind"), "k", 1), TypeError, "topic()");
  assertThrows(() => topic<number>("a/b"), TypeError, "Cannot name a topic");
  await entities.close();
  assertThrows(() => entities.publish(Items, "k", 1), CinemaError, "closed");
  assertThrows(() => entities.subscribe(Items, "k"), CinemaError, "closed");
});

for (const [limit, count, padding] of [["items", 12_000, ""], ["characters", 20, "x".repeat(1e6)]] as const) {
  test(`a reader that is too many ${limit} behind gets one reset for them, and delays no other`, async () => {
    const entities = await Entities.open();
    const quick = entities.subscribe(Items, "k").getReader();
    const stalled = entities.subscribe(Items, "k").values();
    await Promise.all([quick.read(), stalled.next()]);
    for (const n of range(1, count)) {
      entities.publish(Items, "k", n + padding);
      assertEquals((await quick.read()).value?.kind, "value");
    }
    await entities.close();
    const rest = await Array.fromAsync(stalled, (item) => item.kind === "reset" ? "reset" : parseInt(`${item.value}`));
    assertEquals(rest, ["reset", ...range(count - rest.length + 2, count)]);
  });
}

test("reads that wait together get the items in order", async () => {
  await using entities = await Entities.open();
  const reader = entities.subscribe(Items, "k").getReader();
  await reader.read();
  const reads = range(1, 200).map(() => reader.read());
  for (const n of range(1, 200)) entities.publish(Items, "k", n);
  const values = (await Promise.all(reads)).map(({ value }) => value?.kind === "value" && value.value);
  assertEquals(values, range(1, 200));
});

test("an abort fails the stream with its reason, also before it has begun", async () => {
  await using entities = await Entities.open();
  const controller = new AbortController();
  const read = Array.fromAsync(entities.subscribe(Items, "k", { signal: controller.signal }));
  controller.abort(new Error("Enough"));
  await assertRejects(() => read, Error, "Enough");
  await assertRejects(() => Array.fromAsync(entities.subscribe(Items, "k", { signal: controller.signal })), Error);
});

test("a value that cannot be decoded fails the stream after the values before it", async () => {
  class Broken {}
  registerClass("topics.Broken", Broken, {
    encode: () => 1,
    decode(): Broken {
      throw new Error("Unreadable");
    },
  });
  const Mixed = topic<number | Broken>("mixed");
  await using entities = await Entities.open();
  const items = entities.subscribe(Mixed, "k").values();
  for (const value of [1, new Broken(), 2]) entities.publish(Mixed, "k", value);
  assertEquals([(await items.next()).value?.kind, (await items.next()).value?.kind], ["reset", "value"]);
  await assertRejects(() => items.next(), TypeError, "Unreadable");
});

test("a stopped hook can publish, and then wait for the readers, which end after a second and cannot return", async () => {
  using log = recordLog();
  const system = new VirtualSystem();
  const entities = await Entities.open(system);
  const request = Array.fromAsync(entities.subscribe(Items, "k"));
  class Listener extends MethodActor {
    override async stopped(): Promise<void> {
      entities.publish(Items, "k", "goodbye");
      await request;
      assertThrows(() => entities.subscribe(Items, "k"), CinemaError, "closed");
      entities.publish(Items, "k", "for other nodes");
    }
  }
  system.spawn(() => new Listener());
  await system.clock.settle();
  const [endedAt] = await Promise.all([system.shutdown().then(() => system.clock.now()), system.clock.advance(11_000)]);
  assertEquals(
    { items: await request, seconds: Math.round(endedAt / 1_000), logged: log.records },
    {
      items: [{ kind: "reset" }, { kind: "value", value: "goodbye" }],
      seconds: 1,
      logged: [],
    },
  );
});

test("the stopped hook of an actor by key can wait for a reader too", async () => {
  using log = recordLog();
  await using system = new VirtualSystem();
  const entities = await Entities.open(system);
  const request = Array.fromAsync(entities.subscribe(Items, "k"));
  class Listener extends MethodActor {
    listen(): void {}
    override async stopped(): Promise<void> {
      await request;
    }
  }
  const Listeners = entity<Listener>("listener");
  entities.hostInMemory(Listeners, () => new Listener());
  await ask(entities.at(Listeners, "a")).listen();
  const [endedAt] = await Promise.all([entities.close().then(() => system.clock.now()), system.clock.advance(11_000)]);
  assertLess(endedAt, 2_100);
  assertEquals(log.records, []);
});
