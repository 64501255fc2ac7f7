// A simulated service of two replicas, for the tests of repairs and troubles.

import { ClusterNode } from "../../../../cluster/mod.ts";
import { observer } from "../../../../src/observer/mod.ts";
import { Simulation } from "../../../../src/testing/mod.ts";
import { ActorSystem } from "../../../../mod.ts";
import { Entities, MemoryStore } from "../../../../src/durable/mod.ts";
import { interceptedStore } from "../../../../src/testing/intercepted_store.ts";
import "../../../support/quiet.ts";
import { type Client, client, TOKEN } from "../client.ts";

export interface Service extends Pick<Client, "post" | "read"> {
  readonly sim: Simulation;
  /** `afterList` runs once, between the next list of workflows and the return of its rows. */
  readonly hooks: { afterList?: (() => Promise<unknown>) | undefined };
  /** Makes a call, and lets the workflows react to it. */
  settle(call: Promise<unknown>): Promise<void>;
  /** Those of the worker. */
  readonly entities: Entities;
}

/** Two replicas. Only the worker hosts kinds, and the requests go to the other one. */
export async function service(host: (worker: Entities) => void): Promise<Service> {
  const sim = new Simulation({ seed: 1 });
  const hooks: Service["hooks"] = {};
  const store = interceptedStore(new MemoryStore({ shards: 2 }), {
    async call(call, method) {
      const result = await call();
      const { afterList } = hooks;
      if (method !== "findRuns" || afterList === undefined) return result;
      hooks.afterList = undefined;
      await afterList();
      return result;
    },
  });
  let seed: ClusterNode | undefined;
  const start = (id: string) =>
    sim.start(id, async (process) => {
      const node = new ClusterNode(id, process.addr, process);
      seed ??= node;
      await node.join([seed.addr]);
      const system = new ActorSystem({ ...process, onUnobservedFailure() {} });
      const entities = await Entities.open(system, { store: process.reach(store), node });
      if (id === "worker") host(entities);
      const page = observer(system, { cluster: node, history: false, admin: true, data: true, token: TOKEN });
      return { entities, page };
    });
  const web = await start("web");
  const worker = await start("worker");
  await sim.advance(5_000);
  const { post, read } = client(web.page, (promise) => sim.run(promise));
  const settle = async (call: Promise<unknown>) => {
    await sim.run(call);
    await sim.advance(1_000);
  };
  return { sim, hooks, post, read, settle, entities: worker.entities };
}
