// Random streams and sent addresses, while a server is replaced, a seed restarts, or a node leaves. No connection is
// lost, so every stream must end as planned, and every watcher must get the true end after all results.

import { ActorSystem, ask } from "@cinema/cinema";
import { RemoteClient, RemoteServer } from "@cinema/cinema/remote";
import { Simulation } from "@cinema/cinema/testing";
import { assertEquals } from "@std/assert";
import { type Host, startNode } from "../remote/stage.ts";
import { Depots, RandomTraffic } from "../sim/random_traffic.ts";
import { isLong } from "../support/long.ts";
import { test } from "../support/pure.ts";
import { recordLog } from "../support/recorded_log.ts";
import { forSeeds, type Seeded } from "../support/seeded.ts";
import "../support/dirty_buffers.ts";

/** Longer than any stream or job. */
const GRACEFULLY = { timeout: 120_000 };

interface World {
  readonly sim: Simulation;
  readonly traffic: RandomTraffic;
  readonly random: Seeded;
}

function testDeployment(name: string, play: (world: World) => Promise<void>): void {
  test(name, async () => {
    using _ = recordLog();
    await forSeeds(isLong ? 30 : 2, async (random) => {
      const breaches: string[] = [];
      const sim = new Simulation({ seed: random.below(2 ** 31), delayMs: [0.2, random.pick([1, 10, 50])] });
      const traffic = new RandomTraffic(random, (what) => breaches.push(what));
      await play({ sim, traffic, random });
      await sim.advance(30_000);
      assertEquals({ breaches, left: traffic.unfinished }, { breaches: [], left: [] });
    });
  });
}

function startDepot({ sim, traffic }: World, name: string): Promise<Host> {
  return startNode(sim, name, ({ system, node }) => traffic.serve(name, system, node));
}

function startClient({ sim }: World) {
  return sim.start("client", async (process) => ({
    system: new ActorSystem(process),
    depot: (await RemoteClient.connect("a:7000", process)).remoteAddr("a", Depots),
  }));
}

testDeployment("a client's streams end as planned while its server is replaced twice", async (world) => {
  const { sim, traffic, random } = world;
  const process = await sim.start("a", (process) => process);
  async function deploy(): Promise<RemoteServer> {
    const server = await RemoteServer.bind(process.addr, process);
    traffic.serve("a", new ActorSystem(process), server);
    return server;
  }
  let server = await sim.run(deploy());
  const { system, depot } = await startClient(world);
  const subscriptions: ReadableStream[] = [];
  const work: Promise<void>[] = [];
  for (let round = 0; round < 3; round++) {
    // The subscription outlasts its server, and this ask times out if an earlier one keeps the client there.
    subscriptions.push(await sim.run(ask(depot).relay({ stream: new ReadableStream() }, { timeout: 30_000 })));
    for (let started = 0; started < 8; started++) {
      work.push(traffic.stream(system, depot));
      await sim.advance(random.below(100));
      if (started !== 4 || round === 2) continue;
      work.push(server.shutdown(GRACEFULLY));
      await sim.advance(random.below(2_000));
      server = await sim.run(deploy());
    }
  }
  await sim.run(Promise.all([...work, ...subscriptions.map((stream) => stream.cancel())]));
});

testDeployment("streams and addresses work for clients and nodes after each restart of the seed", async (world) => {
  const { sim, traffic } = world;
  let seed = await startDepot(world, "a");
  const other = await startDepot(world, "b");
  const home = other.client.remoteAddr("a", Depots);
  const { system, depot } = await startClient(world);
  for (let restarts = 0; restarts < 3; restarts++) {
    await sim.run(seed.node.leave());
    sim.crash("a");
    seed = await startDepot(world, "a");
    await sim.advance(60_000);
    const worker = await sim.run(ask(depot).hire());
    await sim.run(Promise.all([traffic.stream(system, depot), traffic.job(other.system, { home, broker: home })]));
    assertEquals((await sim.run(worker.closed)).reason, "stopped");
  }
});

testDeployment("the streams and jobs of a leaving node end as planned", async (world) => {
  const { sim, traffic, random } = world;
  const { system, client } = await startDepot(world, "a");
  const leaving = await startDepot(world, "b");
  const home = client.remoteAddr("b", Depots);
  const jobs = Array.from(
    { length: 1 + random.below(5) },
    () => traffic.job(system, { home, broker: home, ms: 3_000 + random.pick([0, 10, 2_000]) }),
  );
  await sim.run(Promise.all(jobs));
  const streams = Array.from({ length: random.below(6) }, () => traffic.stream(system, home));
  await sim.advance(500);
  await sim.run(Promise.all([leaving.node.leave(GRACEFULLY), ...streams]));
});
