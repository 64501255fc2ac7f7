// Which senders pause at the full mailbox of a key that moves.

import { assertEquals, assertLess } from "@std/assert";
import { ask, type ContextOf, MethodActor, tell } from "../../../../mod.ts";
import { type Entities, entity } from "../../../../src/durable/mod.ts";
import { type Fleet, Lists, type Member, testWithoutStore } from "./fleet.ts";

const CAPACITY = 8;
/** The most tells that a sender which awaits each one gets through in a move of 5 s. */
const PAUSED_MAX = CAPACITY + 35;
const SMALL = { capacity: CAPACITY };

const itemsOf = ({ lives }: Fleet) => lives.flatMap(({ items }) => items).filter((item) => item !== "old");
const numbers = (count: number) => Array.from({ length: count }, (_, at) => `${at}`);

/** Begins to move the key "a", whose old actor has `count` tells of 100 ms, to a host with a small mailbox. */
async function beginMove(fleet: Fleet, count: number): Promise<Record<"web" | "next", Member>> {
  const web = await fleet.start("web");
  const old = await fleet.start("old", {});
  const list = tell(web.entities.at(Lists, "a"));
  await fleet.sim.run(Promise.all(numbers(count).map(() => list.add({ item: "old", ms: 100 }))));
  const next = await fleet.start("new", SMALL);
  old.entities.close();
  await fleet.sim.advance(300);
  return { web, next };
}

/** Awaits one tell after another, and counts those that were accepted. */
function feed({ entities }: Member, count: number): { sent: number } {
  const progress = { sent: 0 };
  (async () => {
    for (const item of numbers(count)) {
      if (await tell(entities.at(Lists, "a")).add({ item }) === "sent") progress.sent++;
    }
  })();
  return progress;
}

for (const sender of ["web", "next"] as const) {
  testWithoutStore(`a sender on the node ${sender} waits while the old actor works on its backlog`, async (fleet) => {
    const progress = feed((await beginMove(fleet, 45))[sender], 100);
    await fleet.sim.advance(3_500);
    assertLess(progress.sent, PAUSED_MAX);
    await fleet.sim.advance(2_000);
    assertEquals(itemsOf(fleet), numbers(100));
  });

  testWithoutStore(`trySend() on the node ${sender} finds room during a move`, async (fleet) => {
    const list = (await beginMove(fleet, 45))[sender].entities.at(Lists, "a");
    for (const item of numbers(1_200)) {
      assertEquals(list.trySend({ type: "add", item }), "sent");
      if (item.endsWith("00")) await fleet.sim.advance(100);
    }
    await fleet.sim.advance(5_000);
    assertEquals(itemsOf(fleet), numbers(1_200));
  });
}

testWithoutStore("trySend() does not end the pauses of a sender that awaits its tells", async (fleet) => {
  const { web, next } = await beginMove(fleet, 45);
  const progress = feed(web, 100);
  await fleet.sim.advance(500);
  assertEquals(next.entities.at(Lists, "a").trySend({ type: "add", item: "urgent" }), "sent");
  await fleet.sim.advance(2_000);
  assertLess(progress.sent, PAUSED_MAX);
});

testWithoutStore("a sender waits while the key moves through a host that closes too", async (fleet) => {
  const { web, next } = await beginMove(fleet, 45);
  await fleet.start("third", SMALL);
  next.entities.close();
  await fleet.sim.advance(300);
  const progress = feed(web, 100);
  await fleet.sim.advance(3_000);
  assertLess(progress.sent, PAUSED_MAX);
});

testWithoutStore("a sender waits while the key works through its moved tells", async (fleet) => {
  const { web } = await beginMove(fleet, 150);
  await fleet.sim.advance(5_500);
  const progress = feed(web, 100);
  await fleet.sim.advance(4_000);
  assertLess(progress.sent, PAUSED_MAX);
});

testWithoutStore('a timeout, an abort and a close each end a pause, with the result "sent"', async (fleet) => {
  const { web } = await beginMove(fleet, 45);
  const list = tell(web.entities.at(Lists, "a"));
  for (const item of numbers(300)) list.add({ item });
  await fleet.sim.advance(200);
  const stop = new AbortController();
  const results: string[] = [];
  for (const options of [{ timeout: 100 }, { signal: stop.signal }, {}]) {
    list.add({ item: "late" }, options).then((result) => results.push(result));
  }
  for (const [count, act] of [() => {}, () => stop.abort(), () => web.entities.close()].entries()) {
    act();
    await fleet.sim.advance(300);
    assertEquals(results, Array(count + 1).fill("sent"));
  }
});

for (const [when, afterMs] of [["its old actor drains", 0], ["it works through its moved tells", 5_500]] as const) {
  testWithoutStore(`the tells of a closing node reach a key while ${when}`, async (fleet) => {
    const { web } = await beginMove(fleet, 150);
    await fleet.sim.advance(afterMs);
    const results = numbers(100).map((item) => tell(web.entities.at(Lists, "a")).add({ item }));
    await fleet.sim.advance(100);
    await fleet.sim.run(web.entities.close({ timeout: 1_000 }));
    fleet.sim.crash("web");
    await fleet.sim.advance(15_000);
    assertEquals(new Set(await Promise.all(results)), new Set(["sent"]));
    assertEquals(itemsOf(fleet), numbers(100));
  });
}

testWithoutStore("released tells do not overtake an earlier ask when their key moves again", async (fleet) => {
  const { web, next } = await beginMove(fleet, 30);
  const list = web.entities.at(Lists, "a");
  const sent = numbers(20).map((item) =>
    item === "10" ? ask(list).add({ item }, { timeout: 30_000 }) : list.trySend({ type: "add", item })
  );
  await fleet.sim.advance(300);
  await fleet.start("third", SMALL);
  await fleet.sim.run(Promise.all([next.entities.close(), ...sent]));
  await fleet.sim.advance(1_000);
  assertEquals(itemsOf(fleet), numbers(20));
});

class Feeder extends MethodActor {
  readonly #entities: Entities;

  constructor(entities: Entities) {
    super();
    this.#entities = entities;
  }
  async feed(): Promise<void> {
    for (let left = 50; left > 0; left--) await tell(this.#entities.at(Tables, "a")).row();
  }
  async feedList({ first, count }: { first: number; count: number }, ctx: ContextOf<Feeder>): Promise<void> {
    for (const item of numbers(count)) {
      await ctx.sleep(1);
      await tell(this.#entities.at(Lists, "a")).add({ item: `${first + Number(item)}` });
    }
  }
  async feedBatch({ first }: { first: number }): Promise<void> {
    const list = tell(this.#entities.at(Lists, "a"));
    await Promise.all(numbers(100).map((item) => list.add({ item: `${first + Number(item)}` })));
  }
  ticket(): void {}
}
const Feeders = entity<Feeder>("feeder");

type Asker = "handler" | "hook" | "pipe";

/** Asks its feeder a second after `begin`, or in its `stopped` hook. */
class Table extends MethodActor {
  readonly #askFeeder: () => Promise<void>;
  #asker: Asker | undefined;

  constructor(askFeeder: () => Promise<void>) {
    super();
    this.#askFeeder = askFeeder;
  }
  async begin({ asker }: { asker: Asker }, ctx: ContextOf<Table>): Promise<void> {
    this.#asker = asker;
    const slept = ctx.sleep(1_000);
    if (asker === "pipe") return ctx.pipeToSelf(slept.then(this.#askFeeder), () => ({ type: "row" }));
    await slept;
    if (asker === "handler") await this.#askFeeder();
  }
  row(): void {}
  override async stopped(): Promise<void> {
    if (this.#asker === "hook") await this.#askFeeder();
  }
}
const Tables = entity<Table>("table");

for (const asker of ["handler", "hook", "pipe"] as const) {
  testWithoutStore(`the ${asker} of a moving key can ask the actor that feeds the key`, async (fleet) => {
    const outcomes: string[] = [];
    async function startHost(name: string): Promise<Entities> {
      const { entities } = await fleet.start(name);
      const askFeeder = () =>
        ask(entities.at(Feeders, "a")).ticket({}, { timeout: 800 }).then(() => "answered", String);
      entities.hostInMemory(Tables, () => new Table(async () => void outcomes.push(await askFeeder())), SMALL);
      return entities;
    }
    const { entities: web } = await fleet.start("web");
    web.hostInMemory(Feeders, () => new Feeder(web));
    const old = await startHost("old");
    await fleet.sim.run(tell(web.at(Tables, "a")).begin({ asker }));
    await startHost("new");
    const closed = old.close();
    await fleet.sim.advance(300);
    tell(web.at(Feeders, "a")).feed();
    await fleet.sim.run(closed.then(() => outcomes.push("closed")));
    assertEquals(outcomes, ["answered", "closed"]);
  });
}

async function startFeederHost(fleet: Fleet, name: string): Promise<Entities> {
  const { entities } = await fleet.start(name);
  entities.hostInMemory(Feeders, () => new Feeder(entities), SMALL);
  return entities;
}

testWithoutStore("an actor pauses, also if code outside of actors has asked it to run", async (fleet) => {
  const feeders = await startFeederHost(fleet, "feeders");
  const { next } = await beginMove(fleet, 45);
  const fed = ask(feeders.at(Feeders, "a")).feedList({ first: 0, count: 200 }, { timeout: 60_000 });
  let isFed = false;
  fed.then(() => isFed = true);
  await fleet.sim.advance(3_000);
  assertEquals(isFed, false);
  await fleet.sim.run(fed.then(() => fleet.read(next, ["a"])));
});

type Caller = (feeders: Entities, web: Entities) => Promise<unknown>;
const FEED = { first: 0, count: 200 };
const fill = (entities: Entities) =>
  Promise.all([
    tell(entities.at(Feeders, "a")).feedList(FEED),
    ...numbers(CAPACITY + 1).map(() => tell(entities.at(Feeders, "a")).ticket()),
  ]);

/** The ways to wait for a feeder, none of which may take as long as the move. */
const CALLERS: Record<string, Caller> = {
  "an ask from another node has begun": (_feeders, web) => ask(web.at(Feeders, "a")).feedList(FEED),
  "a tell from another node waits for room": (_feeders, web) => fill(web),
  "an ask waits for room": (feeders) => Promise.all([fill(feeders), ask(feeders.at(Feeders, "a")).ticket()]),
  "it keeps an actor waiting that an ask waits for": (feeders) => {
    class Relay extends MethodActor {
      async relay(): Promise<void> {
        await fill(feeders);
      }
      status(): void {}
    }
    const relay = feeders.system.spawn(() => new Relay());
    tell(relay).relay();
    return ask(relay).status();
  },
  "it stops": (feeders) => {
    const feeder = feeders.system.spawn(() => new Feeder(feeders));
    tell(feeder).feedList(FEED);
    return feeders.system.stop(feeder, { drain: true });
  },
  "its node closes": async (feeders) => {
    await tell(feeders.at(Feeders, "a")).ticket();
    const fed = ask(feeders.at(Feeders, "a")).feedList(FEED);
    feeders.close();
    await fed;
  },
};
for (const [when, call] of Object.entries(CALLERS)) {
  testWithoutStore(`an actor does not pause while ${when}`, async (fleet) => {
    const feeders = await startFeederHost(fleet, "feeders");
    const { web } = await beginMove(fleet, 45);
    const since = fleet.sim.now;
    await fleet.sim.run(call(feeders, web.entities));
    assertLess(fleet.sim.now - since, 3_000);
    await fleet.sim.run(feeders.close());
  });
}

testWithoutStore("batches of tells keep their order if their sender moves after its receiver", async (fleet) => {
  const first = await startFeederHost(fleet, "first");
  const { web } = await beginMove(fleet, 45);
  const feeder = tell(first.at(Feeders, "a"));
  for (const batch of [0, 1, 2, 3, 4]) feeder.feedBatch({ first: 100 * batch });
  await fleet.sim.advance(500);
  await startFeederHost(fleet, "second");
  first.close();
  await fleet.sim.advance(500);
  tell(web.entities.at(Feeders, "a")).feedBatch({ first: 500 });
  await fleet.sim.advance(10_000);
  assertEquals(itemsOf(fleet), numbers(600));
});
