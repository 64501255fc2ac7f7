// Processes that use a shared store without a node. In virtual time.

import { assertEquals, assertRejects } from "@std/assert";
import { ActorSystem, AskTimeoutError, type Message } from "../../../../mod.ts";
import { DurableActor, Entities, entity, StoreError } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { onlyShared, sharedStoreOf } from "../../durable/engines.ts";

type Add = Message<number> & { type: "add" };
const Counters = entity<Add>("counter");
class Counter extends DurableActor<Add, { total: number }> {
  add(): number {
    return ++this.state.total;
  }
}

function setUp() {
  const clock = new ManualClock(1_000);
  const shared = sharedStoreOf(new AuditedStore({ shards: 4 }), clock);
  const system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  const open = (takeOver?: boolean) => Entities.open(system, { store: onlyShared(shared), takeOver });
  const start = async () => {
    const entities = await open();
    entities.host(Counters, () => new Counter({ total: 0 }));
    return { add: (key = "ada") => entities.at(Counters, key).send({ type: "add" }), entities };
  };
  /** How many shards each process owns. */
  const shardCounts = async () =>
    [...Map.groupBy(await shared.owned(["counter"]), ({ owner }) => owner).values()].map(({ length }) => length);
  return { clock, shared, shardCounts, open, start, [Symbol.asyncDispose]: () => system.shutdown() };
}

Deno.test("without a cluster, a new process takes over a kind, and the previous one waits until it has closed", async () => {
  await using world = setUp();
  const first = await world.start();
  assertEquals(await first.add(), 1);
  const second = await world.start();
  assertEquals(await second.add(), 2);
  const waiting = first.add();
  await world.clock.advance(2_000);
  assertEquals(await second.add(), 3);
  await second.entities.close();
  await world.clock.advance(2_000);
  assertEquals(await waiting, 4);
});

for (const apartMs of [0, 300, 2_000]) {
  Deno.test(`of two unclustered processes that start ${apartMs} ms apart, the later keeps all shards`, async () => {
    await using world = setUp();
    await world.start();
    await world.clock.advance(apartMs);
    const second = await world.start();
    assertEquals(await second.add(), 1);
    await world.clock.advance(3_000);
    assertEquals({ shards: await world.shardCounts(), total: await second.add() }, { shards: [4], total: 2 });
  });
}

Deno.test("exactly one of several unclustered processes that open a store simultaneously runs its actors", async () => {
  await using world = setUp();
  const all = await Promise.all([world.start(), world.start(), world.start()]);
  await world.clock.advance(4_000);
  const replies = Promise.allSettled(all.map(({ add }) => add()));
  await world.clock.advance(6_000);
  assertEquals((await replies).flatMap((reply) => reply.status === "fulfilled" ? [reply.value] : []), [1]);
});

Deno.test("an unclustered process survives a delayed shard claim of its own or of a dead process", async () => {
  await using world = setUp();
  const only = await world.start();
  await world.clock.advance(1_000);
  const [self] = (await world.shared.owned(["counter"])).map(({ owner }) => owner!);
  for (const [n, late] of [self!, "(alone)"].entries()) {
    for (const { index, epoch } of await world.shared.owned(["counter"])) {
      await world.shared.shard("counter", index).take(late, { over: epoch, isNewest: true });
    }
    assertEquals(await only.add(), n + 1);
  }
});

Deno.test("an unclustered process keeps running when a later one opens the store without hosting its kinds", async () => {
  await using world = setUp();
  const service = await world.start();
  await service.add();
  await using script = await world.open();
  await world.clock.advance(6_000);
  assertEquals([await Array.fromAsync(script.keys(Counters)), await service.add()], [["ada"], 2]);
});

Deno.test("takeOver: false is refused while a service runs, and gives way to one that starts", async () => {
  await using world = setUp();
  const service = await world.start();
  assertEquals((await assertRejects(() => world.open(false), StoreError, "takeOver: false")).reason, "locked");
  assertEquals(await service.add(), 1);
  await service.entities.close();
  await using script = await world.open(false);
  script.host(Counters, () => new Counter({ total: 0 }));
  assertEquals(await script.at(Counters, "ada").send({ type: "add" }), 2);
  assertEquals(await (await world.start()).add(), 3);
});

Deno.test("takeOver: false is refused while other entities use a store for one process", async () => {
  await using system = new ActorSystem();
  const store = new AuditedStore();
  const service = await Entities.open(system, { store });
  await assertRejects(() => Entities.open(system, { store, takeOver: false }), StoreError, "takeOver: false");
  await service.close();
  await using _ = await Entities.open(system, { store, takeOver: false });
});

Deno.test("an unclustered process cannot open a store that a cluster uses, and leaves no lease behind", async () => {
  await using world = setUp();
  await world.shared.renewLease("shop-1");
  await assertRejects(() => world.open(), StoreError, "the nodes shop-1 use it");
  assertEquals((await world.shared.renewLease("shop-1")).nodes, ["shop-1"]);
});

Deno.test("a message for a kind that only another process hosts times out, and says why", async () => {
  await using world = setUp();
  const first = await world.start();
  await first.add();
  const sent = (await world.open()).at(Counters, "ada").send({ type: "add" }, { timeout: 100 });
  const why = 'This process does not host "counter", and reaches no other process without a node';
  await Promise.all([assertRejects(() => sent, AskTimeoutError, why), world.clock.advance(100)]);
  assertEquals(await first.add(), 2);
});
