// Random streams and sent addresses, while connections are reset, cut off or forgotten. Every stream ends whole or with
// an error, every watcher is notified once, and nothing is left that would delay a close.

import { ActorSystem } from "@cinema/cinema";
import { ClusterClient, ClusterNode } from "@cinema/cinema/cluster";
import { type Connection, RemoteClient, RemoteServer, type Transport } from "@cinema/cinema/remote";
import { type SimulatedProcess, Simulation } from "@cinema/cinema/testing";
import { assertEquals, assertLess } from "@std/assert";
import { type DepotRef, Depots, RandomTraffic } from "../sim/random_traffic.ts";
import { isLong } from "../support/long.ts";
import { test } from "../support/pure.ts";
import { recordLog } from "../support/recorded_log.ts";
import { forSeeds, type Seeded } from "../support/seeded.ts";
import "../support/dirty_buffers.ts";

/** Less than the time for which one open stream delays a close. */
const CLOSE_MS_MAX = 2_000;

/** Simulated hosts on a network that fails. */
class FaultyWorld {
  readonly sim: Simulation;
  readonly traffic: RandomTraffic;
  readonly #random: Seeded;
  readonly #breaches: string[] = [];
  readonly #connections: Connection[] = [];

  constructor(random: Seeded) {
    this.#random = random;
    this.sim = new Simulation({ seed: random.below(2 ** 31), delayMs: [0.2, random.pick([1, 10, 50])] });
    this.sim.setBandwidth(random.pick([1e7, 1e8, Infinity]));
    this.traffic = new RandomTraffic(random, (what) => this.#breaches.push(what));
  }

  /** The options of an endpoint whose connections this world can reset. */
  optionsOf(process: SimulatedProcess): SimulatedProcess {
    const transport: Transport = {
      listen: (address, options) => process.transport.listen(address, options),
      connect: async (address, options) => {
        const connection = await process.transport.connect(address, options);
        this.#connections.push(connection);
        return connection;
      },
    };
    return { ...process, transport };
  }

  /** Starts work before and after each kind of fault. A last round, without a fault, must then succeed. */
  async play(start: (mayBeCut: boolean) => Promise<unknown>): Promise<void> {
    for (const fault of ["reset", "partition", "forget", "none"] as const) {
      const work: Promise<unknown>[] = [];
      for (let started = 0; started < 20; started++) {
        work.push(start(fault !== "none"));
        await this.sim.advance(this.#random.below(40));
        if (started === 15 && fault !== "none") await this.#inject(fault);
      }
      await this.sim.run(Promise.all(work), 1_200_000);
      await this.sim.advance(90_000);
      assertEquals({ fault, breaches: this.#breaches, left: this.traffic.unfinished }, {
        fault,
        breaches: [],
        left: [],
      });
    }
  }

  async assertPrompt(closing: Promise<void>): Promise<void> {
    const startedAt = this.sim.now;
    await this.sim.run(closing);
    assertLess(this.sim.now - startedAt, CLOSE_MS_MAX);
  }

  async #inject(fault: "reset" | "partition" | "forget"): Promise<void> {
    const victim = this.#random.pick(this.sim.running);
    const others = this.sim.running.filter((host) => host !== victim);
    if (fault === "reset") this.#connections.splice(0).forEach((connection) => connection.close());
    else if (fault === "forget") this.sim.forgetConnections([victim], others);
    else {
      const partition = this.sim.partition([victim], others, { isOneWay: this.#random.below(3) === 0 });
      await this.sim.advance(this.#random.pick([2_000, 12_000, 40_000]));
      partition.heal();
    }
  }
}

function testWorlds(name: string, play: (world: FaultyWorld, random: Seeded) => Promise<void>): void {
  test(name, async () => {
    using _ = recordLog();
    const seen = new Set<string>();
    await forSeeds(isLong ? 30 : 2, async (random) => {
      const world = new FaultyWorld(random);
      await play(world, random);
      for (const ending of world.traffic.endings) seen.add(ending);
    });
    // The law would be vacuous if the faults cut no stream. One seed may miss an ending by chance, but not all.
    if (isLong) assertEquals([...seen].sort(), ["cancelled", "cut", "failed", "whole"]);
  });
}

testWorlds("a client's streams end whole or with an error when connections are lost", async (world) => {
  const { sim, traffic } = world;
  const server = await sim.start("server", async (process) => {
    const server = await RemoteServer.bind(process.addr, process);
    traffic.serve("depot", new ActorSystem(process), server);
    return server;
  });
  const { system, client } = await sim.start("client", async (process) => ({
    system: new ActorSystem(process),
    client: await RemoteClient.connect("server:7000", world.optionsOf(process)),
  }));
  await world.play((mayBeCut) => traffic.stream(system, client.remoteAddr("depot", Depots), { mayBeCut }));
  await world.assertPrompt(server.shutdown());
  await world.assertPrompt(client.close());
});

testWorlds("the streams and watches of three nodes all end when connections are lost", async (world, random) => {
  const { sim, traffic } = world;
  const names = ["a", "b", "c"];
  const hosts: { system: ActorSystem; node: ClusterNode; depots: DepotRef[] }[] = [];
  for (const name of names) {
    await sim.start(name, async (process) => {
      const system = new ActorSystem(process);
      const node = new ClusterNode(name, process.addr, world.optionsOf(process));
      traffic.serve(name, system, node);
      await node.join(["a:7000"]);
      hosts.push({ system, node, depots: names.map((name) => new ClusterClient(node).remoteAddr(name, Depots)) });
    });
  }
  await sim.advance(5_000);
  await world.play((mayBeCut) => {
    const { system, depots } = random.pick(hosts);
    return Promise.all([
      traffic.stream(system, random.pick(depots), { mayBeCut }),
      traffic.job(system, { home: random.pick(depots), broker: random.pick(depots), mayBeCut }),
    ]);
  });
  for (const { node } of hosts) await world.assertPrompt(node.leave());
});
