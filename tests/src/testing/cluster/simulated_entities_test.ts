// Entities on the nodes of a simulation, as users test their own: hosts die, hang and are cut off from each other and
// from the store, and what was answered is never lost, nor done twice.

import { assert, assertEquals, assertGreater } from "@std/assert";
import { ClusterNode } from "../../../../cluster/mod.ts";
import { type SimulatedProcess, Simulation } from "../../../../src/testing/mod.ts";
import { SeededRandom } from "../../../../src/testing/seeded_random.ts";
import { ActorSystem, type Message, MessageError } from "../../../../mod.ts";
import { DurableActor, Entities, entity, type EntityRef, MemoryStore } from "../../../../src/durable/mod.ts";

interface Add extends Message<number> {
  type: "add";
  n: number;
}
const Counters = entity<Add>("counter");
class Counter extends DurableActor<Add, { total: number }> {
  add({ n }: Add): number {
    return this.state.total += n;
  }
}

const HOSTS = ["a", "b", "c"];
const KEYS = ["ada", "grace", "barbara", "hedy", "mary"];

class Bank {
  readonly sim: Simulation;
  readonly store = new MemoryStore({ shards: 8 });
  readonly entities: Map<string, Entities> = new Map();
  /** What each counter has at least, and at most: an ask may end without anybody knowing whether it was done. */
  readonly least: Map<string, number> = new Map();
  readonly most: Map<string, number> = new Map();
  answered = 0;

  constructor(seed: number) {
    this.sim = new Simulation({ seed });
  }

  async start(host: string): Promise<void> {
    const serve = async (process: SimulatedProcess) => {
      const system = new ActorSystem({ ...process, onUnobservedFailure: () => {} });
      const node = new ClusterNode(process.host, process.addr, process);
      await node.join(HOSTS.map((one) => `${one}:7000`), { firstAfter: 2_000 });
      const entities = await Entities.open(system, { store: process.reach(this.store), node });
      entities.host(Counters, () => new Counter({ total: 0 }));
      return entities;
    };
    this.entities.set(host, await this.sim.start(host, serve));
  }

  at(host: string, key: string): EntityRef<Add> {
    return this.entities.get(host)!.at(Counters, key);
  }

  /** Adds one by way of a host, and writes down what is known of it. */
  async add(host: string, key: string): Promise<void> {
    const count = (totals: Map<string, number>) => totals.set(key, (totals.get(key) ?? 0) + 1);
    count(this.most);
    try {
      const total = await this.at(host, key).send({ type: "add", n: 1 });
      count(this.least);
      this.answered++;
      assert(total <= this.most.get(key)!, `${key} has ${total}, after ${this.most.get(key)} messages`);
    } catch (error) {
      assert(error instanceof MessageError, String(error));
      if (error.outcome === "not-delivered") this.most.set(key, this.most.get(key)! - 1);
    }
  }
}

/** Lets a seed decide who adds, and what happens to the hosts meanwhile. */
async function story(seed: number): Promise<Bank> {
  const bank = new Bank(seed);
  const { sim } = bank;
  const random = new SeededRandom(seed);
  const pick = <T>(items: readonly T[]): T => items[Math.floor(random.next() * items.length)]!;
  for (const host of HOSTS) await bank.start(host);
  for (let round = 0; round < 12; round++) {
    for (let n = 0; n < 10; n++) if (sim.running.length > 0) bank.add(pick(sim.running), pick(KEYS));
    const host = pick(HOSTS);
    const others = HOSTS.filter((one) => one !== host);
    const fault = pick(["none", "crash", "pause", "network", "store"]);
    if (fault === "crash" && sim.running.length === 3) {
      sim.crash(host, { isFast: random.next() < 0.5 });
      await sim.advance(random.next() * 5_000);
      await bank.start(host);
    } else if (fault === "pause") sim.pause(host, random.next() * 15_000);
    else if (fault === "network" || fault === "store") {
      const cut = sim.partition([host], fault === "store" ? ["store"] : others);
      await sim.advance(random.next() * 20_000);
      cut.heal();
    }
    await sim.advance(random.next() * 3_000);
  }
  await sim.advance(60_000);
  return bank;
}

Deno.test("entities keep acknowledged changes and apply none twice under simulated host faults", async () => {
  for (let seed = 1; seed <= 3; seed++) {
    const bank = await story(seed);
    for (const key of KEYS) {
      const totals = [];
      for (const host of HOSTS) totals.push(await bank.sim.run(bank.at(host, key).send({ type: "add", n: 0 })));
      const [least, most] = [bank.least.get(key) ?? 0, bank.most.get(key) ?? 0];
      assertEquals(new Set(totals).size, 1, `${key}, seed ${seed}: ${totals}`);
      assert(
        totals[0]! >= least && totals[0]! <= most,
        `${key}, seed ${seed}: ${totals[0]} is not ${least} to ${most}`,
      );
    }
    assertGreater(bank.answered, 30, `seed ${seed}`);
  }
});
