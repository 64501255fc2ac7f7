import { assert, assertAlmostEquals, assertEquals, assertStringIncludes, assertThrows } from "@std/assert";
import { checkConfig, configOf, type MembershipConfig, PRESETS } from "../../../cluster/membership/config.ts";
import { suspicionBounds } from "../../../cluster/membership/suspicion.ts";
import { CinemaError } from "../../../mod.ts";
import { test } from "../../support/pure.ts";

test("suspicionBounds() for the lan preset gives 4 s up to 10 members, then grows logarithmically", () => {
  const cases = [[1, 4, 24], [2, 4, 24], [10, 4, 24], [32, 6, 36], [100, 8, 48], [1_000, 12, 72]] as const;
  for (const [members, min, max] of cases) {
    const { minMs, maxMs } = suspicionBounds(PRESETS.lan, members);
    // The table is in whole seconds: at 32 members the formula gives 6.02 s.
    assertAlmostEquals(minMs / 1_000, min, 0.03, `${members} members`);
    assertAlmostEquals(maxMs / 1_000, max, 0.15, `${members} members`);
    if (members !== 32) assertEquals([minMs, maxMs], [min * 1_000, max * 1_000]);
  }
});

test("suspicionBounds() expects no confirmations in a cluster too small to give them", () => {
  const confirmations = (members: number) => suspicionBounds(PRESETS.lan, members).confirmations;
  assertEquals([1, 2, 3, 4, 5, 100].map(confirmations), [0, 0, 0, 2, 2, 2]);
  assertEquals(suspicionBounds({ ...PRESETS.lan, suspicionMult: 5 }, 4).confirmations, 0);
  assertEquals(suspicionBounds({ ...PRESETS.lan, suspicionMult: 1 }, 100).confirmations, 0);
});

test("suspicionBounds() uses a fixed suspicionMs instead of the formula", () => {
  const bounds = suspicionBounds({ ...PRESETS.lan, suspicionMs: 100 }, 1_000);
  assertEquals(bounds, { minMs: 100, maxMs: 100, confirmations: 0 });
});

test("all presets pass checkConfig, and lan has memberlist's figures", () => {
  for (const preset of Object.values(PRESETS)) assertEquals(checkConfig(preset), preset);
  const { probeIntervalMs, probeTimeoutMs, indirectProbes, suspicionMult, suspicionMaxMult, healthMax } = PRESETS.lan;
  assertEquals([probeIntervalMs, probeTimeoutMs, indirectProbes], [1_000, 500, 3]);
  assertEquals([suspicionMult, suspicionMaxMult, healthMax], [4, 6, 8]);
  const { gossipIntervalMs, gossipNodes, retransmitMult, syncIntervalMs, packetBytesMax } = PRESETS.lan;
  assertEquals([gossipIntervalMs, gossipNodes, retransmitMult], [200, 3, 4]);
  assertEquals([syncIntervalMs, packetBytesMax], [30_000, 1_400]);
});

test("checkConfig() names a setting that is not a number, is negative or is a zero interval", () => {
  const base = PRESETS.lan;
  for (const value of [NaN, -1, "5", null]) {
    const config = { ...base, gossipNodes: value } as MembershipConfig;
    assertStringIncludes(assertThrows(() => checkConfig(config), RangeError).message, "gossipNodes");
  }
  const intervals = ["probeIntervalMs", "gossipIntervalMs", "syncIntervalMs", "reconnectIntervalMs", "lagMs"];
  for (const name of intervals) {
    const config = { ...base, probeTimeoutMs: 0, [name]: 0 };
    assertStringIncludes(assertThrows(() => checkConfig(config), RangeError).message, `${name} 0: it must be`);
  }
  assertEquals(checkConfig({ ...base, healthMax: 0, indirectProbes: 0 }).healthMax, 0);
});

test("checkConfig() accepts a portClosedMs from 0 to Infinity, and names any other", () => {
  for (const portClosedMs of [0, 500, Infinity]) {
    assertEquals(checkConfig({ ...PRESETS.lan, portClosedMs }).portClosedMs, portClosedMs);
  }
  for (const portClosedMs of [NaN, -1, "5", null]) {
    assertThrows(() => checkConfig({ ...PRESETS.lan, portClosedMs } as MembershipConfig), RangeError, "portClosedMs");
  }
});

test("checkConfig() throws if probeTimeoutMs exceeds probeIntervalMs", () => {
  assertThrows(
    () => checkConfig({ ...PRESETS.lan, probeTimeoutMs: 1_001 }),
    CinemaError,
    "must not exceed probeIntervalMs (1000)",
  );
});

test("configOf() builds a valid configuration from Cinema-rs's interval and suspect timeout", () => {
  for (const [interval, suspect] of [[50, 100], [100, 5_000], [1, 1], [1_000, 60_000]] as const) {
    const config = checkConfig(configOf(PRESETS.local, interval, suspect));
    assertEquals([config.gossipIntervalMs, config.suspicionMs], [interval, suspect]);
    assert(config.probeIntervalMs <= Math.max(10, suspect / 4));
    assert(config.probeTimeoutMs < config.probeIntervalMs);
  }
  for (const bad of [0, -1, NaN, Infinity]) {
    assertThrows(() => configOf(PRESETS.local, bad, 100), RangeError, "with interval");
    assertThrows(() => configOf(PRESETS.local, 100, bad), RangeError, "with suspectTimeout");
  }
});
