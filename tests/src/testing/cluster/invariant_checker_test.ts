import { assertEquals, assertGreater, assertThrows } from "@std/assert";
import { ClusterSimulator, SimulationError } from "../../../../src/testing/mod.ts";
import type { MemberRecord } from "../../../../cluster/membership/member.ts";
import type { SimulatedHost } from "../../../../src/testing/cluster/host.ts";
import { InvariantChecker, type InvariantCheckerOptions } from "../../../../src/testing/cluster/invariant_checker.ts";
import { CALM_NETWORK, SimulatedNetwork } from "../../../../src/testing/cluster/network.ts";
import { Population } from "../../../../src/testing/cluster/population.ts";
import { PRESETS } from "../../../../cluster/membership/config.ts";
import { SeededRandom } from "../../../../src/testing/seeded_random.ts";

/** An invariant checker, three hosts, and the violations that the checker reports. */
function court(options: Partial<InvariantCheckerOptions> = {}) {
  const random = new SeededRandom(1);
  const time = { now: 0 };
  const now = () => time.now;
  const population = new Population({ config: PRESETS.lan, random, now });
  const network = new SimulatedNetwork(random, now, CALM_NETWORK);
  const fail = (message: string): never => {
    throw new Error(message);
  };
  const { hosts } = population;
  const checker = new InvariantChecker({
    hosts,
    network,
    now,
    graceMs: 10_000,
    countsFalseDowns: false,
    fail,
    ...options,
  });
  const [a, b, c] = ["a", "b", "c"].map((name) => population.start(name, name)) as [
    SimulatedHost,
    SimulatedHost,
    SimulatedHost,
  ];
  for (const host of [a, b, c]) checker.started(host.core.self);
  const says = (observer: SimulatedHost, member: MemberRecord) =>
    checker.heard(observer, { kind: "status", member, before: { ...member, status: "suspect" } });
  return { a, b, c, time, network, checker, says };
}

Deno.test({
  name: "the invariant checker throws when a healthy member is declared down, but not a dead one",
  permissions: "none",
  fn() {
    const { a, b, c, says } = court();
    c.state = "closed";
    says(a, { ...c.core.self, status: "down" });
    assertThrows(() => says(a, { ...b.core.self, status: "down" }), Error, "a declared b down, although it is healthy");
  },
});

Deno.test({
  name: "the invariant checker allows a recently paused or partitioned member to be declared down",
  permissions: "none",
  fn() {
    const { a, b, c, time, network, checker, says } = court({ countsFalseDowns: true });
    b.pausedAt = Infinity;
    says(a, { ...b.core.self, status: "down" });
    b.pausedAt = 0;
    says(a, { ...b.core.self, status: "down" });
    const fault = network.cut(["a", "b"], ["c"], false);
    checker.looked();
    says(a, { ...c.core.self, status: "down" });
    fault.heal();
    checker.looked();
    time.now = 9_000;
    says(a, { ...c.core.self, status: "down" });
    assertEquals(checker.falseDowns, []);
    time.now = 10_000;
    c.pausedAt = 9_000;
    says(c, { ...b.core.self, status: "down" });
    assertEquals(checker.falseDowns, [{ at: 10_000, observer: "c", subject: "b", isObserverHealthy: false }]);
  },
});

Deno.test({
  name: "the invariant checker does not count an indirect path through a paused host",
  permissions: "none",
  fn() {
    const { a, b, c, time, network, checker, says } = court({ countsFalseDowns: true });
    const down = () => {
      says(a, { ...b.core.self, status: "down" });
      return checker.falseDowns.length;
    };
    c.state = "paused";
    checker.stopped();
    assertEquals(down(), 1, "they hear each other all the same");
    c.state = "running";
    const fault = network.cut(["a"], ["b"], false);
    checker.looked();
    assertEquals(down(), 2, "c reaches both");
    c.state = "paused";
    checker.stopped();
    time.now = 100_000;
    assertEquals(down(), 2);
    c.state = "running";
    checker.stopped();
    time.now = 109_000;
    assertEquals(down(), 2, "that was a moment ago");
    time.now = 110_000;
    assertEquals(down(), 3);
    fault.heal();
  },
});

Deno.test({
  name: "the invariant checker lets a resumed process read stale packets from a dead one",
  permissions: "none",
  fn() {
    const { a, b, c, time, says } = court();
    const dead = c.core.self;
    c.state = "dark";
    time.now = 5_000;
    b.pausedAt = 5_000;
    says(b, { ...dead, status: "down" });
    says(b, dead);
    time.now = 5_001;
    says(a, { ...dead, status: "down" });
    assertThrows(() => says(b, dead), Error, "b believes that c is back");
  },
});

Deno.test({
  name: "the invariant checker throws for a resurrected member or a uid that never existed",
  permissions: "none",
  fn() {
    const { a, b, c, says } = court();
    c.state = "dark";
    const dead = c.core.self;
    says(a, { ...dead, status: "down" });
    assertThrows(() => says(b, dead), Error, "b believes that c is back");
    assertThrows(() => says(a, { ...b.core.self, uid: 1 }), Error, "a run of b that never existed");
  },
});

Deno.test({
  name: "a simulation fails if its tuning makes nodes declare healthy members down",
  permissions: "none",
  fn() {
    // An answer takes longer than a probe waits.
    const slow = {
      nodes: 4,
      seed: 1,
      tuning: { suspicionMs: 1, healthMax: 0 },
      network: { delayMs: [600, 700] as const },
    };
    assertThrows(() => new ClusterSimulator(slow).run(60_000), SimulationError, "although it is healthy and connected");
    const counting = new ClusterSimulator({ ...slow, countsFalseDowns: true });
    counting.run(60_000);
    assertGreater(counting.falseDowns.length, 0);
  },
});
