// The manual's remedies for the known limits of clusters, in virtual time.

import { assertEquals, assertGreater, assertLess } from "@std/assert";
import { ClusterClient, ClusterNode } from "../../../cluster/mod.ts";
import { Simulation } from "../../../cluster/testing/mod.ts";
import {
  ActorSystem,
  ask,
  type ContextOf,
  MethodActor,
  Rejection,
  SupervisorStrategy,
  type Terminated,
} from "../../../mod.ts";
import { protocol } from "../../../remote/mod.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";

class Worker extends MethodActor {
  work(): void {}
}
const Working = protocol(Worker, ["work"]);

/** Starts a node with a worker on each of `hosts`, and returns the node and the system of a caller. */
async function startCluster(sim: Simulation, hosts: string[]) {
  const caller = await sim.start("caller", async (process) => {
    const node = new ClusterNode(process.host, process.addr, process);
    await node.join([]);
    return { node, system: new ActorSystem(process) };
  });
  for (const host of hosts) {
    await sim.start(host, async (process) => {
      const node = new ClusterNode(host, process.addr, process);
      const worker = new ActorSystem(process).spawn(() => new Worker());
      node.register(host, worker, Working);
      node.register("workers", worker, Working, { group: true });
      await node.join(["caller:7000"]);
    });
  }
  await sim.advance(3_000);
  return caller;
}

test("a watcher that checks a flag takes over for a crashed node, and not when its own node leaves", async () => {
  using _log = recordLog();
  const takeoversOf = async (setsFlag: boolean) => {
    const sim = new Simulation({ seed: 1 });
    const { node, system } = await startCluster(sim, ["crashed", "healthy"]);
    const reasons: string[] = [];
    let isLeaving = false;
    class Boss extends MethodActor {
      override started(ctx: ContextOf<Boss>): void {
        for (const name of ["crashed", "healthy"]) ctx.watch(new ClusterClient(node).remoteAddr(name, Working));
      }
      override terminated({ reason }: Terminated): void {
        if (isLeaving) return;
        reasons.push(reason);
      }
    }
    system.spawn(() => new Boss());
    await sim.advance(1_000);
    sim.crash("crashed");
    await sim.until(() => reasons.length > 0, 30_000);
    isLeaving = setsFlag;
    await sim.run(node.leave());
    await sim.run(system.shutdown({ drain: true }));
    return reasons;
  };
  assertEquals(
    { plain: await takeoversOf(false), withFlag: await takeoversOf(true) },
    { plain: ["node-down", "node-down"], withFlag: ["node-down"] },
  );
});

test("a least-busy pool loses few asks to a silent node, where round-robin loses that node's share", async () => {
  using _log = recordLog();
  const failuresOf = async (routing: "round-robin" | "least-busy") => {
    const sim = new Simulation({ seed: 1 });
    const { node } = await startCluster(sim, ["one", "two", "three"]);
    const workers = ask(new ClusterClient(node).pool("workers", Working, { routing }));
    let failures = 0;
    sim.crash("three", { isFast: false });
    for (let n = 0; n < 300; n++) {
      workers.work().catch(() => failures++);
      await sim.advance(50);
    }
    await sim.advance(10_000);
    return failures;
  };
  const inTurn = await failuresOf("round-robin");
  assertGreater(inTurn, 20);
  assertLess(await failuresOf("least-busy"), inTurn / 5);
});

test("a least-busy pool sends few asks to a worker in back-off, and most to one that rejects them", async () => {
  using _log = recordLog();
  const failuresOf = async (error: Error) => {
    class Sleeper extends MethodActor {
      async work(_: object, ctx: ContextOf<Sleeper>): Promise<void> {
        if (ctx.id === "/broken") throw error;
        await ctx.sleep(100);
      }
    }
    const sim = new Simulation({ seed: 1 });
    const { node } = await startCluster(sim, []);
    await sim.start("workers", async (process) => {
      const other = new ClusterNode(process.host, process.addr, process);
      const system = new ActorSystem({ ...process, onUnobservedFailure() {} });
      const strategy = SupervisorStrategy.restart(Infinity, 60_000, { backoff: 2_000 });
      for (const name of ["one", "two", "broken"]) {
        other.register("workers", system.spawn(() => new Sleeper(), { name, strategy }), Working, { group: true });
      }
      await other.join(["caller:7000"]);
    });
    await sim.run(node.waitForActor("workers", { count: 3 }));
    const workers = ask(new ClusterClient(node).pool("workers", Working, { routing: "least-busy" }));
    let left = 120;
    let failures = 0;
    const call = async () => {
      while (left-- > 0) await workers.work().catch(() => failures++);
    };
    await sim.run(Promise.all(Array.from({ length: 6 }, call)));
    return failures;
  };
  assertGreater(await failuresOf(new Rejection("There is no database")), 100);
  assertLess(await failuresOf(new Error("There is no database")), 10);
});

test("the task of a leaving node runs once if its boss waits for the ask instead of the watch", async () => {
  using _log = recordLog();
  const runsOf = async (trigger: "watch" | "ask") => {
    let runs = 0;
    class Builder extends MethodActor {
      async work(_: object, ctx: ContextOf<Builder>): Promise<void> {
        await ctx.sleep(4_000);
        runs++;
      }
    }
    const sim = new Simulation({ seed: 1 });
    const { node, system } = await startCluster(sim, []);
    const leaving = await sim.start("leaving", async (process) => {
      const other = new ClusterNode(process.host, process.addr, process);
      other.register("builder", new ActorSystem(process).spawn(() => new Builder()), Working);
      await other.join(["caller:7000"]);
      return other;
    });
    await sim.run(node.waitForActor("builder"));
    const reassign = () => system.spawn(() => new Builder()).trySend({ type: "work" });
    class Boss extends MethodActor {
      override started(ctx: ContextOf<Boss>): void {
        const builder = new ClusterClient(node).remoteAddr("builder", Working);
        if (trigger === "watch") ctx.watch(builder);
        ask(builder).work().catch(reassign);
      }
      override terminated(): void {
        reassign();
      }
    }
    system.spawn(() => new Boss());
    await sim.advance(500);
    await sim.run(leaving.leave());
    await sim.advance(10_000);
    return runs;
  };
  assertEquals({ watch: await runsOf("watch"), ask: await runsOf("ask") }, { watch: 2, ask: 1 });
});
