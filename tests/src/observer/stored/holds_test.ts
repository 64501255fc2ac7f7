// The answer to a repair of a workflow that another node runs.

import { assertEquals } from "@std/assert";
import { ClusterNode } from "../../../../cluster/mod.ts";
import { observer } from "../../../../src/observer/mod.ts";
import type { WorkflowsDocument } from "../../../../src/observer/stored/documents.ts";
import { Simulation } from "../../../../src/testing/mod.ts";
import { ActorSystem } from "../../../../mod.ts";
import { Entities, MemoryStore, workflow } from "../../../../src/durable/mod.ts";
import { recordLog } from "../../../support/recorded_log.ts";
import { client, TOKEN } from "../client.ts";

Deno.test("a bulk retry counts the workflows that another node holds again, and none once they match", async () => {
  using _log = recordLog();
  const [sim, store] = [new Simulation({ seed: 1 }), new MemoryStore({ shards: 2 })];
  let firstStep = "pack";
  const Parcels = workflow("parcel", async (_: void, { step, sleep }) => {
    await step(firstStep, () => {});
    await sleep(3_600_000);
  });
  let seed: ClusterNode | undefined;
  const start = (id: string) =>
    sim.start(id, async (process) => {
      const node = new ClusterNode(id, process.addr, process);
      await node.join([(seed ??= node).addr]);
      const entities = await Entities.open(new ActorSystem(process), { store: process.reach(store), node });
      if (id === "worker") entities.host(Parcels);
      return {
        entities,
        page: observer(entities.system, { cluster: node, history: false, control: true, token: TOKEN }),
      };
    });
  const web = await start("web");
  await start("worker");
  await sim.advance(5_000);
  for (const key of "123") await sim.run(web.entities.at(Parcels, key).start());
  await sim.advance(1_000);
  const { post, read } = client(web.page, (promise) => sim.run(promise));
  const retryHeld = async () => {
    const { body } = await post({ action: "retry", kind: "parcel", filter: { status: "held" }, count: 3 });
    return [body.changed, body.held, body.holds?.length];
  };

  firstStep = "wrap";
  const { body } = await post({ action: "cancel", kind: "parcel", key: "1" });
  assertEquals([body.changed, body.held, body.holds[0].needsOtherCode], [1, 1, true]);
  await post({ action: "retry", kind: "parcel", key: "2" });
  assertEquals(await retryHeld(), [2, 2, 1]);
  const { workflows }: WorkflowsDocument = await read("workflows.json?kind=parcel&status=held");
  assertEquals(workflows.filter(({ isCancelPending }) => isCancelPending).map(({ key }) => key), ["1"]);
  assertEquals((await read("workflow.json?kind=parcel&key=1")).isCancelPending, true);
  assertEquals((await read("troubles.json")).groups[0].cancelPending, 1);
  firstStep = "pack";
  assertEquals(await retryHeld(), [2, undefined, undefined]);
  assertEquals((await read("workflow.json?kind=parcel&key=1")).isCancelPending, undefined);
});
