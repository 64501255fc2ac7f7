// How a least-busy pool treats workers whose connection is down, in virtual time.

import { assertEquals } from "@std/assert";
import {
  type ActorRef,
  ActorSystem,
  type AddrOf,
  ask,
  type ContextOf,
  MethodActor,
  pool,
  SupervisorStrategy,
} from "../../mod.ts";
import { ClusterClient, ClusterNode } from "../../cluster/mod.ts";
import { Simulation } from "../../src/testing/mod.ts";
import { protocol, RemoteClient, RemoteServer } from "../../remote/mod.ts";
import "../support/dirty_buffers.ts";
import { test } from "../support/pure.ts";
import { recordLog } from "../support/recorded_log.ts";

class Worker extends MethodActor {
  who(_: object, ctx: ContextOf<Worker>): string {
    return ctx.id;
  }
  self(_: object, ctx: ContextOf<Worker>): AddrOf<Worker> {
    return ctx.address;
  }
}
const Working = protocol(Worker, ["who", "self"]);

/** Sends four asks at once, and returns the sorted replies and names of errors. */
async function burst(sim: Simulation, workers: ActorRef<{ type: "who" }>): Promise<unknown[]> {
  const asked = Array.from({ length: 4 }, () => workers.send({ type: "who" }).catch((error: Error) => error.name));
  return (await sim.run(Promise.all(asked))).sort();
}

/** Starts the servers a and b, and returns a least-busy pool of their workers. */
async function startServers(sim: Simulation) {
  const serve = (name: string) =>
    sim.start(name, async ({ addr, clock, transport }) => {
      const server = await RemoteServer.bind(addr, { clock, transport, insecure: true });
      server.register("worker", new ActorSystem({ clock }).spawn(() => new Worker(), { name }), Working);
    });
  await serve("a");
  await serve("b");
  const clients = await sim.start(
    "caller",
    ({ clock, transport, random }) =>
      Promise.all(["a", "b"].map((host) => RemoteClient.connect(`${host}:7000`, { clock, transport, random }))),
  );
  const workers = pool(clients.map((client) => client.remoteAddr("worker", Working)), { routing: "least-busy" });
  return { serve, clients, workers };
}

test("a least-busy pool skips a server during an outage, and uses it again when it is back", async () => {
  const sim = new Simulation({ seed: 1 });
  const { serve, workers } = await startServers(sim);
  sim.crash("b");
  await sim.advance(6_000);
  assertEquals(await burst(sim, workers), ["/a", "/a", "/a", "/a"]);
  await serve("b");
  await sim.advance(30_000);
  assertEquals(await burst(sim, workers), ["/a", "/a", "/b", "/b"]);
});

test("a least-busy pool skips a closed client, unless all are closed", async () => {
  const sim = new Simulation({ seed: 1 });
  const { clients, workers } = await startServers(sim);
  await sim.run(clients[0]!.close());
  assertEquals(await burst(sim, workers), ["/b", "/b", "/b", "/b"]);
  await sim.run(clients[1]!.close());
  assertEquals(new Set(await burst(sim, workers)), new Set(["ConnectionLostError"]));
});

test("a least-busy pool skips a group's actor or a received address on a member that it cannot reach", async () => {
  using _log = recordLog();
  const sim = new Simulation({ seed: 1 });
  const start = (name: string) =>
    sim.start(name, async (process) => {
      const node = new ClusterNode(name, process.addr, process);
      node.expose(Worker, ["who"]);
      const worker = new ActorSystem(process).spawn(() => new Worker(), { name });
      if (name !== "caller") node.register("workers", worker, Working, { group: true });
      await node.join(name === "a" ? [] : ["a:7000"]);
      return new ClusterClient(node);
    });
  await start("a");
  await start("b");
  const client = await start("caller");
  const addresses = await sim.run(Promise.all(client.remoteAddrs("workers", Working).map((each) => ask(each).self())));
  sim.partition(["caller"], ["b"]);
  await sim.advance(30_000);
  const group = await burst(sim, client.pool("workers", Working, { routing: "least-busy" }));
  const received = await burst(sim, pool(addresses, { routing: "least-busy" }));
  assertEquals({ group, received }, { group: ["/a", "/a", "/a", "/a"], received: ["/a", "/a", "/a", "/a"] });
});

test("a least-busy pool keeps using a server that restarts within the outageTimeout", async () => {
  const sim = new Simulation({ seed: 1 });
  const { serve, workers } = await startServers(sim);
  sim.crash("b");
  await sim.advance(200);
  const asked = Promise.all(Array.from({ length: 4 }, () => ask(workers).who()));
  await serve("b");
  assertEquals((await sim.run(asked)).sort(), ["/a", "/a", "/b", "/b"]);
});

test("a least-busy pool of vanished servers fails its messages immediately, and recovers by itself", async () => {
  using _log = recordLog();
  const sim = new Simulation({ seed: 1 });
  const { serve, workers } = await startServers(sim);
  for (const host of ["a", "b"]) sim.crash(host, { isFast: false });
  await sim.advance(60_000);
  const asked = await ask(workers).who().catch((error: Error) => error.name);
  const told = await workers.doSend({ type: "who" });
  assertEquals({ asked, told }, { asked: "ConnectionLostError", told: "closed" });
  await serve("a");
  await sim.advance(60_000);
  assertEquals(await burst(sim, workers), ["/a", "/a", "/a", "/a"]);
});

test("a round-robin pool skips a server that is down", async () => {
  const sim = new Simulation({ seed: 1 });
  const { clients } = await startServers(sim);
  sim.crash("b");
  await sim.advance(6_000);
  const workers = pool(clients.map((client) => client.remoteAddr("worker", Working)));
  assertEquals(await burst(sim, workers), ["/a", "/a", "/a", "/a"]);
});

test("a least-busy pool prefers a local worker that restarts to a server that is down", async () => {
  const sim = new Simulation({ seed: 1 });
  const { clients } = await startServers(sim);
  sim.crash("b");
  await sim.advance(6_000);
  let starts = 0;
  const local = await sim.start("local", (process) => {
    const system = new ActorSystem({ ...process, onUnobservedFailure() {} });
    return system.spawn(() => {
      if (starts++ === 0) throw new Error("Not yet");
      return new Worker();
    }, { name: "local", strategy: SupervisorStrategy.restart(3, 10_000, { backoff: 1_000 }) });
  });
  await sim.advance(100);
  const workers = pool<{ type: "who" }>([clients[1]!.remoteAddr("worker", Working), local], { routing: "least-busy" });
  assertEquals(new Set(await burst(sim, workers)), new Set(["/local"]));
});
