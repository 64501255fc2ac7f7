// Least-busy pools whose workers are pools. Their work must not go to a place that is too small for it.

import { assertEquals } from "@std/assert";
import { type ActorRef, ActorSystem, ask, type ContextOf, MethodActor, pool, SupervisorStrategy } from "../../mod.ts";
import { ClusterClient, ClusterNode } from "../../cluster/mod.ts";
import { Simulation } from "../../src/testing/mod.ts";
import { protocol } from "../../remote/mod.ts";
import { test } from "../support/pure.ts";

class Worker extends MethodActor {
  work(_: object, ctx: ContextOf<Worker>): Promise<void> {
    return ctx.sleep(1_000);
  }
  fail(): void {
    throw new Error("The connection to the database was reset");
  }
}
const Working = protocol(Worker, ["work"]);
const LEAST_BUSY = { routing: "least-busy" } as const;

/** Starts a node that adds one local pool of `length` workers to the group. */
function startNode(sim: Simulation, host: string, length: number) {
  return sim.start(host, async (process) => {
    const system = new ActorSystem({ ...process, onUnobservedFailure() {} });
    const node = new ClusterNode(host, process.addr, process);
    const strategy = SupervisorStrategy.restart(5, 60_000, { backoff: 200 });
    const own = Array.from({ length }, () => system.spawn(() => new Worker(), { strategy }));
    node.register("workers", pool(own), Working, { group: true });
    await node.join(["a:7000"]);
    return { node, system, own, client: new ClusterClient(node) };
  });
}

async function failuresOf(sim: Simulation, workers: ActorRef<{ type: "work" }>, length: number): Promise<number> {
  const results = await sim.run(Promise.allSettled(Array.from({ length }, () => workers.send({ type: "work" }))));
  return results.filter(({ status }) => status === "rejected").length;
}

test("a large local pool takes most of a batch beside a small node, even while its workers restart", async () => {
  const sim = new Simulation({ seed: 1 });
  const { own, client } = await startNode(sim, "a", 8);
  await startNode(sim, "b", 2);
  await sim.advance(2_000);
  const workers = client.pool("workers", Working, LEAST_BUSY);
  assertEquals(await failuresOf(sim, workers, 32), 0);
  await sim.run(Promise.allSettled(own.map((worker) => ask(worker).fail())));
  assertEquals(await failuresOf(sim, workers, 32), 0);
});

test("a large pool takes most of a batch beside a single worker", async () => {
  const sim = new Simulation({ seed: 1 });
  const { own } = await startNode(sim, "a", 9);
  assertEquals(await failuresOf(sim, pool([pool(own.slice(1)), own[0]!], LEAST_BUSY), 32), 0);
});

test("a pool whose workers restart is preferred to a name that no actor has", async () => {
  const sim = new Simulation({ seed: 1 });
  const { own, client } = await startNode(sim, "a", 2);
  await sim.run(Promise.allSettled(own.map((worker) => ask(worker).fail())));
  const workers: ActorRef<{ type: "work" }>[] = [pool(own), client.remoteAddr("absent", Working)];
  assertEquals(await failuresOf(sim, pool(workers, LEAST_BUSY), 4), 0);
});

test("two groups that contain each other's pools answer all asks", async () => {
  const sim = new Simulation({ seed: 1 });
  const { node, own, client } = await startNode(sim, "a", 2);
  for (const [name, other] of [["east", "west"], ["west", "east"]] as const) {
    node.register(name, own.pop()!, Working, { group: true });
    node.register(name, client.pool(other, Working), Working, { group: true });
  }
  assertEquals(await failuresOf(sim, client.pool("east", Working, LEAST_BUSY), 4), 0);
});

test("a least-busy pool compares the workers of a nested pool with its own", async () => {
  const sim = new Simulation({ seed: 1 });
  const { own } = await startNode(sim, "a", 9);
  assertEquals(await failuresOf(sim, pool([pool(own.slice(0, 1)), ...own.slice(1)], LEAST_BUSY), 32), 0);
});

test("a pool skips a nested pool whose workers have ended, with every routing", async () => {
  const sim = new Simulation({ seed: 1 });
  const { system, own } = await startNode(sim, "a", 2);
  let count = 0;
  const routings = ["round-robin", "least-busy", { key: () => `${count++}` }] as const;
  const pools = routings.map((routing) => pool([pool(own.slice(1)), own[0]!], { routing }));
  await sim.run(system.stop(own[1]!));
  for (const workers of pools) assertEquals(await failuresOf(sim, workers, 4), 0);
});

test("a pool accepts a Proxy around another pool as a worker", async () => {
  const sim = new Simulation({ seed: 1 });
  const { own } = await startNode(sim, "a", 2);
  // deno-lint-ignore cinema/plain-language -- users wrap addresses like this to count calls
  const wrapped = new Proxy(pool(own), {
    get(target, key, receiver) {
      const value = Reflect.get(target, key, receiver);
      return typeof value === "function" ? value.bind(target) : value;
    },
  });
  assertEquals(await failuresOf(sim, pool([wrapped]), 4), 0);
});

test("an ask fails if two groups contain each other's pools, and no worker that exists", async () => {
  const sim = new Simulation({ seed: 1 });
  const { node, client } = await startNode(sim, "a", 1);
  for (const [name, other] of [["east", "west"], ["west", "east"]] as const) {
    node.register(name, client.remoteAddr("absent", Working), Working, { group: true });
    node.register(name, client.pool(other, Working), Working, { group: true });
  }
  const results = await sim.run(Promise.allSettled([ask(client.pool("east", Working)).work()]));
  assertEquals(results.map((result) => result.status === "rejected" && result.reason.name), ["NoActorError"]);
});
