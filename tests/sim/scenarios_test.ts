import { assert, assertEquals } from "@std/assert";
import { ClusterSimulator } from "../../src/testing/mod.ts";
import { configOf, PRESETS } from "../../cluster/membership/config.ts";
import { test } from "../support/pure.ts";
import { upTo } from "../soak/experiments.ts";
import { hosts, settled } from "./scenes.ts";

const SECOND_MS = 1_000;

/** How many of the marks that nodes have of each other are not "up". */
function wrongMarks(sim: ClusterSimulator): number {
  return sim.hosts.flatMap((host) => sim.hosts.filter((other) => sim.statusAt(host, other) !== "up")).length;
}

test("healthy clusters of 5 to 30 nodes have no false suspicion within a minute", () => {
  for (const nodes of [5, 10, 15, 20, 30]) {
    const sim = new ClusterSimulator({ nodes, seed: 1, traceMax: 0 });
    for (const second of upTo(60)) {
      sim.run(SECOND_MS);
      assertEquals(wrongMarks(sim), 0, `${nodes} nodes, after ${second} s`);
    }
  }
});

test("three healthy nodes have no false suspicion when its timeout is five gossip intervals", () => {
  for (const [intervalMs, suspectMs] of [[50, 250], [1_000, 5_000]] as const) {
    const config = configOf(PRESETS.lan, intervalMs, suspectMs);
    const sim = new ClusterSimulator({ nodes: 3, seed: 2, tuning: config, traceMax: 0 });
    for (const second of upTo(300)) {
      sim.run(SECOND_MS);
      assertEquals(wrongMarks(sim), 0, `every ${intervalMs} ms, after ${second} s`);
    }
  }
});

test("a cluster converges after a flapping partition ends", () => {
  for (const seed of upTo(3)) {
    for (const [cutMs, wholeMs] of [[300, 700], [8_000, 4_000], [20_000, 10_000]] as const) {
      const sim = settled(6, seed);
      for (let round = 0; round < 10; round++) {
        const fault = sim.partition(hosts(1, 3), hosts(4, 6));
        sim.run(cutMs);
        fault.heal();
        sim.run(wholeMs);
      }
      sim.runUntil(() => sim.isConverged, 30_000, 50);
    }
  }
});

test("a hundred nodes that start at once through three seeds are one cluster within 10 s", () => {
  const sim = new ClusterSimulator({ nodes: 3, seed: 1, isFormed: false, traceMax: 0 });
  for (const host of hosts(4, 100)) sim.start(host, { seeds: hosts(1, 3) });
  sim.runUntil(() => sim.isConverged, 10_000, 50);
  assertEquals(sim.running.length, 100);
  assert(sim.running.every((host) => sim.node(host).members.length === 99));
});
