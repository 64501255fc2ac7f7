// Needs its own isolate: the runner replaces the global sources of randomness.

import { assertEquals } from "@std/assert";
import { test } from "../../support/pure.ts";
import { CHECKERS } from "./checkers.ts";
import { seedsOf } from "./runner/checker.ts";
import { faultlessPlanOf, planOf, play } from "./runner/play.ts";
import { firstViolations, report } from "./runner/report.ts";

for (const checker of CHECKERS) {
  test(`the gate's histories of ${checker.name} obey its laws, and reach its faults, calls and laws`, async () => {
    const { gate, faultless = [] } = checker.seeds;
    const plans = seedsOf(checker, gate).map((seed) => planOf(checker, seed));
    const reached = new Set<string>();
    for (const plan of [...faultless.map((seed) => faultlessPlanOf(checker, seed)), ...plans]) {
      const played = await play(checker, plan);
      const reports = firstViolations(played).map((violation) => report(checker, played, violation));
      if (reports.length > 0) throw new Error(reports.join("\n\n") + (plans.includes(plan) ? "" : " --faultless"));
      const counted = [...played.history.counts.keys()];
      const faults = counted.filter((name) => name.startsWith("fault "));
      for (const name of counted) reached.add(name);
      for (const name of counted) reached.add(`${name}, ${faults.length > 0 ? "with" : "without"} faults`);
    }
    const laws = Object.keys(checker.laws);
    const wanted = [
      ...checker.faults.map((kind) => `fault ${kind}`),
      ...(checker.calls ?? []).map((method) => `called: ${method}`),
      ...laws.map((law) => `covered: ${law}, with faults`),
      ...laws.filter((law) => !checker.lawsOfFaults?.includes(law)).map((law) => `covered: ${law}, without faults`),
    ];
    assertEquals(wanted.filter((name) => !reached.has(name)), [], "Add seeds that reach these to the checker");
  });
}
