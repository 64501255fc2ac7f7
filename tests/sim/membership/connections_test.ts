import { assert, assertEquals, assertLess, assertLessOrEqual } from "@std/assert";
import { test } from "../../support/pure.ts";
import { upTo } from "../../soak/experiments.ts";
import { hosts, seeds, settled } from "../scenes.ts";

const MINUTE_MS = 60_000;

test("a firewall that forgets all connections makes nobody suspect, whatever number of nodes there is", () => {
  for (const nodes of [2, 3, 10, 30]) {
    for (const seed of seeds(nodes === 30 ? 1 : 5)) {
      const sim = settled(nodes, seed);
      sim.forgetConnections(sim.hosts, sim.hosts);
      sim.run(2 * MINUTE_MS);
      const suspected = sim.hosts.flatMap((host) => [...sim.saidAfter(host, "suspect").keys()]);
      assertEquals([suspected, sim.isConverged], [[], true], `${nodes} nodes, seed ${seed}`);
    }
  }
});

test("names that are registered after a firewall silently drops all connections are found within 5 s", () => {
  for (const seed of seeds(20)) {
    const sim = settled(3, seed);
    sim.forgetConnections(sim.hosts, sim.hosts);
    sim.register("node-2", "store");
    sim.runUntil(() => sim.hasOneDirectory, 5_000, 50);
  }
});

test("a partition heals within 5 s, ten of ten times, beside 300 members that have died", () => {
  const sim = settled(4, 1, { traceMax: 0 });
  for (const batch of upTo(3)) {
    const pods = upTo(100).map((i) => `pod-${batch}-${i}`);
    for (const pod of pods) sim.start(pod, { seeds: ["node-1"] });
    sim.run(2_000);
    for (const pod of pods) sim.crash(pod);
    sim.runUntil(() => sim.isConverged, MINUTE_MS, 100);
  }
  assertEquals(sim.node("node-1").members.length, 303);
  for (const time of upTo(10)) {
    const fault = sim.partition(hosts(1, 2), hosts(3, 4));
    sim.run(45_000);
    fault.heal();
    assertLessOrEqual(sim.runUntil(() => sim.isConverged, MINUTE_MS, 50), 5_000, `time ${time}`);
  }
});

test("a dead node is marked down within a second when a new node takes its address", () => {
  for (const isFast of [true, false]) {
    for (const seed of seeds(10)) {
      const sim = settled(5, seed);
      sim.crash("node-3", { isFast });
      sim.run(300);
      sim.start("node-3", { id: "fresh", seeds: ["node-5"] });
      const tookMs = sim.runUntil(() => sim.isDownEverywhere("node-3"), 10_000);
      assertLess(tookMs, 1_000, `seed ${seed}`);
      sim.runUntil(() => sim.isConverged, 1_000);
    }
  }
});

test("a node without inbound connections reports that once, does not flap, and recovers within 10 s", () => {
  for (const seed of seeds(5)) {
    const sim = settled(4, seed);
    const others = hosts(1, 3);
    const fault = sim.blockConnections(others, ["node-4"]);
    sim.forgetConnections(others, ["node-4"]);
    sim.run(2 * MINUTE_MS);
    const told = () => sim.eventsOf("node-4").filter(({ kind }) => kind === "refused").map(({ detail }) => detail);
    assertEquals([sim.isDownEverywhere("node-4"), told()], [true, ["unreachable"]]);
    const { incarnation } = sim.node("node-4").self;
    sim.run(10 * MINUTE_MS);
    assertEquals([sim.node("node-4").self.incarnation, told().length], [incarnation, 1], "it comes and goes");
    fault.heal();
    sim.runUntil(() => sim.isConverged, 10_000, 50);
  }
});

test(
  "two nodes that do not reach each other hear of each other's names from a third, and agree on owners",
  () => {
    for (const seed of seeds(10)) {
      const sim = settled(3, seed);
      sim.partition(["node-1"], ["node-2"]);
      sim.run(3_000);
      sim.register("node-2", "of node-2");
      for (const host of hosts(1, 2)) sim.register(host, "scheduler");
      sim.runUntil(() => sim.hasOneDirectory, 5_000, 50);
      assertEquals(new Set(sim.hosts.map((host) => sim.node(host).lookup("scheduler", "")!.node)).size, 1);
      // The loser hears of it when the winner has answered a ping, through the third node.
      sim.run(3_000);
      const lost = hosts(1, 2).flatMap((host) => sim.eventsOf(host).filter(({ kind }) => kind === "name-lost"));
      assertEquals(lost.length, 1);
    }
  },
);

test("a thousand names get through where packets of more than 1,200 bytes vanish", () => {
  for (const seed of seeds(3)) {
    const sim = settled(3, seed);
    for (const way of [[["node-3"], hosts(1, 2)], [hosts(1, 2), ["node-3"]]] as const) {
      sim.setNetwork({ bytesMax: 1_200 }, ...way);
    }
    for (const i of upTo(1_000)) {
      sim.register("node-1", `actor ${i} of the first`);
      sim.register("node-3", `actor ${i} of the third`);
    }
    sim.runUntil(() => sim.hasOneDirectory, 10_000, 100);
    assert(sim.isConverged);
  }
});
