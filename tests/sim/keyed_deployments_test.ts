// Programs of in-memory actors by key, through a close or a deployment of simulated replicas.

import { assertEquals, assertLess } from "@std/assert";
import { Simulation } from "../../src/testing/mod.ts";
import { ask, type ContextOf, MethodActor, tell } from "../../mod.ts";
import { type DurableContextOf, DurableMethodActor, type Entities, entity, workflow } from "../../src/durable/mod.ts";
import { test } from "../support/pure.ts";
import { replicaStarter } from "../support/simulated_replicas.ts";

/** Replicas that all host the same kinds. The first must be named `"a"`. */
class Fleet extends Simulation {
  readonly #open: (name: string) => Promise<Entities>;
  readonly #host: (entities: Entities) => void;

  constructor(shards: number, host: (entities: Entities) => void) {
    super();
    this.#open = replicaStarter(this, shards);
    this.#host = host;
  }

  async add(name: string): Promise<Entities> {
    const entities = await this.#open(name);
    this.#host(entities);
    return entities;
  }

  /** Closes a replica, and returns how long that took. */
  async close(entities: Entities): Promise<number> {
    const startedAt = this.now;
    await this.run(entities.close());
    return this.now - startedAt;
  }
}

/** An in-memory actor that can reach other keys. */
class Keyed extends MethodActor {
  readonly entities: Entities;
  readonly key: string;
  constructor(entities: Entities, key: string) {
    super();
    this.entities = entities;
    this.key = key;
  }
}

class Total extends DurableMethodActor<{ views: number }> {
  add({ views }: { views: number }): number {
    return this.state.views += views;
  }
}
const Totals = entity<Total>("total");

function upTo(count: number): number[] {
  return Array.from({ length: count }, (_, n) => n);
}

test("users who await tells to their followers lose no post when a replica closes", async () => {
  let shown = 0;
  class User extends Keyed {
    async post(_: object, ctx: ContextOf<User>): Promise<void> {
      await ctx.sleep(100);
      for (let n = 1; n <= 20; n++) await tell(this.entities.at(Users, `${(Number(this.key) + n) % 50}`)).show();
    }
    show(): void {
      shown++;
    }
  }
  const Users = entity<User>("user");
  const fleet = new Fleet(8, (entities) => entities.hostInMemory(Users, (key) => new User(entities, key)));
  const a = await fleet.add("a");
  const b = await fleet.add("b");
  await fleet.advance(7_000);
  for (const post of upTo(100)) a.system.clock.schedule(10 * post, () => tell(a.at(Users, `${post % 50}`)).post());
  await fleet.advance(400);
  assertLess(await fleet.close(b), 2_000);
  await fleet.advance(5_000);
  assertEquals(shown, 2_000);
});

test("the tells of a crawler, or of its child, to its own key reach the next replica in their order", async () => {
  for (const hasChild of [false, true]) {
    const checked: number[] = [];
    class Crawler extends Keyed {
      async fetch({ page }: { page: number }, ctx: ContextOf<Crawler>): Promise<void> {
        if (hasChild && this.key === "site") {
          return await ask(ctx.spawnChild(() => new Crawler(this.entities, "child"))).fetch({ page });
        }
        await ctx.sleep(20);
        for (const n of upTo(5)) await tell(this.entities.at(Crawlers, "site")).check({ link: 5 * page + n });
      }
      check({ link }: { link: number }): void {
        checked.push(link);
      }
    }
    const Crawlers = entity<Crawler>("crawler");
    const fleet = new Fleet(1, (entities) => entities.hostInMemory(Crawlers, (key) => new Crawler(entities, key)));
    const a = await fleet.add("a");
    await fleet.run(ask(a.at(Crawlers, "site")).fetch({ page: 0 }));
    await fleet.add("b");
    for (let page = 1; page < 40; page++) tell(a.at(Crawlers, "site")).fetch({ page });
    await fleet.advance(100);
    await fleet.close(a);
    await fleet.advance(1_000);
    assertEquals(checked, upTo(200), `with a child: ${hasChild}`);
  }
});

test("a pipeline without a cycle keeps its order while its replica closes and another one feeds it", async () => {
  const written: number[] = [];
  class Stage extends Keyed {
    async pass({ row }: { row: number }, ctx: ContextOf<Stage>): Promise<void> {
      await ctx.sleep(this.key === "writer" ? 10 : 1);
      if (this.key === "writer") written.push(row);
      else if (this.key === "parser") await tell(this.entities.at(Writers, "writer")).pass({ row });
      else for (const n of upTo(5)) await tell(this.entities.at(Parsers, "parser")).pass({ row: 5 * row + n });
    }
  }
  const Readers = entity<Stage>("reader");
  const Parsers = entity<Stage>("parser");
  const Writers = entity<Stage>("writer");
  const fleet = new Fleet(1, (entities) => {
    for (const kind of [Readers, Parsers]) entities.hostInMemory(kind, (key) => new Stage(entities, key));
    entities.hostInMemory(Writers, (key) => new Stage(entities, key), { capacity: 4 });
  });
  const a = await fleet.add("a");
  await fleet.run(tell(a.at(Readers, "reader")).pass({ row: 0 }));
  await fleet.advance(50);
  const b = await fleet.add("b");
  for (let row = 1; row < 100; row++) tell(a.at(Readers, "reader")).pass({ row });
  await fleet.advance(20);
  const closed = a.close();
  await fleet.advance(100);
  for (let row = 100; row < 120; row++) tell(b.at(Readers, "reader")).pass({ row });
  await fleet.run(closed);
  await fleet.advance(10_000);
  assertEquals(written, upTo(600));
});

test("each row that an ordinary actor has sent to a moving key is handled", async () => {
  const counts = { sent: 0, handled: 0 };
  class Sink extends MethodActor {
    async row(_: object, ctx: ContextOf<Sink>): Promise<void> {
      await ctx.sleep(20);
      counts.handled++;
    }
  }
  const Sinks = entity<Sink>("sink");
  const fleet = new Fleet(1, (entities) => entities.hostInMemory(Sinks, () => new Sink(), { capacity: 16 }));
  const a = await fleet.add("a");
  class Feed extends MethodActor {
    async run(): Promise<void> {
      while (await tell(a.at(Sinks, "main")).row() === "sent") counts.sent++;
    }
  }
  await fleet.run(tell(a.system.spawn(() => new Feed())).run());
  await fleet.add("b");
  await fleet.advance(100);
  await fleet.close(a);
  await fleet.advance(10_000);
  assertEquals(counts.handled, counts.sent);
});

test("the last replica stores what in-memory actors save or start in stopped, and closes quickly", async () => {
  const reported: string[] = [];
  const Reports = workflow<void, void>("report");
  class Counter extends Keyed {
    view(): void {}
    override async stopped(): Promise<void> {
      await ask(this.entities.at(Totals, "site")).add({ views: 1 });
      await this.entities.at(Reports, this.key).start();
    }
  }
  const Counters = entity<Counter>("counter");
  const fleet = new Fleet(8, (entities) => {
    entities.host(Totals, () => new Total({ views: 0 }));
    entities.host(Reports, (_, { step, key }) => step("send", () => void reported.push(key)));
    entities.hostInMemory(Counters, (key) => new Counter(entities, key));
  });
  const first = await fleet.add("a");
  for (const page of upTo(20)) await fleet.run(ask(first.at(Counters, `${page}`)).view());
  assertLess(await fleet.close(first), 1_000);
  const second = await fleet.add("b");
  await fleet.advance(10_000);
  const views = await fleet.run(ask(second.at(Totals, "site")).add({ views: 0 }));
  assertEquals({ views, reports: reported.length }, { views: 20, reports: 20 });
});

test("a timer and a stored tell that are due during the last close reach their room", async () => {
  const heard: string[] = [];
  class Room extends Keyed {
    announce({ news }: { news: string }): void {
      heard.push(news);
    }
    override async stopped(): Promise<void> {
      await ask(this.entities.at(Auctions, "lot")).leave();
      await new Promise<void>((resolve) => this.entities.system.clock.schedule(1_000, resolve));
    }
  }
  const Rooms = entity<Room>("room");
  class Auction extends DurableMethodActor<object> {
    open(_: object, ctx: DurableContextOf<Auction>): void {
      ctx.runLater(500, { type: "end" });
    }
    end(): void {
      current.at(Rooms, "hall").trySend({ type: "announce", news: "ended" });
    }
    leave(_: object, ctx: DurableContextOf<Auction>): void {
      ctx.tell(Rooms, "hall", { type: "announce", news: "left" });
    }
  }
  const Auctions = entity<Auction>("auction");
  let current: Entities;
  const fleet = new Fleet(8, (entities) => {
    current = entities;
    entities.hostInMemory(Rooms, (key) => new Room(entities, key));
    entities.host(Auctions, () => new Auction({}));
  });
  const first = await fleet.add("a");
  await fleet.run(ask(first.at(Rooms, "hall")).announce({ news: "opened" }));
  await fleet.run(ask(first.at(Auctions, "lot")).open());
  assertLess(await fleet.close(first), 2_500);
  await fleet.add("b");
  await fleet.advance(10_000);
  // The timer starts a second room during the close, which leaves too.
  assertEquals(heard.sort(), ["ended", "left", "left", "opened"]);
});

test("the last replica does not work off a long queue of an in-memory actor that asks a durable one", async () => {
  class Crawler extends Keyed {
    async visit(_: object, ctx: ContextOf<Crawler>): Promise<void> {
      await ctx.sleep(1_000);
      await ask(this.entities.at(Totals, "site")).add({ views: 1 });
    }
  }
  const Crawlers = entity<Crawler>("crawler");
  const fleet = new Fleet(8, (entities) => {
    entities.host(Totals, () => new Total({ views: 0 }));
    entities.hostInMemory(Crawlers, (key) => new Crawler(entities, key));
  });
  const last = await fleet.add("a");
  for (const _ of upTo(200)) await fleet.run(tell(last.at(Crawlers, "site")).visit());
  // The close has 10 s, and then the actor has its stop timeout.
  assertLess(await fleet.close(last), 16_000);
});

test("a slow stop of an in-memory actor delays no timer of a kind that another replica hosts", async () => {
  for (const onlyOnClosing of [["room"], ["total"], ["room", "total"]]) {
    let hasRung = false;
    class Alarm extends DurableMethodActor<object> {
      set(_: object, ctx: DurableContextOf<Alarm>): void {
        ctx.runLater(500, { type: "ring" });
      }
      ring(): void {
        hasRung = true;
      }
    }
    const Alarms = entity<Alarm>("alarm");
    class Room extends Keyed {
      enter(): void {}
      override stopped(): Promise<void> {
        return new Promise((resolve) => this.entities.system.clock.schedule(2_500, resolve));
      }
    }
    const Rooms = entity<Room>("room");
    const fleet = new Fleet(1, (entities) => entities.host(Alarms, () => new Alarm({})));
    const a = await fleet.add("a");
    a.hostInMemory(Rooms, (key) => new Room(a, key));
    await fleet.run(ask(a.at(Rooms, "hall")).enter());
    await fleet.run(ask(a.at(Alarms, "main")).ring());
    const b = await fleet.add("b");
    if (onlyOnClosing.includes("total")) a.host(Totals, () => new Total({ views: 0 }));
    if (!onlyOnClosing.includes("room")) b.hostInMemory(Rooms, (key) => new Room(b, key));
    await fleet.advance(100);
    hasRung = false;
    await fleet.run(ask(a.at(Alarms, "main")).set());
    await Promise.race([a.close(), fleet.advance(1_500)]);
    assertEquals(hasRung, true, `${onlyOnClosing}`);
  }
});

test("the last replica answers a replacement that starts during its close, and stores its own saves", async () => {
  class Counter extends Keyed {
    view(): void {}
    override async stopped(): Promise<void> {
      await new Promise<void>((resolve) => this.entities.system.clock.schedule(2_500, resolve));
      await ask(this.entities.at(Totals, "site")).add({ views: 1 });
    }
  }
  const Counters = entity<Counter>("counter");
  const fleet = new Fleet(1, (entities) => {
    entities.hostInMemory(Counters, (key) => new Counter(entities, key));
    entities.host(Totals, () => new Total({ views: 0 }));
  });
  const a = await fleet.add("a");
  await fleet.run(ask(a.at(Counters, "home")).view());
  await fleet.run(ask(a.at(Totals, "site")).add({ views: 1 }));
  const closed = a.close();
  await fleet.advance(100);
  const b = await fleet.add("b");
  await fleet.advance(100);
  const total = ask(b.at(Totals, "site"));
  const askedAt = fleet.now;
  await fleet.run(total.add({ views: 0 }));
  const wasQuick = fleet.now - askedAt < 1_000;
  await fleet.run(closed);
  assertEquals({ wasQuick, views: await fleet.run(total.add({ views: 0 })) }, { wasQuick: true, views: 2 });
});
