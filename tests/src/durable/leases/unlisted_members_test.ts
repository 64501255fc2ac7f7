// A replica that has lost its store uses no member that the store had left out, but any other. In virtual time.

import { assertEquals } from "@std/assert";
import { ClusterNode } from "../../../../cluster/mod.ts";
import { Simulation } from "../../../../src/testing/mod.ts";
import { ActorSystem, ask } from "../../../../mod.ts";
import { DurableMethodActor, Entities, entity } from "../../../../src/durable/mod.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { recordLog } from "../../../support/recorded_log.ts";

class Wallet extends DurableMethodActor<{ cents: number }> {
  deposit(): number {
    return this.state.cents += 100;
  }
}
const Wallets = entity<Wallet>("wallet");
const CALLS = 20;

class Replicas extends Simulation {
  readonly #store = new AuditedStore({ shards: 8 });

  /** The host "web" hosts nothing, and "staging" has a store of its own. */
  replica(host: string): Promise<{ entities: Entities; node: ClusterNode }> {
    return this.start(host, async (process) => {
      const node = new ClusterNode(host, process.addr, process);
      await node.join(["web:7000"]);
      const store = process.reach(host === "staging" ? new AuditedStore({ shards: 8 }) : this.#store);
      const entities = await Entities.open(new ActorSystem({ clock: process.clock }), { store, node });
      if (host !== "web") entities.host(Wallets, () => new Wallet({ cents: 0 }));
      return { entities, node };
    });
  }

  async served(on: Entities): Promise<number> {
    const calls = Array.from({ length: CALLS }, (_, n) => ask(on.at(Wallets, `${n}`)).deposit());
    return (await this.run(Promise.allSettled(calls))).filter(({ status }) => status === "fulfilled").length;
  }
}

function test(name: string, act: (sim: Replicas, web: Entities) => Promise<void>): void {
  Deno.test(name, async () => {
    using _log = recordLog();
    const sim = new Replicas({ seed: 1 });
    await act(sim, (await sim.replica("web")).entities);
  });
}

test("a replica without its store sends no call to a member that uses a copy of the store", async (sim, web) => {
  await sim.replica("worker");
  const staging = await sim.replica("staging");
  await sim.advance(7_000);
  sim.partition(["web"], ["store"]);
  await sim.advance(20_000);
  assertEquals(await sim.served(web), CALLS);
  assertEquals(await sim.run(Array.fromAsync(staging.entities.keys(Wallets))), []);
});

test("a replica without its store is served by a worker that joins afterwards", async (sim, web) => {
  sim.partition(["web"], ["store"]);
  await sim.replica("worker");
  await sim.advance(20_000);
  assertEquals(await sim.served(web), CALLS);
});

test("a replica without its store is served by a crashed worker that restarts under its name", async (sim, web) => {
  await sim.replica("worker");
  await sim.advance(3_000);
  sim.crash("worker");
  await sim.advance(15_000);
  sim.partition(["web"], ["store"]);
  await sim.advance(20_000);
  await sim.replica("worker");
  await sim.advance(7_000);
  assertEquals(await sim.served(web), CALLS);
});
