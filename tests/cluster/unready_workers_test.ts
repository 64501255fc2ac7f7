// Pools skip a worker that is known to be unable to answer, while another can.

import { assertEquals, assertRejects } from "@std/assert";
import { ClusterClient, ClusterNode, NoActorError } from "../../cluster/mod.ts";
import { engineOf } from "../../cluster/node/cluster_node.ts";
import { Simulation } from "../../src/testing/mod.ts";
import {
  type ActorRef,
  ActorSystem,
  type AddrOf,
  ask,
  type ContextOf,
  MethodActor,
  pool,
  SupervisorStrategy,
  type Terminated,
} from "../../mod.ts";
import { protocol } from "../../remote/mod.ts";
import { test } from "../support/pure.ts";
import { recordLog } from "../support/recorded_log.ts";

class Worker extends MethodActor {
  who(_: object, ctx: ContextOf<Worker>): string {
    return ctx.id;
  }
  address(_: object, ctx: ContextOf<Worker>): AddrOf<Worker> {
    return ctx.address;
  }
  fail(): void {
    throw new Error("The database is gone");
  }
}
const Working = protocol(Worker, ["who", "address"]);
type Workers = ActorRef<{ type: "who" }>;

const BACKOFF_MS = 20_000;
const strategy = SupervisorStrategy.restart(Infinity, 60_000, { backoff: BACKOFF_MS });

/** Starts a node. The first one must be "a". */
function start(sim: Simulation, host: string, options: { maxEntries?: number } = {}) {
  return sim.start(host, async (process) => {
    const node = new ClusterNode(host, process.addr, { ...process, ...options });
    const system = new ActorSystem({ ...process, onUnobservedFailure() {} });
    node.expose(Worker, ["who"]);
    await node.join(["a:7000"]);
    const spawn = (name: string) => system.spawn(() => new Worker(), { name, strategy });
    const enter = <R extends ActorRef<{ type: "who" } | { type: "address" }>>(member: R) => {
      node.register("workers", member, Working, { group: true });
      return member;
    };
    return { node, system, spawn, enter, client: new ClusterClient(node) };
  });
}

/** Sends twelve asks at once, and counts them by the worker that answers, or by the name of their error. */
async function shares(sim: Simulation, workers: Workers): Promise<Record<string, number>> {
  const asks = Array.from({ length: 12 }, () => workers.send({ type: "who" }).then(String, ({ name }) => `${name}`));
  const counts: Record<string, number> = {};
  for (const answer of await sim.run(Promise.all(asks))) counts[answer] = (counts[answer] ?? 0) + 1;
  return counts;
}

/** Fails a worker, and waits until other nodes can know that. */
async function fail(sim: Simulation, worker: AddrOf<Worker>): Promise<void> {
  await sim.run(assertRejects(() => ask(worker).fail()));
  await sim.advance(1_000);
}

for (const routing of ["round-robin", "least-busy"] as const) {
  test(`a ${routing} pool skips a suspect node, whatever kind of address its workers have`, async () => {
    using _log = recordLog();
    const sim = new Simulation({ seed: 1 });
    const { node, client } = await start(sim, "a");
    for (const host of ["b", "c", "d"]) {
      const { enter, spawn } = await start(sim, host);
      enter(spawn(host));
    }
    await sim.advance(2_000);
    const named = client.remoteAddrs("workers", Working);
    const received = await sim.run(Promise.all(named.map((worker) => ask(worker).address())));
    const pools: Workers[] = [
      client.pool("workers", Working, { routing }),
      pool(named, { routing }),
      pool(received, { routing }),
      pool(named.map((worker) => pool([worker])), { routing }),
    ];
    for (const workers of pools) assertEquals(await shares(sim, workers), { "/b": 4, "/c": 4, "/d": 4 });
    sim.crash("d", { isFast: false });
    await sim.until(() => node.members.some(({ status }) => status === "suspect"));
    for (const workers of pools) assertEquals(await shares(sim, workers), { "/b": 6, "/c": 6 });
  });

  test(`a ${routing} pool of a group skips an actor during its backoff, on every node`, async () => {
    const sim = new Simulation({ seed: 1 });
    const a = await start(sim, "a");
    const b = await start(sim, "b");
    const broken = a.enter(a.spawn("broken"));
    a.enter(a.spawn("healthy"));
    await sim.advance(2_000);
    const pools = [a, b].map(({ client }) => client.pool("workers", Working, { routing }));
    for (const workers of [...pools, ...pools]) await shares(sim, workers);
    await fail(sim, broken);
    for (const workers of pools) assertEquals(await shares(sim, workers), { "/healthy": 12 });
    await sim.advance(BACKOFF_MS);
    for (const workers of pools) assertEquals(await shares(sim, workers), { "/broken": 6, "/healthy": 6 });
  });
}

test("a group's pool skips a registered pool only while all its workers are in a backoff", async () => {
  const sim = new Simulation({ seed: 1 });
  const a = await start(sim, "a");
  const b = await start(sim, "b");
  const inner = ["one", "two"].map(a.spawn);
  a.enter(pool(inner));
  b.enter(b.spawn("other"));
  const pools = [a, b].map(({ client }) => client.pool("workers", Working));
  await fail(sim, inner[0]!);
  for (const workers of pools) assertEquals(await shares(sim, workers), { "/two": 6, "/other": 6 });
  await fail(sim, inner[1]!);
  for (const workers of pools) assertEquals(await shares(sim, workers), { "/other": 12 });
});

test("a group's pool skips the siblings that wait for a restart with the actor that has failed", async () => {
  const sim = new Simulation({ seed: 1 });
  const a = await start(sim, "a");
  const b = await start(sim, "b");
  const siblings: AddrOf<Worker>[] = [];
  class Parent extends MethodActor {
    override started(ctx: ContextOf<Parent>): void {
      for (let n = 0; n < 2; n++) siblings.push(a.enter(ctx.spawnChild(() => new Worker(), { strategy })));
    }
  }
  a.system.spawn(() => new Parent(), { children: "one-for-all" });
  b.enter(b.spawn("other"));
  await sim.advance(2_000);
  await fail(sim, siblings[0]!);
  assertEquals(await shares(sim, b.client.pool("workers", Working)), { "/other": 12 });
});

test("an actor in a backoff keeps its keys, and gets messages if no other actor can answer", async () => {
  const sim = new Simulation({ seed: 1 });
  const a = await start(sim, "a");
  const { client } = await start(sim, "b");
  const workers = ["one", "two"].map((name) => a.enter(a.spawn(name)));
  await sim.advance(2_000);
  const askAll = (to: Workers) =>
    sim.run(Promise.all(Array.from({ length: 12 }, () => to.send({ type: "who" }, { timeout: 60_000 }))));
  let count = 0;
  const byKey = client.pool("workers", Working, { routing: { key: () => `${count++ % 12}` } });
  const owners = await askAll(byKey);
  await fail(sim, workers[0]!);
  assertEquals(await askAll(byKey), owners);
  for (const worker of workers) await fail(sim, worker);
  assertEquals(new Set(await askAll(client.pool("workers", Working))), new Set(["/one", "/two"]));
});

test("an actor that ends in its backoff leaves no flag, and a full directory does not prevent a restart", async () => {
  const sim = new Simulation({ seed: 1 });
  const a = await start(sim, "a", { maxEntries: 2 });
  const worker = a.enter(a.spawn("one"));
  await fail(sim, worker);
  await sim.run(a.system.stop(worker));
  assertEquals([...engineOf(a.node).core.entries()], []);
  const full = ["two", "three"].map((name) => a.enter(a.spawn(name)));
  await fail(sim, full[0]!);
  await sim.advance(BACKOFF_MS);
  assertEquals(await shares(sim, a.client.pool("workers", Working)), { "/two": 6, "/three": 6 });
});

test("a registered pool loses its name with its last worker, and its watchers are notified", async () => {
  const sim = new Simulation({ seed: 1 });
  const a = await start(sim, "a");
  const b = await start(sim, "b");
  const workers = ["one", "two"].map(a.spawn);
  a.node.register("office", pool(workers), Working);
  const office = b.client.remoteAddr("office", Working);
  const reasons: string[] = [];
  class Watcher extends MethodActor {
    override started(ctx: ContextOf<Watcher>): void {
      ctx.watch(office);
    }
    override terminated({ reason }: Terminated): void {
      reasons.push(reason);
    }
  }
  await sim.advance(2_000);
  b.system.spawn(() => new Watcher());
  for (const [index, worker] of workers.entries()) {
    await sim.run(a.system.stop(worker));
    await sim.advance(2_000);
    assertEquals(reasons, index === 0 ? [] : ["stopped"]);
  }
  await sim.run(assertRejects(() => ask(office).who(), NoActorError));
});
