// Gateways on a simulated cluster.

import { ClusterNode } from "../../../cluster/mod.ts";
import { Simulation, type SimulationOptions } from "../../../src/testing/mod.ts";
import { ActorSystem } from "../../../mod.ts";
import { Entities } from "../../../src/durable/mod.ts";
import { SeededRandom } from "../../../src/testing/spi.ts";
import type { Gateway } from "../../../src/web/mod.ts";
import { AuditedStore } from "../../support/audited.ts";
import { openGateway, openPage, type Page } from "./site.ts";

export class Replicas {
  readonly sim: Simulation;
  readonly all: Map<string, { api: Gateway<unknown>; entities: Entities; node: ClusterNode }> = new Map();
  readonly #store = new AuditedStore({ shards: 1 });
  readonly #random = new SeededRandom(1);

  constructor(options?: SimulationOptions) {
    this.sim = new Simulation(options);
  }

  async start(
    id: string,
    host: (entities: Entities) => void,
    options?: Parameters<typeof openGateway>[1],
  ): Promise<void> {
    await this.sim.start(id, async (process) => {
      const node = new ClusterNode(id, process.addr, process);
      await node.join(this.sim.running.filter((other) => this.all.has(other)).map((other) => `${other}:7000`));
      const system = new ActorSystem({ ...process, onUnobservedFailure: () => {} });
      const entities = await Entities.open(system, { store: process.reach(this.#store), node });
      host(entities);
      this.all.set(id, { api: openGateway(entities, options), entities, node });
    });
  }

  /** Shuts a replica down gracefully. */
  async shutDown(id: string): Promise<void> {
    const { api, entities, node } = this.all.get(id)!;
    await this.sim.run(api.close().then(() => entities.close()).then(() => node[Symbol.asyncDispose]()));
    this.sim.crash(id);
  }

  /** A page whose new sockets lead to the replica that `at` names. */
  page(user: string, at: () => string, token: Parameters<typeof openPage>[3] = user): Promise<Page> {
    return this.sim.start(user, ({ clock }) => openPage(clock, this.#random, () => this.all.get(at())!.api, token));
  }
}
