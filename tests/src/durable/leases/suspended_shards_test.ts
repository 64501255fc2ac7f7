// Actors by key while their node's lease is in doubt.

import { assert, assertEquals } from "@std/assert";
import { ask, type ContextOf, MethodActor, SupervisorStrategy, tell } from "../../../../mod.ts";
import { type Entities, entity } from "../../../../src/durable/mod.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { Nodes } from "../../sharding/nodes.ts";
import { HANDOVER, testWithStore } from "../../sharding/exclusive/fleet.ts";

const KEYS: readonly string[] = ["1", "2", "3", "4", "5", "6"];

/** What the counters of a node have done. */
interface Activity {
  starts: number;
  ticks: number;
  stops: number;
}

class Counter extends MethodActor {
  readonly #activity: Activity;
  #total = 0;
  constructor(activity: Activity) {
    super();
    this.#activity = activity;
  }
  override started(ctx: ContextOf<Counter>): void {
    this.#activity.starts++;
    ctx.runInterval(500, { type: "tick" });
  }
  tick(): void {
    this.#activity.ticks++;
  }
  add({ n }: { n: number }): number {
    return this.#total += n;
  }
  async failLater(_: object, ctx: ContextOf<Counter>): Promise<void> {
    await ctx.sleep(8_000);
    throw new Error("The database is down");
  }
  override stopped(): void {
    this.#activity.stops++;
  }
}
const Counters = entity<Counter>("counter");

interface Replica {
  readonly entities: Entities;
  readonly activity: Activity;
}

async function start(nodes: Nodes, id: string): Promise<Replica> {
  const activity: Activity = { starts: 0, ticks: 0, stops: 0 };
  const entities = await nodes.start(id, (entities) => {
    entities.hostInMemory(Counters, () => new Counter(activity), {
      idleTimeout: 30_000,
      strategy: SupervisorStrategy.stop,
    });
  });
  await nodes.clock.advance(2_000);
  return { entities, activity };
}

function addToAll(nodes: Nodes, { entities }: Replica, n: number): Promise<number[]> {
  return nodes.run(Promise.all(KEYS.map((key) => ask(entities.at(Counters, key)).add({ n }, { timeout: 30_000 }))));
}

for (const ids of [["a"], ["a", "b"]]) {
  for (const outageMs of [8_000, 70_000]) {
    Deno.test(`actors on ${ids.length} nodes rest in an outage of ${outageMs} ms, and keep their state`, async () => {
      await using nodes = new Nodes();
      const replicas: Replica[] = [];
      for (const id of ids) replicas.push(await start(nodes, id));
      await addToAll(nodes, replicas[0]!, 1);
      const ticks = (): number => replicas.reduce((sum, { activity }) => sum + activity.ticks, 0);
      for (const id of ids) nodes.link(id).isCut = true;
      await nodes.clock.advance(6_500);
      const ticksBefore = ticks();
      const told = tell(replicas[0]!.entities.at(Counters, "1")).add({ n: 1 });
      await nodes.clock.advance(outageMs - 6_500);
      assertEquals(ticks(), ticksBefore);
      for (const id of ids) nodes.link(id).isCut = false;
      await nodes.clock.advance(3_000);
      assert(ticks() > ticksBefore);
      await nodes.run(told);
      assertEquals(await addToAll(nodes, replicas[0]!, 0), [2, 1, 1, 1, 1, 1]);
    });
  }
}

Deno.test("repeated outages do not keep idle actors in memory", async () => {
  using _log = recordLog();
  await using nodes = new Nodes();
  const a = await start(nodes, "a");
  await addToAll(nodes, a, 1);
  for (let outage = 0; outage < 4; outage++) {
    nodes.link("a").isCut = true;
    await nodes.clock.advance(7_000);
    nodes.link("a").isCut = false;
    await nodes.clock.advance(15_000);
  }
  assertEquals(a.activity.stops, KEYS.length);
});

Deno.test("the next actor of a key that fails in an outage starts only after it", async () => {
  using _log = recordLog();
  await using nodes = new Nodes();
  const { entities, activity } = await start(nodes, "a");
  await nodes.run(tell(entities.at(Counters, "1")).failLater());
  const total = ask(entities.at(Counters, "1")).add({ n: 1 }, { timeout: 60_000 });
  nodes.link("a").isCut = true;
  await nodes.clock.advance(20_000);
  assertEquals({ starts: activity.starts, stops: activity.stops }, { starts: 1, stops: 1 });
  nodes.link("a").isCut = false;
  assertEquals(await nodes.run(total), 1);
});

for (const hasHandover of [true, false]) {
  testWithStore(
    `a node that alone loses the store lets its keys move, with handover: ${hasHandover}`,
    async (fleet) => {
      const options = hasHandover ? HANDOVER : {};
      await fleet.add(await fleet.start("old", options), "x");
      fleet.sim.partition(["old"], ["store"]);
      const next = await fleet.start("next", options);
      await fleet.sim.advance(15_000);
      assertEquals(
        { items: await fleet.read(next), overlaps: fleet.overlaps, isLogged: fleet.logged("state-lost") !== "" },
        { items: [hasHandover ? "x" : ""], overlaps: [], isLogged: !hasHandover },
      );
    },
  );
}

Deno.test("actors whose keys have run elsewhere are discarded without stopped, and that is logged", async () => {
  using log = recordLog();
  await using nodes = new Nodes();
  const a = await start(nodes, "a");
  const b = await start(nodes, "b");
  await addToAll(nodes, a, 100);
  nodes.network.cut("a", "b", true);
  nodes.link("b").isCut = true;
  await nodes.clock.advance(20_000);
  const totals = await addToAll(nodes, a, 1);
  assert(totals.includes(1));
  nodes.link("b").isCut = false;
  await nodes.clock.advance(3_000);
  const ticks = b.activity.ticks;
  await nodes.clock.advance(1_000);
  assertEquals(
    {
      ticks: b.activity.ticks,
      stops: b.activity.stops,
      isLogged: log.records.some(({ code }) => code === "state-lost"),
    },
    { ticks, stops: 0, isLogged: true },
  );
});

Deno.test("close() in an outage stops the suspended actors of the only node with their hooks", async () => {
  using _log = recordLog();
  await using nodes = new Nodes();
  const a = await start(nodes, "a");
  await addToAll(nodes, a, 1);
  nodes.link("a").isCut = true;
  await nodes.clock.advance(15_000);
  await nodes.run(a.entities.close({ timeout: 1_000 }));
  assertEquals(a.activity.stops, KEYS.length);
});
