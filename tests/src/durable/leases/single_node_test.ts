// Processes that use a shared store without a node. In virtual time.

import { assertEquals, assertRejects } from "@std/assert";
import { ActorSystem, AskTimeoutError, MailboxClosedError, type Message } from "../../../../mod.ts";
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
    const closed: unknown[] = [];
    const write = (event: { kind: string }) => void (event.kind === "closed" && closed.push(event));
    entities.events.pipeTo(new WritableStream({ write }));
    return { closed, add: (key = "ada") => entities.at(Counters, key).send({ type: "add" }), entities };
  };
  return { clock, shared, open, start, [Symbol.asyncDispose]: () => system.shutdown() };
}

Deno.test("without a cluster, a new process takes over the store and the previous one closes", async () => {
  await using world = setUp();
  const first = await world.start();
  assertEquals(await first.add(), 1);
  const second = await world.start();
  assertEquals(await second.add(), 2);
  await assertRejects(first.add, MailboxClosedError, "the entities are closed");
  assertEquals(await second.add(), 3);
  await Promise.all([first.entities.close(), second.entities.close()]);
  assertEquals([first.closed.length, second.closed.length], [1, 0]);
});

for (const apartMs of [0, 300, 2_000]) {
  Deno.test(`of two unclustered processes that start ${apartMs} ms apart, the later keeps the store and the idle one closes`, async () => {
    await using world = setUp();
    const first = await world.start();
    await world.clock.advance(apartMs);
    const second = await world.start();
    assertEquals(await second.add(), 1);
    await world.clock.advance(3_000);
    assertEquals([first.closed.length, second.closed.length, await second.add()], [1, 0, 2]);
  });
}

Deno.test("exactly one of several unclustered processes that open a store simultaneously stays open", async () => {
  await using world = setUp();
  const all = await Promise.all([world.start(), world.start(), world.start()]);
  await world.clock.advance(4_000);
  assertEquals(await Promise.all(all.filter(({ closed }) => closed.length === 0).map(({ add }) => add())), [1]);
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
    assertEquals([await only.add(), only.closed], [n + 1, []]);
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
