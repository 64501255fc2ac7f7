// The manual's remedies for the known limits of pools, in virtual time. Each test also runs the program without its
// remedy, to show that the limit still exists.

import { assertEquals, assertGreater, assertLess } from "@std/assert";
import { ClusterClient, ClusterNode } from "../../../cluster/mod.ts";
import { Simulation } from "../../../src/testing/mod.ts";
import {
  type ActorRef,
  ActorSystem,
  type AddrOf,
  ask,
  type ContextOf,
  LateReply,
  type MessagesOf,
  MethodActor,
  pool,
} from "../../../mod.ts";
import { protocol, RemoteClient, RemoteServer } from "../../../remote/mod.ts";
import { Entities, entity } from "../../../src/durable/mod.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";

class Worker extends MethodActor {
  async work(_: object, ctx: ContextOf<Worker>): Promise<void> {
    await ctx.sleep(ctx.id.endsWith("slow") ? 4_000 : 500);
  }
}
const Working = protocol(Worker, ["work"]);
const LEAST_BUSY = { routing: "least-busy" } as const;

type Workers = ActorRef<Extract<MessagesOf<Worker>, { type: "work" }>>;

function spawnWorkers(system: ActorSystem, length: number): AddrOf<Worker>[] {
  return Array.from({ length }, () => system.spawn(() => new Worker()));
}

/** Sends 100 jobs, one every `gapMs`, and returns how many fail. */
async function failedJobs(sim: Simulation, workers: Workers, gapMs: number): Promise<number> {
  let failures = 0;
  for (let job = 0; job < 100; job++) {
    ask(workers).work().catch(() => failures++);
    await sim.advance(gapMs);
  }
  await sim.advance(6_000);
  return failures;
}

/** Returns the workers of two servers, of which one has been down for a minute. */
async function besideDeadServer(sim: Simulation, limits: { maxAsks?: number; maxWaiting?: number } = {}) {
  const hosts = ["alive", "dead"];
  for (const host of hosts) {
    await sim.start(host, async ({ addr, clock, transport }) => {
      const server = await RemoteServer.bind(addr, { clock, transport, insecure: true });
      server.register("worker", new ActorSystem({ clock }).spawn(() => new Worker()), Working);
    });
  }
  const clients = await sim.start("web", ({ clock, transport, random }) => {
    const options = { clock, transport, random, ...limits };
    return Promise.all(hosts.map((host) => RemoteClient.connect(`${host}:7000`, options)));
  });
  sim.crash("dead");
  await sim.advance(60_000);
  return clients.map((client) => client.remoteAddr("worker", Working));
}

test("an overloaded survivor answers what it can if its client has a low maxAsks and maxWaiting", async () => {
  using _log = recordLog();
  const failuresWith = async (limits: object) => {
    const sim = new Simulation({ seed: 1 });
    return await failedJobs(sim, pool(await besideDeadServer(sim, limits), LEAST_BUSY), 350);
  };
  assertGreater(await failuresWith({}), 50);
  assertLess(await failuresWith({ maxAsks: 4, maxWaiting: 4 }), 30);
});

test("a node spreads jobs over its own group by load if it registers each worker instead of a pool", async () => {
  const failuresWith = async (members: "pool" | "workers") => {
    const sim = new Simulation({ seed: 1 });
    const start = (host: string) =>
      sim.start(host, async (process) => {
        const node = new ClusterNode(host, process.addr, process);
        const workers = spawnWorkers(new ActorSystem(process), 4);
        for (const member of members === "pool" ? [pool(workers)] : workers) {
          node.register("workers", member, Working, { group: true });
        }
        await node.join(["a:7000"]);
        return node;
      });
    const caller = await start("a");
    await start("b");
    await sim.advance(2_000);
    return await failedJobs(sim, new ClusterClient(caller).pool("workers", Working, LEAST_BUSY), 40);
  };
  assertGreater(await failuresWith("pool"), 0);
  assertEquals(await failuresWith("workers"), 0);
});

test("a least-busy pool avoids a slow actor by key if an ordinary actor forwards to it", async () => {
  class Front extends MethodActor {
    readonly #worker: Workers;
    constructor(worker: Workers) {
      super();
      this.#worker = worker;
    }
    work(): LateReply {
      const reply = new LateReply();
      ask(this.#worker).work({}, { signal: reply.signal }).then(() => reply.resolve(), (error) => reply.reject(error));
      return reply;
    }
  }
  const sim = new Simulation({ seed: 1 });
  const entities = await sim.start("a", (process) => Entities.open(new ActorSystem(process)));
  const KeyedWorkers = entity<Worker>("worker");
  entities.hostInMemory(KeyedWorkers, () => new Worker());
  const keyed = ["slow", "one", "two"].map((key) => entities.at(KeyedWorkers, key));
  const fronts = keyed.map((worker) => entities.system.spawn(() => new Front(worker)));
  assertEquals(await failedJobs(sim, pool(fronts, LEAST_BUSY), 300), 0);
  assertGreater(await failedJobs(sim, pool(keyed, LEAST_BUSY), 300), 0);
});
