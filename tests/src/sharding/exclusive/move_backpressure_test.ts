// Which senders wait at the full mailbox of a key that moves.

import { assertEquals, assertLess } from "@std/assert";
import { ask, type ContextOf, MethodActor, tell } from "../../../../mod.ts";
import { type Entities, entity } from "../../../../src/durable/mod.ts";
import { type Fleet, Lists, type Member, testWithoutStore } from "./fleet.ts";

const CAPACITY = 8;
const SMALL = { capacity: CAPACITY };

const itemsOf = ({ lives }: Fleet) => lives.flatMap(({ items }) => items).filter((item) => item !== "old");
const numbers = (count: number) => Array.from({ length: count }, (_, at) => `${at}`);

/** Begins to move the key "a", whose old actor has `count` tells of 100 ms, to a host with a small mailbox. */
async function beginMove(fleet: Fleet, count: number, item = "old"): Promise<Record<"web" | "next", Member>> {
  const web = await fleet.start("web");
  const old = await fleet.start("old", {});
  const list = tell(web.entities.at(Lists, "a"));
  await fleet.sim.run(Promise.all(numbers(count).map(() => list.add({ item, ms: 100 }))));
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
    assertEquals(progress, { sent: CAPACITY });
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

testWithoutStore("one trySend() does not lift the bound for a sender that awaits its tells", async (fleet) => {
  const { web, next } = await beginMove(fleet, 45);
  const progress = feed(web, 100);
  await fleet.sim.advance(500);
  assertEquals(next.entities.at(Lists, "a").trySend({ type: "add", item: "urgent" }), "sent");
  await fleet.sim.advance(2_000);
  assertLess(progress.sent, CAPACITY + 2);
});

testWithoutStore("a sender waits while the key moves through a host that closes too", async (fleet) => {
  const { web, next } = await beginMove(fleet, 45);
  await fleet.start("third", SMALL);
  next.entities.close();
  await fleet.sim.advance(300);
  const progress = feed(web, 100);
  await fleet.sim.advance(3_000);
  assertEquals(progress, { sent: CAPACITY });
});

testWithoutStore("a sender waits while the tells of the old actor cross a slow link", async (fleet) => {
  const { next } = await beginMove(fleet, 60, "x".repeat(150_000));
  const progress = feed(next, 100);
  await fleet.sim.advance(4_500);
  fleet.sim.setDelay([50, 50]);
  await fleet.sim.advance(2_300);
  assertEquals({ ...progress, hasStarted: fleet.lives.length > 1 }, { sent: CAPACITY, hasStarted: false });
});

for (const [when, afterMs] of [["its old actor drains", 0], ["it works through its moved tells", 5_500]] as const) {
  testWithoutStore(`the tells of a closing node reach a key while ${when}`, async (fleet) => {
    const { web } = await beginMove(fleet, 150);
    await fleet.sim.advance(afterMs);
    const closed = web.entities.close();
    const results = numbers(100).map((item) => tell(web.entities.at(Lists, "a")).add({ item }));
    await fleet.sim.run(closed);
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
  async feedList(_: object, ctx: ContextOf<Feeder>): Promise<void> {
    await ctx.sleep(500);
    for (const item of numbers(200)) await tell(this.#entities.at(Lists, "a")).add({ item, ms: 100 });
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
      const askFeeder = () => ask(entities.at(Feeders, "a")).ticket().then(() => "answered", String);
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

testWithoutStore("the tells of a moving actor all reach a slow key before their node closes", async (fleet) => {
  await fleet.start("web", SMALL);
  async function startHost(name: string): Promise<Entities> {
    const { entities } = await fleet.start(name);
    entities.hostInMemory(Feeders, () => new Feeder(entities));
    return entities;
  }
  const old = await startHost("old");
  await fleet.sim.run(tell(old.at(Feeders, "a")).feedList());
  const next = await startHost("new");
  await fleet.sim.run(old.close());
  await fleet.sim.run(tell(next.at(Lists, "a")).add({ item: "200" }));
  await fleet.sim.advance(25_000);
  assertEquals(itemsOf(fleet), numbers(201));
});
