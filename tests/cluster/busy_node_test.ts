// Nodes whose handlers block the event loop for up to a second.

import { assertEquals } from "@std/assert";
import { ClusterClient, ClusterNode } from "../../cluster/mod.ts";
import { Simulation } from "../../src/testing/mod.ts";
import { ActorSystem, ask, MethodActor, tell } from "../../mod.ts";
import { protocol, type Transport } from "../../remote/mod.ts";
import { inProcess } from "../../remote/transport/transport.ts";
import { Cluster } from "../support/cluster_nodes.ts";

class Renderer extends MethodActor {
  readonly #compute: (ms: number) => void;
  constructor(compute: (ms: number) => void) {
    super();
    this.#compute = compute;
  }
  render({ ms }: { ms: number }): void {
    if (ms > 0) this.#compute(ms);
  }
}
const Rendering = protocol(Renderer, ["render"]);
const PATIENT = { timeout: 100_000 };

/** Starts a node with two actors. The first node must be "worker". */
function start(sim: Simulation, host: string): Promise<ClusterNode> {
  return sim.start(host, async (process) => {
    const node = new ClusterNode(host, process.addr, process);
    const system = new ActorSystem(process);
    for (const name of [host, `${host}-views`]) {
      node.register(name, system.spawn(() => new Renderer((ms) => sim.compute(host, ms))), Rendering);
    }
    await node.join(["worker:7000"]);
    return node;
  });
}

const at = (node: ClusterNode, name: string) => new ClusterClient(node).remoteAddr(name, Rendering);

Deno.test("a backlog of one-second handlers among cheap messages loses no ask", async () => {
  for (const seed of [1, 2, 3]) {
    const sim = new Simulation({ seed, delayMs: [5, 40] });
    await start(sim, "worker");
    const web = await start(sim, "web");
    const asks = Promise.all(Array.from({ length: 30 }, () => ask(at(web, "worker")).render({ ms: 1_000 }, PATIENT)));
    const outcome = asks.then(() => "answered", String);
    for (let second = 0; second < 30; second++) {
      for (let n = 0; n < 10; n++) tell(at(web, "worker-views")).render({ ms: 0 });
      await sim.advance(1_000);
    }
    assertEquals(await sim.run(outcome), "answered");
  }
});

Deno.test("a busy node refutes a suspicion in time when its only peer is far away", async () => {
  for (const seed of [1, 2, 3, 4]) {
    const sim = new Simulation({ seed, delayMs: [125, 150] });
    await start(sim, "worker");
    const worker = ask(at(await start(sim, "web"), "worker"));
    await sim.run(Promise.all(Array.from({ length: 90 }, () => worker.render({ ms: 940 }, PATIENT))), PATIENT.timeout);
  }
});

Deno.test("late probes of a busy node cost no connection under jitter, to that node or to another", async () => {
  const sim = new Simulation({ seed: 1, delayMs: [5, 25] });
  await start(sim, "worker");
  await start(sim, "other");
  const web = await start(sim, "web");
  for (let page = 0; page < 40; page++) {
    const asks = [ask(at(web, "worker")).render({ ms: 1_300 }, PATIENT)];
    if (page % 4 === 0) asks.push(ask(at(web, "other")).render({ ms: 2_500 }, PATIENT));
    await sim.run(Promise.all(asks));
  }
});

/** Holds back everything that arrives on an outgoing connection for `ms`, as if the peer were computing. */
function withSlowPeers(cluster: Cluster, ms: number): (transport: Transport) => Transport {
  const delay = () => new Promise<void>((resolve) => cluster.clock.schedule(ms, resolve));
  return (transport) => (inProcess({
    listen: (address, options) => transport.listen(address, options),
    async connect(address, options) {
      const inner = await transport.connect(address, options);
      await delay();
      const read = () => inner.read().finally(delay);
      return { remote: inner.remote, read, write: (bytes) => inner.write(bytes), close: () => inner.close() };
    },
  }));
}

Deno.test("a node joins a seed that needs two seconds for each step of a handshake", async () => {
  await using cluster = new Cluster();
  const options = { preset: "wan" } as const;
  await cluster.run(cluster.node("a", options).join([]));
  await cluster.run(cluster.node("b", { ...options, through: withSlowPeers(cluster, 2_000) }).join(["a:7000"]));
  assertEquals(cluster.eventsOf("b", "unreachable"), []);
});

Deno.test("a seed that accepts a connection and stays silent is reported after three seconds", async () => {
  await using cluster = new Cluster();
  await cluster.hosts.of("a").listen({ hostname: "a", port: 7000 });
  const joined = cluster.node("b", { preset: "wan" }).join(["a:7000"], { firstAfter: 3_100 });
  await cluster.run(joined);
  assertEquals(cluster.eventsOf("b", "unreachable").length, 1);
});

Deno.test("half-open connections are replaced within seconds while another member is busy", async () => {
  for (let seed = 1; seed <= 10; seed++) {
    const sim = new Simulation({ seed, delayMs: [1, 40] });
    await start(sim, "worker");
    await start(sim, "other");
    const web = await start(sim, "web");
    const call = () => ask(at(web, "other")).render({ ms: 0 }, { timeout: 2_000 });
    await sim.run(call());
    for (let step = 0; step < 10; step++) {
      if (step === 3) sim.forgetConnections(["web"], ["other"]);
      sim.pause("worker", 900);
      await sim.advance(950);
    }
    await sim.run(call());
  }
});
