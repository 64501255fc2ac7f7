/**
 * Replicas that share a store, in virtual time.
 * @module
 */

import { ActorSystem } from "@cinema/cinema";
import { ClusterNode } from "@cinema/cinema/cluster";
import { Entities, MemoryStore } from "@cinema/cinema/durable";
import type { Simulation } from "@cinema/cinema/testing";

/** Returns a function that starts a replica. The first must be named `"a"`. */
export function replicaStarter(sim: Simulation, shards = 8): (name: string) => Promise<Entities> {
  const store = new MemoryStore({ shards });
  return (name) =>
    sim.start(name, async (process) => {
      const system = new ActorSystem({ ...process, onUnobservedFailure() {} });
      const node = new ClusterNode(name, process.addr, process);
      await node.join(["a:7000"]);
      return await Entities.open(system, { node, store: process.reach(store) });
    });
}
