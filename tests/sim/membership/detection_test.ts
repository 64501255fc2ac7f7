import { assert, assertEquals, assertLess, assertLessOrEqual } from "@std/assert";
import { configOf, PRESETS } from "../../../cluster/membership/config.ts";
import { test } from "../../support/pure.ts";
import { detection, quantile, upTo } from "../../soak/experiments.ts";
import { hosts, settled } from "../scenes.ts";

/** After how many ms the nodes of many clusters say so of a victim. */
function all(
  status: "suspect" | "down",
  nodes: number,
  seeds: number,
  ...more: [isFast: boolean, config?: object, hung?: number]
) {
  return upTo(seeds).flatMap((seed) => detection(nodes, seed, ...more)[status]);
}

test("probes detect a vanished host in a median of 7 s with the lan preset, or 11 s among 100 nodes", () => {
  for (
    const [nodes, seeds, limitMs] of [
      [2, 40, 7_000],
      [3, 40, 7_000],
      [5, 40, 7_000],
      [10, 40, 7_000],
      [100, 5, 11_000],
    ] as const
  ) {
    const times = all("down", nodes, seeds, false);
    assertLessOrEqual(quantile(times, 0.5), limitMs, `${nodes} nodes, median`);
    assertLessOrEqual(quantile(times, 0.99), 2 * limitMs, `${nodes} nodes, p99`);
  }
});

test("200 ms probes and 1 s suspicions detect a vanished host in a median of 1.5 s", () => {
  for (const nodes of [3, 5, 10]) {
    const times = all("down", nodes, 40, false, { probeIntervalMs: 200, probeTimeoutMs: 100, suspicionMs: 1_000 });
    assertLessOrEqual(quantile(times, 0.5), 1_500, `${nodes} nodes, median`);
    assertLessOrEqual(quantile(times, 0.99), 3_000, `${nodes} nodes, p99`);
  }
});

test("with Cinema-rs settings of 50 and 100 ms, a silent node among three is suspect within 309 ms", () => {
  const times = all("suspect", 3, 25, false, configOf(PRESETS.lan, 50, 100));
  assertLessOrEqual(Math.max(...times), 309);
  assertLessOrEqual(Math.max(...all("down", 3, 25, false, configOf(PRESETS.lan, 50, 100))), 409);
});

test("a killed process is suspect everywhere within 100 ms and down within 1 s, with 2 to 12 nodes", () => {
  for (let nodes = 2; nodes <= 12; nodes++) {
    assertLess(Math.max(...all("suspect", nodes, 6, true)), 100, `${nodes} nodes`);
    assertLess(Math.max(...all("down", nodes, 6, true)), 1_000, `${nodes} nodes`);
  }
});

test("a killed process is down only after portClosedMs, or after its whole suspicion with Infinity", () => {
  for (const nodes of [2, 3, 5]) {
    const delayed = all("down", nodes, 6, true, { portClosedMs: 1_000 });
    assertLessOrEqual(1_000, Math.min(...delayed), `${nodes} nodes`);
    assertLess(Math.max(...delayed), 4_000, `${nodes} nodes`);
    assertLessOrEqual(4_000, Math.min(...all("down", nodes, 6, true, { portClosedMs: Infinity })), `${nodes} nodes`);
  }
});

test("a hung peer changes nobody else's detection time by more than a tenth", () => {
  for (const nodes of [3, 4, 5, 10]) {
    const [without, withIt] = [0, 1].map((hung) => quantile(all("down", nodes, 100, false, {}, hung), 0.5));
    assertLess(withIt! / without!, 1.1, `${nodes} nodes`);
  }
});

test("the survivors converge when most of a cluster vanishes simultaneously", () => {
  for (const seed of upTo(5)) {
    const sim = settled(10, seed);
    for (const host of hosts(1, 6)) sim.crash(host, { isFast: false });
    sim.runUntil(() => sim.isConverged, 40_000, 50);
    assertEquals(new Set(hosts(1, 6).map((host) => sim.statusAt("node-8", host))), new Set(["down" as const]));
  }
});

test("a dead process is detected despite packet loss", () => {
  for (const seed of upTo(10)) {
    const sim = settled(8, seed, { network: { loss: 0.1 } });
    sim.crash("node-5");
    sim.runUntil(() => sim.isDownEverywhere("node-5"), 2_000);
    sim.crash("node-6", { isFast: false });
    sim.runUntil(() => sim.isDownEverywhere("node-6"), 20_000);
    assert(sim.falseDowns.length === 0);
  }
});

test("a hundred processes that die at once are down within 10 s for the few who are left", () => {
  for (const seed of upTo(1)) {
    const sim = settled(104, seed);
    for (const host of hosts(5, 104)) sim.crash(host);
    sim.runUntil(() => sim.isConverged, 10_000, 50);
  }
});
