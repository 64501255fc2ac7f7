// Stored tells whose deliveries time out because they wait in a backlog, on a shared store. In virtual time.

import { assertEquals, assertGreaterOrEqual, assertLessOrEqual } from "@std/assert";
import { ClusterNode } from "../../../../../cluster/mod.ts";
import { Simulation } from "../../../../../src/testing/mod.ts";
import { ActorSystem, ask, MethodActor } from "../../../../../mod.ts";
import { Delivery, type TellOrigin } from "../../../../../src/keyed/delivery.ts";
import { LateTells } from "../../../../../src/durable/actor/messages/late_tells.ts";
import {
  Collection,
  type DurableContextOf,
  DurableMethodActor,
  Entities,
  entity,
  MemoryStore,
  workflow,
} from "../../../../../src/durable/mod.ts";
import { internalsOf } from "../../../../../src/entities/internals.ts";
import type { Routes } from "../../../../../src/keyed/routes.ts";
import { ManualClock } from "../../../../../src/testing/spi.ts";
import { longTest } from "../../../../support/long.ts";
import { test } from "../../../../support/pure.ts";
import { recordLog } from "../../../../support/recorded_log.ts";
import { Nodes } from "../../../sharding/nodes.ts";
import { ReplicatedStore } from "../../../sharding/replicated_store.ts";

const range = (from: number, count: number): number[] => Array.from({ length: count }, (_, n) => from + n);

/** Each tell reads a row, which takes a round trip to the store unless the row is in memory. */
class Ledger extends DurableMethodActor<{ seen: number[] }> {
  readonly #rows = new Collection<number, number>(this, "rows");
  readonly #onAdd: (id: number) => void;
  constructor(onAdd: (id: number) => void = () => {}) {
    super({ seen: [] });
    this.#onAdd = onAdd;
  }
  fill({ ids }: { ids: number[] }): void {
    for (const id of ids) this.#rows.set(id, 0);
  }
  add({ id }: { id: number }): void {
    this.#rows.set(id, (this.#rows.get(id) ?? 0) + 1);
    this.#onAdd(id);
    this.state.seen.push(id);
  }
  clear(_: object, ctx: DurableContextOf<Ledger>): void {
    ctx.delete();
  }
  list(): number[] {
    return this.state.seen;
  }
}
class Device extends MethodActor {
  push(): Promise<void> {
    return new Promise(() => {});
  }
}
class Sender extends DurableMethodActor<object> {
  send({ ids }: { ids: number[] }, ctx: DurableContextOf<Sender>): void {
    for (const id of ids) ctx.tell(Ledgers, "main", { type: "add", id });
  }
  notify({ ids }: { ids: number[] }, ctx: DurableContextOf<Sender>): void {
    for (const id of ids) ctx.tell(Devices, `${id}`, { type: "push" });
  }
}
const Ledgers = entity<Ledger>("ledger");
const Devices = entity<Device>("device");
const Senders = entity<Sender>("sender");

/** Replicas with one store. */
class Service implements Disposable {
  readonly sim = new Simulation();
  readonly store: MemoryStore;
  readonly #log = recordLog();

  constructor(shards = 64) {
    this.store = new MemoryStore({ forgets: false, shards });
  }

  /** Starts a replica that hosts nothing yet. */
  join(host: string): Promise<Entities> {
    const [seed = host] = this.sim.running;
    return this.sim.start(host, async (process) => {
      const node = new ClusterNode(host, process.addr, process);
      await node.join([`${seed}:7000`], { firstAfter: 100 });
      return await Entities.open(new ActorSystem(process), { store: process.reach(this.store), node });
    });
  }

  /** Starts a replica that hosts the senders. */
  async start(host: string): Promise<Entities> {
    const entities = await this.join(host);
    entities.host(Senders, () => new Sender({}));
    return entities;
  }

  [Symbol.dispose](): void {
    for (const host of this.sim.running) this.sim.crash(host);
    this.#log[Symbol.dispose]();
  }
}

test("a backlog of stored tells keeps its receiver's pace after their deliveries have timed out", async () => {
  using service = new Service();
  const { sim } = service;
  const before = await service.start("before");
  before.host(Ledgers, () => new Ledger());
  await sim.run(ask(before.at(Ledgers, "main")).fill({ ids: range(0, 600) }));
  await sim.run(before.close());
  sim.crash("before");

  const handled: number[] = [];
  const entities = await service.start("after");
  entities.host(Ledgers, () => new Ledger((id) => handled.push(id)));
  sim.setDelay([250, 250]);
  await sim.run(
    Promise.all(range(0, 200).map((n) => ask(entities.at(Senders, `${n}`)).send({ ids: range(3 * n, 3) }))),
  );
  for (let period = 0; period < 8; period++) {
    const earlier = new Set(handled).size;
    await sim.advance(30_000);
    // A round trip of 500 ms allows 60.
    assertGreaterOrEqual(new Set(handled).size - earlier, 45, `Period ${period}`);
  }
  sim.setDelay([1, 1]);
  await sim.advance(120_000);
  const seen = await sim.run(ask(entities.at(Ledgers, "main")).list());
  const bySender = seen.toSorted((a, b) => Math.floor(a / 3) - Math.floor(b / 3));
  assertEquals(bySender, range(0, 600));
});

test("a backlog from one actor on another replica drains at its receiver's pace", async () => {
  using service = new Service(4);
  const { sim } = service;
  const sending = await service.start("one");
  const receiving = await service.join("two");
  const handled = new Set<number>();
  receiving.host(Ledgers, () => new Ledger((id) => handled.add(id)));
  const ledger = ask(receiving.at(Ledgers, "main"));
  await sim.run(ledger.fill({ ids: range(0, 600) }));
  // The ledger is unloaded meanwhile, so each tell takes a round trip of about 500 ms.
  await sim.advance(300_000);
  sim.setDelay([225, 275], ["two"], ["store"]);
  sim.setDelay([225, 275], ["store"], ["two"]);
  await sim.run(ask(sending.at(Senders, "a")).send({ ids: range(0, 600) }));
  assertLessOrEqual(await sim.until(() => handled.size === 600, 1_800_000), 1.15 * 600 * 500);
  assertEquals(await sim.run(ledger.list()), range(0, 600));
});

test("a late tell whose commit has failed is not taken for a duplicate", async () => {
  using service = new Service(4);
  const { sim, store } = service;
  const entities = await service.start("one");
  let runs = 0;
  class SlowLedger extends Ledger {
    override async add({ id }: { id: number }): Promise<void> {
      if (++runs === 1) {
        await new Promise<void>((resolve) => entities.system.clock.schedule(16_000, resolve));
        store.failCommits(1);
      }
      this.state.seen.push(id);
    }
  }
  entities.host(Ledgers, () => new SlowLedger());
  await sim.run(ask(entities.at(Senders, "a")).send({ ids: [1] }));
  await sim.advance(30_000);
  const seen = await sim.run(ask(entities.at(Ledgers, "main")).list());
  assertEquals({ seen, runs }, { seen: [1], runs: 2 });
});

test("old tells count once and in order through failed handlers, failed commits and a deletion", async () => {
  using service = new Service();
  const { sim } = service;
  const entities = await service.start("one");
  const failed = new Set<number>();
  function failOnce(id: number): void {
    if (id % 10 !== 3 || failed.has(id)) return;
    failed.add(id);
    throw new Error("Not this time");
  }
  async function assertSeen(ids: number[]): Promise<void> {
    const seen = await sim.run(ask(entities.at(Ledgers, "main")).list());
    assertEquals(seen.toSorted((a, b) => a - b), ids);
    assertEquals(seen.filter((id) => !failed.has(id)), ids.filter((id) => !failed.has(id)));
  }
  await sim.run(ask(entities.at(Senders, "a")).send({ ids: range(0, 40) }));
  await sim.advance(60_000);
  service.store.failCommits(2);
  entities.host(Ledgers, () => new Ledger(failOnce));
  await sim.advance(30_000);
  await assertSeen(range(0, 40));
  await sim.run(ask(entities.at(Ledgers, "main")).clear({}));
  await sim.run(ask(entities.at(Senders, "a")).send({ ids: range(40, 40) }));
  await sim.advance(10_000);
  await assertSeen(range(40, 40));
});

test("a tell to a healthy actor arrives behind 1,100 tells to actors that hang", async () => {
  using service = new Service();
  const { sim } = service;
  const entities = await service.start("one");
  entities.hostInMemory(Devices, () => new Device());
  entities.host(Ledgers, () => new Ledger());
  const sender = ask(entities.at(Senders, "a"));
  for (const from of [0, 550]) await sim.run(sender.notify({ ids: range(from, 550) }));
  await sim.run(sender.send({ ids: [1] }));
  await sim.advance(120_000);
  assertEquals(await sim.run(ask(entities.at(Ledgers, "main")).list()), [1]);
});

test("a late tell is handled again if a failover loses its turn, and its receiver notices after its sender", async () => {
  const clock = new ManualClock(1_000);
  const database = new ReplicatedStore(clock, 2);
  await using nodes = new Nodes(database.store, clock);
  const sending = await nodes.start("a", (entities) => entities.host(Senders, () => new Sender({})));
  await nodes.run(ask(sending.at(Senders, "a")).send({ ids: [1] }));
  database.fallBehind();
  let runs = 0;
  class SlowLedger extends Ledger {
    override async add({ id }: { id: number }): Promise<void> {
      if (++runs === 1) await new Promise<void>((resolve) => clock.schedule(16_000, resolve));
      this.state.seen.push(id);
    }
  }
  await nodes.start("b", (entities) => entities.host(Ledgers, () => new SlowLedger()));
  await clock.advance(20_000);
  assertEquals(await nodes.run(ask(sending.at(Ledgers, "main")).list()), [1]);
  nodes.link("b").isCut = true;
  database.failOver();
  await clock.advance(4_000);
  nodes.link("b").isCut = false;
  await clock.advance(10_000);
  const seen = await nodes.run(ask(sending.at(Ledgers, "main")).list());
  assertEquals({ seen, runs }, { seen: [1], runs: 2 });
});

longTest("a queue with a backlog of 16,000 starts on a distant store finishes them all at its pace", async () => {
  using service = new Service();
  const { sim } = service;
  const entities = await service.start("one");
  let done = 0;
  const Jobs = workflow("job", (_: number, { step }) => step("post", () => void done++));
  entities.host(Jobs, { queue: { concurrency: 200, group: (n) => n, groupLimit: 1 } });
  sim.setDelay([200, 200]);
  const started = Promise.all(
    range(0, 16_000).map((n) => entities.at(Jobs, `${n}`).start(n, { timeout: Infinity })),
  );
  await sim.advance(30_000);
  const firstPace = done;
  await sim.advance(30_000 * 16_000 / (0.8 * firstPace));
  assertEquals(done, 16_000);
  await started;
});

function tellOf(n: number, fields: Partial<TellOrigin> = {}): TellOrigin {
  return { kind: "tell", id: { shard: "sender/0", position: 1, n }, at: 0, version: 0, deliveredAt: 0, ...fields };
}

test("a late duplicate that the store has rejected does not run its handler a further time", async () => {
  using service = new Service();
  const entities = await service.start("one");
  let runs = 0;
  entities.host(Ledgers, () => new Ledger(() => runs++));
  await service.sim.run(ask(entities.at(Ledgers, "main")).fill({ ids: [1] }));
  const { routes, now } = internalsOf(entities)!;
  const message = { type: "add", id: 1 };
  for (let n = 0; n < 3; n++) {
    const delivery = new Delivery(message, tellOf(0, { deliveredAt: now() - 20_000 }));
    await service.sim.run((routes as unknown as Routes).to("ledger/main").send("ledger/main", delivery));
  }
  const seen = await service.sim.run(ask(entities.at(Ledgers, "main")).list());
  assertEquals({ seen, runs }, { seen: [], runs: 1 });
});

test("LateTells takes no new tell for a duplicate because a failover has given it the id of a lost one", () => {
  const tells = new LateTells(() => 60_000);
  tells.stored(tellOf(0));
  assertEquals({ lost: tells.has(tellOf(0)), next: tells.has(tellOf(0, { at: 1 })) }, { lost: true, next: false });
});

test("LateTells remembers neither an old tell whose delivery was quick, nor one of an older node", () => {
  const tells = new LateTells(() => 60_000);
  tells.stored(tellOf(0, { deliveredAt: 59_000 }));
  tells.stored(tellOf(1, { deliveredAt: undefined }));
  assertEquals({ quick: tells.has(tellOf(0)), older: tells.has(tellOf(1)) }, { quick: false, older: false });
});

test("LateTells remembers any number of tells for two minutes, and forgets them within six", () => {
  let now = 60_000;
  const tells = new LateTells(() => now);
  for (const gapMs of [1_000, 119_000]) {
    for (const n of range(0, 20_000)) tells.stored(tellOf(n));
    const storedAt = now;
    for (; now < storedAt + 120_000; now += gapMs) assertEquals(tells.has(tellOf(0)), true);
    now = storedAt + 360_000;
    assertEquals(tells.has(tellOf(0)), false);
  }
});

test("LateTells remembers a tell for two minutes, however long after another one it was stored", () => {
  for (let gapMs = 0; gapMs <= 240_000; gapMs += 20_000) {
    let now = 60_000;
    const tells = new LateTells(() => now);
    tells.stored(tellOf(0));
    now += gapMs;
    tells.stored(tellOf(1));
    now += 119_000;
    assertEquals(tells.has(tellOf(1)), true, `After a gap of ${gapMs} ms`);
  }
});
