// A restarted node raises its uid when it hears of its previous run, which changes the locations of its own actors. In
// virtual time.

import { assertEquals, assertGreater } from "@std/assert";
import { ClusterClient, ClusterNode } from "../../cluster/mod.ts";
import { engineOf } from "../../cluster/node/cluster_node.ts";
import { Simulation } from "../../src/testing/mod.ts";
import { type ActorRef, ActorSystem, ask, type MessagesOf, MethodActor } from "../../mod.ts";
import { protocol } from "../../remote/mod.ts";
import { Cluster } from "../support/cluster_nodes.ts";
import { DeskProtocol } from "../support/desk.ts";
import { sampleOf } from "../support/long.ts";
import { test } from "../support/pure.ts";
import { recordLog } from "../support/recorded_log.ts";

class Worker extends MethodActor {
  work(): void {}
}
const Working = protocol(Worker, ["work"]);

type WorkerRef = ActorRef<MessagesOf<Worker>>;

/** The ways to reach the members of a group. */
const ADDRESSES: Record<string, (client: ClusterClient) => readonly WorkerRef[]> = {
  "a pool": (client) => [client.pool("workers", Working)],
  "the addresses of remoteAddrs()": (client) => client.remoteAddrs("workers", Working),
};

/** Starts a node. The node "a" has all workers. */
function start(sim: Simulation, host: string): Promise<ClusterNode> {
  return sim.start(host, async (process) => {
    const system = new ActorSystem(process);
    const node = new ClusterNode(host, process.addr, process);
    const spawn = (): WorkerRef => system.spawn(() => new Worker());
    if (host === "a") {
      for (let n = 0; n < 4; n++) node.register("workers", spawn(), Working, { group: true });
    } else node.register("mailer", spawn(), Working);
    await node.join(["a:7000"]);
    return node;
  });
}

/** Makes a node raise its uid as a restarted thread does, which gets the records from the main thread. */
function addPreviousRun(node: ClusterNode): void {
  const engine = engineOf(node);
  const { self } = engine.core;
  engine.perform((now) => engine.core.add({ ...self, uid: self.uid + 1, status: "down" }, now));
  assertGreater(engine.core.self.uid, self.uid);
}

for (const [name, addressesOf] of Object.entries(ADDRESSES)) {
  test(`a restarted node reaches its own workers through ${name} while and after it makes contact`, async () => {
    using _log = recordLog();
    const failures: string[] = [];
    for (let seed = 1; seed <= sampleOf(40); seed++) {
      const sim = new Simulation({ seed, delayMs: [0.2, 1] });
      await start(sim, "a");
      await start(sim, "b");
      await sim.advance(1_000);
      sim.crash("a", { isFast: false });
      await sim.advance(300);
      const node = await start(sim, "a");
      const addresses = addressesOf(new ClusterClient(node));
      const askEvery = async (ms: number, times: number): Promise<void> => {
        for (let n = 0; n < times; n++) {
          for (const addr of addresses) ask(addr).work().catch((error) => failures.push(`Seed ${seed}: ${error}`));
          await sim.advance(ms);
        }
      };
      await askEvery(0, 1);
      await sim.until(() => node.members.length > 1, 40_000);
      await askEvery(1, 50);
      await askEvery(300, 10);
      for (const host of sim.running) sim.crash(host);
    }
    assertEquals(failures, []);
  });

  test(`a node reaches its own workers through ${name} after it was given the record of its previous run`, async () => {
    const sim = new Simulation();
    const node = await start(sim, "a");
    const client = new ClusterClient(node);
    const addresses = addressesOf(client);
    const askAll = (all: readonly WorkerRef[]): Promise<unknown> =>
      sim.run(Promise.all(all.flatMap((addr) => Array.from({ length: 4 }, () => ask(addr).work()))));
    await askAll(addresses);
    addPreviousRun(node);
    await askAll([...addresses, ...addressesOf(client)]);
    sim.crash("a");
  });
}

test("a pool skips a stopping worker of its own node after that node has raised its uid", async () => {
  await using cluster = new Cluster();
  const node = (await cluster.start("a"))[0]!;
  const desks = [cluster.desk(), cluster.desk()];
  for (const desk of desks) node.register("desks", desk, DeskProtocol, { group: true });
  const pool = new ClusterClient(node).pool("desks", DeskProtocol);
  await cluster.run(pool.send({ type: "note", n: 0 }));
  addPreviousRun(node);
  desks[0]!.trySend({ type: "wait", gate: "last" });
  const stopped = cluster.system.stop(desks[0]!, { drain: true });
  await cluster.clock.settle();
  for (const n of [1, 2]) await cluster.run(pool.send({ type: "note", n }));
  cluster.gates.open("last");
  await cluster.run(stopped);
  assertEquals(cluster.notes, [0, 1, 2]);
});
