import {
  assert,
  assertEquals,
  assertInstanceOf,
  assertLess,
  assertLessOrEqual,
  assertRejects,
  assertStrictEquals,
  assertStringIncludes,
  assertThrows,
} from "@std/assert";
import { Actor, ActorSystem, type Context, type Message, MessageRefusedError } from "../../../../mod.ts";
import type { EventBatch } from "../../../../src/durable/feed/cache.ts";
import { feedsOf, type FeedSubscriptions } from "../../../../src/durable/feed/feed_subscriptions.ts";
import { FOLLOW_CACHE_LENGTH_MAX } from "../../../../src/durable/feed/limits.ts";
import {
  Collection,
  DurableActor,
  type DurableContext,
  Entities,
  entity,
  type EventOf,
  type Followed,
  type Migration,
  workflow,
} from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { hostRooms, join, Log, numbers, Room, Rooms, say, Tab } from "./rooms.ts";

async function open(
  host: (entities: Entities) => void = hostRooms,
  store = new AuditedStore(),
  clock = new ManualClock(1_000),
) {
  const system = new ActorSystem({ clock });
  const entities = await Entities.open(system, { store });
  host(entities);
  const close = async () => {
    await entities.close();
    await system.shutdown();
  };
  return {
    clock,
    system,
    store,
    entities,
    feeds: feedsOf(entities) as FeedSubscriptions,
    [Symbol.asyncDispose]: close,
  };
}

Deno.test("a reader gets the past and then each new event, and a resume after any cursor repeats nothing", async () => {
  await using app = await open();
  const { entities, clock } = app;
  const early = new Tab(entities, "a");
  await say(entities, "a", "1", "2");
  await say(entities, "b", "other");
  const late = new Tab(entities, "a");
  await Promise.all(numbers(3, 6).map((text) => say(entities, "a", text)));
  await clock.settle();
  assertEquals([early.seen, late.seen], [numbers(1, 6), numbers(1, 6)]);
  const resumed = early.cursors.map((after) => new Tab(entities, "a", { after }));
  await say(entities, "a", "7");
  await clock.settle();
  assertEquals(resumed.map(({ seen }) => seen), numbers(2, 7).map((from) => numbers(+from, 7)));
});

Deno.test("follow() with `last` starts at the latest events, and ignores `last` after a valid cursor", async () => {
  await using app = await open();
  const { entities, clock } = app;
  await say(entities, "a", ...numbers(1, 300));
  const options = [
    { last: 0 },
    { last: 2 },
    { last: 999 },
    { last: 1, after: "298.1000" },
    { last: 1, after: "298.7" },
  ];
  const tabs = options.map((options) => new Tab(entities, "a", options));
  await clock.settle();
  await say(entities, "a", "301");
  await clock.settle();
  const expected = [["301"], numbers(299, 301), numbers(1, 301), numbers(299, 301), ["reset", "300", "301"]];
  assertEquals(tabs.map(({ seen }) => seen), expected);
});

Deno.test("caught-up followers share each event batch, and the first batch has a cursor even if empty", async () => {
  await using app = await open();
  const { entities, feeds, clock } = app;
  await say(entities, "a", "1");
  const follow = (key: string) => {
    const batches: EventBatch[] = [];
    feeds.follow(
      Rooms,
      key,
      { last: 0 },
      { room: () => 256, events: (batch) => batches.push(batch), reset() {}, ended() {} },
    );
    return batches;
  };
  const [one, two, empty] = [follow("a"), follow("a"), follow("empty")];
  await clock.settle();
  await Promise.all([say(entities, "a", "2"), say(entities, "a", "3"), say(entities, "empty", "1", "2")]);
  await clock.settle();
  assertStrictEquals(one[1], two[1]);
  assertEquals(one[1]!.events.map(({ text }) => text), ['{"type":"said","text":"2"}', '{"type":"said","text":"3"}']);
  assertEquals([one[0]!.events, empty[0]!.events], [[], []]);
  const resumed = [
    new Tab(entities, "a", { after: one[0]!.cursor }),
    new Tab(entities, "empty", { after: empty[0]!.cursor, last: 1 }),
  ];
  await clock.settle();
  assertEquals(resumed.map(({ seen }) => seen), [["2", "3"], ["1", "2"]]);
});

Deno.test("a stalled reader delays nobody, costs no more than the cache, and later gets everything", async () => {
  await using app = await open();
  const { entities, feeds, clock } = app;
  const stall = Promise.withResolvers<void>();
  const [stalled, quick] = [new Tab(entities, "a", {}, () => stall.promise), new Tab(entities, "a")];
  await clock.settle();
  for (let from = 1; from < 3_000; from += 100) await say(entities, "a", ...numbers(from, from + 99));
  await clock.settle();
  assertEquals([stalled.seen, quick.seen], [[], numbers(1, 3_000)]);
  assertLess(feeds.cache.length, 3 * 1_024 * 125);
  stall.resolve();
  assertEquals(await stalled.until("3000"), numbers(1, 3_000));
  await Promise.all([stalled.close(), quick.close()]);
  assertEquals(feeds.cache.length, 0);
});

Deno.test("a node's event cache is bounded, and followers read evicted events from the store", async () => {
  await using app = await open();
  const { entities, feeds, clock } = app;
  const text = "x".repeat(200_000);
  const readers = numbers(1, 4).map((key) => {
    const reader = { room: 1, count: 0 };
    const events = ({ events }: EventBatch) => reader.count += events.length;
    return Object.assign(
      reader,
      feeds.follow(Rooms, key, {}, { room: () => reader.room, events, reset() {}, ended() {} }),
    );
  });
  await clock.settle();
  for (const reader of readers) reader.room = 0;
  for (const key of numbers(1, 4)) for (let n = 0; n < 90; n++) await say(entities, key, text);
  assertLessOrEqual(feeds.cache.length, FOLLOW_CACHE_LENGTH_MAX);
  for (const reader of readers) Object.assign(reader, { room: 10 }).wake();
  await clock.settle();
  assertEquals(readers.map(({ count }) => count), [90, 90, 90, 90]);
});

Deno.test("a deletion is an event, and a later reader sees nothing from before it", async () => {
  await using app = await open();
  const { entities, clock } = app;
  await say(entities, "a", "1", "2");
  const tab = new Tab(entities, "a");
  await clock.settle();
  await entities.at(Rooms, "a").send({ type: "close" });
  await say(entities, "a", "3");
  const later = [{}, { last: 9 }, { after: tab.cursors[0] }].map((options) => new Tab(entities, "a", options));
  await clock.settle();
  assertEquals(tab.seen, ["1", "2", "~deleted", "3"]);
  assertEquals(later.map(({ seen }) => seen), [["3"], ["3"], ["2", "~deleted", "3"]]);
  await Promise.all([tab, ...later].map((tab) => tab.close()));
  await clock.settle();
  assertEquals(await new Tab(entities, "a").until("3"), ["3"]);
});

Deno.test("readers get migrated events, also when they resume within one that was split", async () => {
  const [store, clock] = [new AuditedStore(), new ManualClock(1_000)];
  {
    await using old = await open(hostRooms, store, clock);
    await say(old.entities, "a", "a b c", "", "d");
    await say(old.entities, "bad", "e", "boom");
  }
  const split: Migration = {
    events: {
      said: ({ text }) => {
        if (text === "boom") throw new Error("No such word");
        return text.split(" ").filter(Boolean).map((text: string) => ({ type: "said", text }));
      },
    },
  };
  await using app = await open(
    (entities) => entities.host(Rooms, () => new Room(new Log()), { migrations: [split] }),
    store,
    clock,
  );
  await say(app.entities, "a", "e f");
  const tab = new Tab(app.entities, "a");
  const all = await tab.until("e f");
  assertEquals(all, ["a", "b", "c", "d", "e f"]);
  const resumed = tab.cursors.map((after) => new Tab(app.entities, "a", { after }));
  const bad = new Tab(app.entities, "bad");
  await clock.settle();
  assertEquals(resumed.map(({ seen }) => seen), all.map((_, index) => all.slice(index + 1)));
  assertEquals(bad.seen, ["e"]);
  assertStringIncludes(`${await bad.ended}`, 'Cannot follow /room/bad: event 2 ("said") cannot be read: ');
});

Deno.test("an idle actor is unloaded while it is followed, and following loads none", async () => {
  await using app = await open();
  const { entities, clock, system } = app;
  await say(entities, "a", "1");
  const tabs = [new Tab(entities, "a"), new Tab(entities, "b")];
  await clock.advance(200_000);
  assertEquals(system.actors, []);
  await say(entities, "a", "2");
  await clock.settle();
  assertEquals(tabs.map(({ seen }) => seen), [["1", "2"], []]);
});

Deno.test("an ordinary actor gets the events with addStream, and its stop ends the subscription", async () => {
  await using app = await open();
  const { entities, clock, system, feeds } = app;
  const heard: string[] = [];
  class Listener extends Actor {
    override started(ctx: Context<never>): void {
      ctx.addStream(entities.follow(Rooms, "a", Log), {
        item: (item: Followed<EventOf<Log>>) =>
          void (item.kind === "event" && item.event.type === "said" && heard.push(item.event.text)),
      });
    }
  }
  const listener = system.spawn(() => new Listener());
  await clock.settle();
  await say(entities, "a", "1", "2");
  await clock.settle();
  await system.stop(listener);
  await say(entities, "a", "3");
  assertEquals([heard, feeds.cache.length], [["1", "2"], 0]);
});

Deno.test("streams end with their entities or their system, and fail with their signal or when the store is taken over", async () => {
  const closing = await open();
  const tab = new Tab(closing.entities, "a");
  const stop = new AbortController();
  const aborted = new Tab(closing.entities, "a", { signal: stop.signal });
  await closing.clock.settle();
  stop.abort("enough");
  assertEquals(await aborted.ended, "enough");
  await closing.entities.at(Rooms, "a").doSend({ type: "say", texts: ["last"] });
  await closing.entities.close();
  assertEquals([await tab.ended, tab.seen], [undefined, ["last"]]);
  assertThrows(() => closing.entities.follow(Rooms, "a", Log), Error, "the entities are closed");
  await closing.system.shutdown();

  const forgotten = await open();
  const left = new Tab(forgotten.entities, "a");
  await forgotten.system.shutdown();
  assertEquals(await left.ended, undefined);

  await using first = await open();
  const events = first.entities.events;
  const fenced = new Tab(first.entities, "a");
  await using _second = await open(hostRooms, first.store);
  await assertRejects(() => say(first.entities, "a", "1"));
  assertStringIncludes(`${await fenced.ended}`, "taken over the store");
  await events.cancel();
});

interface Add extends Message<number> {
  type: "add";
  n: number;
}
interface Ask extends Message<number> {
  type: "ask";
  writes?: "row" | "timer" | "deletion";
}
const Counters = entity<Add | Ask>("counter");
class Counter extends DurableActor<Add | Ask, { total: number }> {
  readonly #rows = new Collection<string, number>(this, "rows");
  add({ n }: Add): number {
    return this.state.total += n;
  }
  ask({ writes }: Ask, ctx: DurableContext<Add | Ask>): number {
    if (writes === "row") this.#rows.set("a", 100);
    if (writes === "timer") ctx.runLater(1, { type: "add", n: 100 });
    if (writes === "deletion") ctx.delete();
    return this.state.total + (this.#rows.get("a") ?? 0);
  }
}
const hostCounters = (entities: Entities) => entities.host(Counters, () => new Counter({ total: 0 }));
const Tickers = entity<Add | Ask>("ticker");
class Ticker extends Actor<Add | Ask> {
  #total = 0;
  add({ n }: Add, ctx: Context<Add | Ask>): number {
    if (n > 1) ctx.runLater(500, { type: "add", n: 1 });
    return this.#total += n;
  }
  ask(): number {
    return this.#total;
  }
}

Deno.test("follow() throws a helpful error for a kind without events or an invalid cursor", async () => {
  const Jobs = workflow<number, number>("job");
  await using app = await open((entities) => {
    hostRooms(entities);
    hostCounters(entities);
    entities.hostInMemory(Tickers, () => new Ticker());
    entities.host(Jobs, (n) => Promise.resolve(n));
  });
  const { entities } = app;
  class Other {
    happened(): void {}
  }
  assertThrows(() => entities.follow(Counters, "a", Log), TypeError, "its state has no events");
  assertThrows(() => entities.follow(Tickers, "a", Log), TypeError, "hosted in memory");
  assertThrows(() => entities.follow(Jobs, "a", Log), TypeError, "output()");
  assertThrows(() => entities.follow(Rooms, "a", Other), TypeError, "not an instance of Other");
  assertThrows(() => entities.follow(Rooms, "a", { last: 1 } as never), TypeError, "the class of its state");
  assertThrows(() => entities.follow({ name: "absent" }, "a", Log), TypeError, "host it first");
  for (const after of ["", "1", "-1.1", "1.1.0", "0.5", "1.1\n", null, 3]) {
    assertThrows(() => entities.follow(Rooms, "a", Log, { after: after as string }), TypeError, "Cannot resume after");
  }
  for (const last of [-1, 0.5, NaN]) assertThrows(() => entities.follow(Rooms, "a", Log, { last }), RangeError, "last");
});

Deno.test("a watcher hears of each change, and a query that would write is rolled back", async () => {
  await using app = await open(hostCounters);
  const { entities, feeds, clock } = app;
  let changes = 0;
  feeds.watch(Counters, "a", { changed: () => changes++, ended() {} });
  await clock.settle();
  await entities.at(Counters, "a").send({ type: "add", n: 1 });
  await clock.settle();
  assertEquals(changes, 2);
  const writing = [{ type: "add", n: 5 }, ...["row", "timer", "deletion"].map((writes) => ({ type: "ask", writes }))];
  for (const message of writing) {
    await assertRejects(() => feeds.query(Counters, "a", message), MessageRefusedError, "must change and send nothing");
  }
  await clock.advance(20_000);
  assertEquals([await feeds.query(Counters, "a", { type: "ask" }), changes], [1, 2]);
  await entities.at(Counters, "a").send({ type: "ask", writes: "row" });
  await clock.settle();
  assertEquals([await feeds.query(Counters, "a", { type: "ask" }), changes], [101, 3]);
});

Deno.test("watchers of an in-memory actor are notified of its messages, timers and stop, but not of queries", async () => {
  for (const idleTimeout of [10_000, Infinity]) {
    await using app = await open((entities) => entities.hostInMemory(Tickers, () => new Ticker(), { idleTimeout }));
    const { entities, feeds, clock } = app;
    const answers: unknown[] = [];
    const changed = async () => answers.push(await feeds.query(Tickers, "a", { type: "ask" }));
    const watch = feeds.watch(Tickers, "a", { changed, ended() {} });
    await clock.settle();
    await entities.at(Tickers, "a").send({ type: "add", n: 2 });
    await clock.advance(15_000);
    assertEquals(answers, idleTimeout === Infinity ? [0, 2, 3] : [0, 2, 3, 0]);
    watch.close();
  }
});

Deno.test("presence is sent as deltas at most every 100 ms, and only as a count beyond 1,000 entries", async () => {
  await using app = await open();
  const { entities, clock } = app;
  const [ada, old] = [join(entities, "a", "ada"), join(entities, "a", "bob")];
  await clock.advance(200);
  const bob = join(entities, "a", "bob");
  await clock.advance(200);
  old.close();
  await clock.advance(200);
  assertEquals([ada.names(), bob.names()], [["ada", "bob"], ["ada", "bob"]]);
  ada.changes.length = 0;
  for (let ms = 0; ms < 1_000; ms += 10) (bob.set(`bob ${ms}`), await clock.advance(10));
  await clock.advance(200);
  assertLessOrEqual(ada.changes.length, 11);
  assertEquals(ada.changes.at(-1), { isWhole: false, set: [[bob.id, "bob 990"]], gone: [], count: 2 });
  assertInstanceOf(assertThrows(() => bob.set("x".repeat(1_025))), RangeError);

  const sink = () => ({ presence() {}, ended() {} });
  const crowd = numbers(1, 1_200).map((name) => app.feeds.join(Rooms, "a", name, sink()));
  await clock.advance(200);
  assertEquals([ada.names().length, ada.changes.at(-1)!.count], [1_000, 1_202]);
  for (const one of crowd.slice(0, 1_199)) one.close();
  await clock.advance(200);
  assertEquals(ada.names(), ["1200", "ada", "bob 990"]);
  assert(ada.changes.every(({ isWhole }) => !isWhole));
});
