// The warning of a running node that others have declared down.

import { assertEquals, assertMatch, assertNotMatch } from "@std/assert";
import { ClusterNode } from "../../../cluster/mod.ts";
import { type SimulatedProcess, Simulation } from "../../../src/testing/mod.ts";
import { ActorSystem } from "../../../mod.ts";
import { Entities, MemoryStore } from "../../../src/durable/mod.ts";
import { test } from "../../support/pure.ts";
import { recordLog } from "../../support/recorded_log.ts";
import { hosts } from "../scenes.ts";

/** What a node runs besides its membership. */
type Program = (process: SimulatedProcess, node: ClusterNode) => unknown;

function start(sim: Simulation, host: string, program?: Program): Promise<unknown> {
  return sim.start(host, async (process) => {
    const node = new ClusterNode(host, process.addr, process);
    await node.join(["node-1:7000"]);
    await program?.(process, node);
  });
}

async function cluster(size: number, program?: Program, seed = 1): Promise<Simulation> {
  const sim = new Simulation({ seed });
  for (const host of hosts(1, size)) await start(sim, host, program);
  await sim.advance(3_000);
  return sim;
}

/** Opens entities on each node, which share `store` if there is one. */
function entitiesOn(store?: MemoryStore): Program {
  return (process, node) => Entities.open(new ActorSystem(process), { node, store: store && process.reach(store) });
}

/** Cuts node-1 off from the other nodes for a time, and returns the warnings `declared-down`, sorted by node. */
async function isolateFirst(sim: Simulation, size: number, cutMs: number) {
  using log = recordLog();
  const fault = sim.partition(["node-1"], hosts(2, size));
  await sim.advance(cutMs);
  fault.heal();
  await sim.advance(25_000);
  const warnings = log.records.filter(({ code }) => code === "declared-down");
  warnings.sort((a, b) => a.subject.localeCompare(b.subject));
  return { nodes: warnings.map(({ subject }) => subject), text: warnings.map(({ message }) => message).join("\n") };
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

// The cut ends just after the first verdicts, so some connections are still broken when their members have returned.
test("exactly the nodes that were declared down in a short partition log that", async () => {
  for (let seed = 1; seed <= 6; seed++) {
    const declared = new Set<string>();
    const noteDowns = async (node: ClusterNode) => {
      for await (const event of node.events) if (event.kind === "down") declared.add(event.member.id);
    };
    const sim = await cluster(3, (_, node) => void noteDowns(node), seed);
    assertEquals((await isolateFirst(sim, 3, 8_000)).nodes, [...declared].sort(), `seed ${seed}`);
  }
});

test("without a store, all nodes warn after one was isolated, because it may have run their keys", async () => {
  const { nodes, text } = await isolateFirst(await cluster(4, entitiesOn()), 4, 30_000);
  assertEquals(nodes, hosts(1, 4));
  assertMatch(text, /changes made elsewhere are undone/);
  assertNotMatch(text, /store/);
});

test("with entities both with and without a store, all nodes warn after one was isolated", async () => {
  const store = new MemoryStore();
  const both: Program = (process, node) => Promise.all([entitiesOn(store)(process, node), entitiesOn()(process, node)]);
  const { nodes, text } = await isolateFirst(await cluster(3, both), 3, 30_000);
  assertEquals(nodes, hosts(1, 3));
  assertMatch(text, /changes made elsewhere are undone/);
});

for (const size of [3, 4]) {
  test(`with a store, only the isolated one of ${size} nodes warns`, async () => {
    const { nodes, text } = await isolateFirst(await cluster(size, entitiesOn(new MemoryStore())), size, 30_000);
    assertEquals(nodes, ["node-1"]);
    assertNotMatch(text, /undone/);
  });
}

for (const size of [2, 3]) {
  test(`with a store, a paused one of ${size} nodes warns once`, async () => {
    using log = recordLog();
    const sim = await cluster(size, entitiesOn(new MemoryStore()));
    sim.pause("node-2", 15_000);
    await sim.advance(40_000);
    assertEquals(log.records.filter(({ code }) => code === "declared-down").map(({ subject }) => subject), ["node-2"]);
  });
}

test("a node that is declared down a second time logs that again", async () => {
  using log = recordLog();
  const sim = await cluster(3);
  for (const pauseMs of [15_000, 25_000]) {
    sim.pause("node-2", pauseMs);
    await sim.advance(90_000);
  }
  assertEquals(log.records.map(({ subject }) => subject), ["node-2", "node-2"]);
});
