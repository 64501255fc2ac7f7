// The manual's remedies for the known limits of clusters, in virtual time.

import { assertGreater, assertLess } from "@std/assert";
import { ClusterClient, ClusterNode } from "../../../cluster/mod.ts";
import { Simulation } from "../../../src/testing/mod.ts";
import { ActorSystem, ask, type ContextOf, MethodActor, Rejection, SupervisorStrategy } from "../../../mod.ts";
import { protocol } from "../../../remote/mod.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";

class Worker extends MethodActor {
  work(): void {}
}
const Working = protocol(Worker, ["work"]);

/** Starts the node of a caller. */
function startCaller(sim: Simulation): Promise<ClusterNode> {
  return sim.start("caller", async (process) => {
    const node = new ClusterNode(process.host, process.addr, process);
    await node.join([]);
    return node;
  });
}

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
    const node = await startCaller(sim);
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
