// The known limits of failure detection, and their remedies.

import { assertEquals, assertGreater } from "@std/assert";
import { ClusterNode } from "../../../cluster/mod.ts";
import { Simulation } from "../../../src/testing/mod.ts";
import { ActorSystem, MethodActor } from "../../../mod.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";

const HOSTS = ["a", "b", "c", "d"];

/** Simulated nodes, and the status that `node.members` had for the member at each of their `down` events. */
class Cluster {
  readonly sim: Simulation;
  readonly statusesAtDown: (string | undefined)[] = [];
  readonly #tuning: { suspicionMult?: number };

  constructor(seed: number, tuning: { suspicionMult?: number } = {}) {
    this.sim = new Simulation({ seed, delayMs: [1, 30] });
    this.#tuning = tuning;
  }

  /** Starts a node, without waiting until it has joined. */
  start(host: string) {
    return this.sim.start(host, (process) => {
      const node = new ClusterNode(host, process.addr, { ...process, tuning: this.#tuning });
      this.#recordDowns(node);
      node.join(HOSTS.map((seed) => `${seed}:7000`));
      return { node, process };
    });
  }

  async startAll() {
    const nodes = await Array.fromAsync(HOSTS, (host) => this.start(host));
    await this.sim.advance(5_000);
    return nodes;
  }

  async #recordDowns(node: ClusterNode) {
    for await (const event of node.events) {
      if (event.kind === "down") {
        this.statusesAtDown.push(node.members.find(({ id }) => id === event.member.id)?.status);
      }
    }
  }
}

class Cruncher extends MethodActor {
  run({ compute }: { compute: () => void }): void {
    compute();
  }
}

/** How often a node with a backlog of one-second handlers is declared down, if a firewall drops its connections. */
async function downsOfBusyNode(tuning: { suspicionMult?: number }): Promise<number> {
  let count = 0;
  // The firewall meets each phase of the node's handlers and of the others' probes.
  for (let seed = 1; seed <= 4; seed++) {
    const cluster = new Cluster(seed, tuning);
    const { sim } = cluster;
    const { process } = (await cluster.startAll()).at(-1)!;
    const cruncher = new ActorSystem(process).spawn(() => new Cruncher());
    for (let left = 30; left > 0; left--) cruncher.trySend({ type: "run", compute: () => sim.compute("d", 1_000) });
    await sim.advance(2_000 + seed * 900);
    sim.forgetConnections(["d"], ["a", "b", "c"]);
    await sim.advance(15_000);
    count += cluster.statusesAtDown.length;
  }
  return count;
}

test("a busy node whose connections a firewall drops can be declared down, unless suspicionMult is 8", async () => {
  using _log = recordLog();
  assertGreater(await downsOfBusyNode({}), 0);
  assertEquals(await downsOfBusyNode({ suspicionMult: 8 }), 0);
});

test("when nodes that restart together report each other as down, node.members already says up", async () => {
  using _log = recordLog();
  const statuses = [];
  for (let seed = 1; seed <= 20; seed++) {
    const cluster = new Cluster(seed);
    const { sim } = cluster;
    const restarting = (await cluster.startAll()).slice(2);
    await sim.run(Promise.all(restarting.map(({ node }) => node.leave())));
    for (const { process } of restarting) sim.crash(process.host);
    await sim.advance(1_000);
    for (const { process } of restarting) await cluster.start(process.host);
    await sim.advance(3_000);
    statuses.push(...cluster.statusesAtDown);
  }
  assertEquals(new Set(statuses), new Set(["up"]));
});
