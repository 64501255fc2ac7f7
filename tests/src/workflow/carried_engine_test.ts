// Needs its own isolate: it makes the process forget the workflow engine.

import { assert, assertEquals, assertThrows } from "@std/assert";
import { ActorSystem } from "../../../mod.ts";
import { DurableMethodActor, Entities, entity, MemoryStore, workflow } from "../../../src/durable/mod.ts";
import { ManualClock } from "../../../src/testing/manual_clock.ts";
import { EntitiesCore } from "../../../src/entities/core.ts";
import { SCHEDULE_KIND } from "../../../src/store/turn.ts";
import { Cluster } from "../../support/cluster_nodes.ts";
import { workflowEngine } from "../../../src/workflow/carried_engine.ts";

class Idle extends DurableMethodActor<object> {
  read(): void {}
}
const Orders = workflow("order", (cents: number) => Promise.resolve(cents * 2));

/** Runs `use` as a new process would, which has seen no kind of workflow yet. */
async function inNewProcess(
  store: MemoryStore,
  clock: ManualClock,
  use: (entities: Entities) => void | Promise<void>,
): Promise<void> {
  workflowEngine.loaded = undefined;
  await using system = new ActorSystem({ clock, onUnobservedFailure: () => {} });
  await using entities = await Entities.open(system, { store });
  await use(entities);
}

Deno.test("a process that hosts no workflow loads the engine for a list, and for a stored schedule", async () => {
  const [store, clock] = [new MemoryStore(), new ManualClock()];
  await inNewProcess(store, clock, async (entities) => {
    assertEquals(workflowEngine.loaded, undefined);
    entities.host(Orders);
    await entities.at(Orders, "17").start(450);
    await entities.schedule(Orders, "minutely").set({ cron: "* * * * *", input: 1 });
  });
  await inNewProcess(store, clock, async (entities) => assertEquals(await entities.count({ name: "order" }), 1));
  await inNewProcess(store, clock, async (entities) => {
    entities.host(entity<Idle>("idle"), () => new Idle({}));
    await clock.advance(70_000);
    assert(workflowEngine.loaded !== undefined);
    entities.host(Orders);
    await clock.advance(1_000);
    assertEquals(await entities.count(Orders), 2);
  });
});

Deno.test("a kind of another copy of the library is refused until this copy has its own engine", async () => {
  await inNewProcess(new MemoryStore(), new ManualClock(), (entities) => {
    const foreign = { name: "invoice", "~workflow": true, code: Orders.code } as const;
    assertThrows(() => entities.host(foreign), TypeError, "another copy of Cinema");
    entities.host(Orders);
    entities.host(foreign);
  });
});

Deno.test("a replica that hosts no workflow runs the schedules that another copy of the library asks for", async () => {
  await using cluster = new Cluster();
  const [node] = await cluster.start("web");
  const core = await cluster.run(EntitiesCore.open(cluster.system, { store: new MemoryStore(), node }));
  workflowEngine.loaded = undefined;
  const foreign = { name: "invoice", "~workflow": true };
  core.needSchedules(foreign);
  await cluster.until(() => core.builtIns.has(SCHEDULE_KIND));
  await cluster.run(core.close({ timeoutMs: 0 }));
});
