// The warning of a running node that others have declared down.

import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { ClusterNode } from "../../../cluster/mod.ts";
import { Simulation } from "../../../cluster/testing/mod.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { hosts } from "../scenes.ts";

function start(sim: Simulation, host: string): Promise<unknown> {
  return sim.start(host, (process) => new ClusterNode(host, process.addr, process).join(["node-1:7000"]));
}

async function cluster(size: number): Promise<Simulation> {
  const sim = new Simulation({ seed: 1 });
  for (const host of hosts(1, size)) await start(sim, host);
  await sim.advance(3_000);
  return sim;
}

test("a node that was down during a pause logs that once, although it has refuted only the suspicion", async () => {
  using log = recordLog();
  const sim = await cluster(3);
  sim.pause("node-2", 15_000);
  await sim.advance(40_000);
  assertEquals(log.records.map(({ code, subject }) => [code, subject]), [["declared-down", "node-2"]]);
  assertMatch(log.records[0]!.message, /by the node "node-[13]".* stalled for about 1[45] s/);
});

test("each node logs once when a partition heals, and blames no earlier pause", async () => {
  using log = recordLog();
  const sim = await cluster(6);
  sim.pause("node-2", 2_000);
  await sim.advance(5_000);
  const fault = sim.partition(hosts(1, 3), hosts(4, 6));
  await sim.advance(40_000);
  fault.heal();
  await sim.advance(40_000);
  assertEquals(log.records.map(({ subject }) => subject).sort(), hosts(1, 6));
  for (const { message } of log.records) assertNotMatch(message, /stalled/);
});

test("a suspected node logs nothing, and neither does one that hears of the end of its previous run", async () => {
  using log = recordLog();
  const sim = await cluster(3);
  sim.pause("node-2", 3_000);
  await sim.advance(10_000);
  sim.crash("node-2", { isFast: false });
  await sim.advance(15_000);
  await start(sim, "node-2");
  await sim.advance(15_000);
  assertEquals(log.records, []);
});
