import { ActorSystem } from "@cinema/cinema";
import { ClusterClient, ClusterNode } from "@cinema/cinema/cluster";
import { Entities, MemoryStore } from "@cinema/cinema/durable";
import { RemoteClient, RemoteServer } from "@cinema/cinema/remote";
import { type SimulatedProcess, Simulation } from "@cinema/cinema/testing";
import { isLong } from "../support/long.ts";
import { test } from "../support/pure.ts";
import { recordLog } from "../support/recorded_log.ts";
import { forSeeds } from "../support/seeded.ts";
import { hostByKey, keyedStage } from "./keyed_stage.ts";
import { assertLaw } from "./law.ts";
import { type HostName, localStage, remoteStages, serve, type Stage } from "./stage.ts";
import "../support/dirty_buffers.ts";

function testPlace(place: string, seeds: number, open: (sim: Simulation) => Promise<Stage[]>): void {
  test(`the programs observe what they should ${place}`, async () => {
    using _ = recordLog();
    await forSeeds(seeds, async (random) => {
      const sim = new Simulation({ seed: random.below(2 ** 31), delayMs: [0.2, random.pick([1, 10, 50])] });
      await assertLaw(await open(sim), (running) => sim.run(running));
    });
  });
}

/** Some programs let actors fail. */
function systemOf(process: SimulatedProcess): ActorSystem {
  return new ActorSystem({ ...process, onUnobservedFailure() {} });
}

function startNode(sim: Simulation, name: HostName | "here", by: "name" | "pool" = "name"): Promise<Stage[]> {
  return sim.start(name, async (process) => {
    const system = systemOf(process);
    const node = new ClusterNode(name, process.addr, process);
    serve(system, node, name === "here" ? [] : [name]);
    await node.join(["there:7000"]);
    const client = new ClusterClient(node);
    return remoteStages("node", system, by === "name" ? client : { remoteAddr: client.pool.bind(client) });
  });
}

testPlace("in one system", 1, (sim) => sim.start("here", (process) => [localStage(systemOf(process))]));

testPlace("through a client and a server", isLong ? 20 : 1, async (sim) => {
  await sim.start("there", async (process) => {
    serve(systemOf(process), await RemoteServer.bind(process.addr, process), ["there", "elsewhere"]);
  });
  return await sim.start("here", async (process) => {
    return remoteStages("client", systemOf(process), await RemoteClient.connect("there:7000", process));
  });
});

testPlace("on three nodes", isLong ? 20 : 1, async (sim) => {
  await startNode(sim, "there");
  await startNode(sim, "elsewhere");
  return await startNode(sim, "here");
});

testPlace("through the pools of a cluster", 1, async (sim) => {
  await startNode(sim, "there");
  await startNode(sim, "elsewhere");
  return await startNode(sim, "here", "pool");
});

testPlace("by key on three replicas", isLong ? 20 : 1, async (sim) => {
  const store = new MemoryStore({ shards: 2 });
  const open = (name: HostName | "here") =>
    sim.start(name, async (process) => {
      const node = new ClusterNode(name, process.addr, process);
      await node.join(["there:7000"]);
      const entities = await Entities.open(systemOf(process), { node, store: process.reach(store) });
      hostByKey(entities, name);
      return entities;
    });
  await open("there");
  await open("elsewhere");
  return [keyedStage(await open("here"))];
});
