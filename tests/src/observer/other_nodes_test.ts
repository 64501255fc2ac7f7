// What the observer of one node shows of the others: their shards, their actors, and what a dead one had.

import { assert, assertEquals, assertMatch } from "@std/assert";
import { ClusterNode } from "../../../cluster/mod.ts";
import { type Observer, observer, type ObserverOptions } from "../../../src/observer/mod.ts";
import { Simulation } from "../../../src/testing/mod.ts";
import { Actor, ActorSystem, type Message } from "../../../mod.ts";
import { DurableActor, Entities, entity, MemoryStore } from "../../../src/durable/mod.ts";
import { get, stateOf, TOKEN } from "../../support/observer.ts";

interface Visit extends Message {
  type: "visit";
}
const Counters = entity<Visit>("counter");
class Counter extends DurableActor<Visit, { visits: number }> {
  visit(): void {
    this.state.visits++;
  }
}
class Room extends Actor<Visit> {
  visit(): void {}
}

function setUp({ isStored = true } = {}) {
  const sim = new Simulation({ seed: 3 });
  const database = new MemoryStore();
  const start = (host: string) =>
    sim.start(host, async (process) => {
      const system = new ActorSystem(process);
      const node = new ClusterNode(host, process.addr, process);
      await node.join(["a:7000"]);
      const entities = await Entities.open(system, { store: isStored ? process.reach(database) : undefined, node });
      if (isStored) entities.host(Counters, () => new Counter({ visits: 0 }));
      else entities.hostInMemory(Counters, () => new Room());
      system.spawn(() => new Room(), { name: `room-of-${host}` });
      const observe = (options?: ObserverOptions) =>
        observer(system, { cluster: node, token: TOKEN, clock: process.clock, history: true, ...options });
      return { node, entities, observe };
    });
  async function visitMany(entities: Entities): Promise<void> {
    await sim.advance(2_000);
    for (let n = 0; n < 30; n++) await sim.run(entities.at(Counters, `${n}`).send({ type: "visit" }));
    await sim.advance(2_000);
  }
  async function ask(page: Observer, path: string): Promise<string> {
    const response = await sim.run(get(page, path));
    return `${response.status} ${await response.text()}`.trim();
  }
  return { sim, start, visitMany, ask };
}

async function shardsOf(page: Observer, id: string): Promise<readonly number[]> {
  return (await stateOf(page)).shards!.kinds[0]!.owners.find(({ node }) => node === id)?.shards ?? [];
}

async function movesOf(page: Observer) {
  return (await stateOf(page)).shards!.moves.map(({ from, to, shards }) => ({ from, to, shards }));
}

/** The shards that have gone from one node to another, in however many moves. */
async function moved(page: Observer, from: string, to: string): Promise<readonly number[]> {
  const moves = (await movesOf(page)).filter((move) => move.from === from && move.to === to);
  return moves.flatMap(({ shards }) => shards).sort((a, b) => a - b);
}

Deno.test("the observer records shard moves between other nodes, even with no client connected", async () => {
  for (const isStored of [true, false]) {
    const { sim, start, visitMany } = setUp({ isStored });
    const a = await start("a");
    await start("b");
    await visitMany(a.entities);
    using page = a.observe();
    await sim.advance(61_000);
    const before = await shardsOf(page, "b");
    assertEquals(await movesOf(page), []);
    await start("c");
    await sim.advance(20_000);
    const taken = (await shardsOf(page, "c")).filter((shard) => before.includes(shard));
    assert(taken.length > 0);
    assertEquals(await moved(page, "b", "c"), taken);
  }
});

Deno.test("a node that is down is shown with its shards and names, until others have them", async () => {
  const { sim, start, visitMany } = setUp();
  const [a, b] = [await start("a"), await start("b")];
  using page = a.observe();
  b.node.registerActor("search", "Search");
  for (const { node } of [a, b]) node.registerActor("mail", "Mailer", { group: true });
  await visitMany(a.entities);
  const had = await shardsOf(page, "b");
  assert(had.length > 0);
  sim.partition(["a"], ["b"]);
  await sim.advance(30_000);
  const { members, lostNames } = (await stateOf(page)).cluster!;
  assertEquals([members[1]!.status, lostNames], ["down", [{ name: "search", node: "b" }]]);
  assertEquals(await shardsOf(page, "b"), had);
  sim.crash("b", { isFast: false });
  a.node.registerActor("search", "Search");
  await sim.advance(30_000);
  assertEquals([await shardsOf(page, "b"), await moved(page, "b", "a")], [[], had]);
  assertEquals((await stateOf(page)).cluster!.lostNames, undefined);
});

Deno.test("the observer shows the last known shards and the error during a store outage", async () => {
  const { sim, start, visitMany } = setUp();
  const a = await start("a");
  using page = a.observe();
  await visitMany(a.entities);
  const had = await shardsOf(page, "a");
  const outage = sim.partition(["a"], ["store"]);
  await sim.advance(20_000);
  assertMatch(`${(await stateOf(page)).shards!.error}`, /StoreError/);
  assertEquals(await shardsOf(page, "a"), had);
  outage.heal();
  await sim.advance(45_000);
  assertEquals((await stateOf(page)).shards!.error, null);
});

Deno.test("any node shows the actors and the history of another, or says why it cannot", async () => {
  const { sim, start, ask } = setUp();
  const [a, b] = [await start("a"), await start("b")];
  using page = a.observe();
  assertMatch(await ask(page, "/state?node=a"), /^200 .*room-of-a/);
  assertEquals(await ask(page, "/state?node=c"), "404 There is no such node in this cluster");
  assertMatch(await ask(page, "/state?node=b"), /^502 b has no observer/);
  using _private = b.observe({ share: false });
  b.observe()[Symbol.dispose]();
  assertMatch(await ask(page, "/state?node=b"), /^502 b has no observer/);
  using _shared = b.observe();
  await sim.advance(1_000);
  // More often than a connection has credit for.
  for (let n = 0; n < 40; n++) assertMatch(await ask(page, "/state?node=b"), /^200 .*room-of-b/);
  assertMatch(await ask(page, "/history?node=b"), /^200 \[.*"nodesUp":2/);
  sim.crash("b", { isFast: false });
  assertMatch(await ask(page, "/state?node=b"), /^502 b is not responding/);
  await sim.advance(30_000);
  assertEquals(await ask(page, "/state?node=b"), "502 b is down");
});
