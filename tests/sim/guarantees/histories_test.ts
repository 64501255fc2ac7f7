// Needs its own isolate: the runner replaces the global sources of randomness.

import { test } from "../../support/pure.ts";
import { CHECKERS } from "./checkers.ts";
import { seedsOf } from "./runner/checker.ts";
import { planOf, play } from "./runner/play.ts";
import { firstViolations, report } from "./runner/report.ts";

for (const checker of CHECKERS) {
  test(`the laws of ${checker.name} hold in its first seeds, and in those that once found a fault`, async () => {
    for (const seed of seedsOf(checker, checker.seeds.gate)) {
      const played = await play(checker, planOf(checker, seed));
      const reports = firstViolations(played).map((violation) => report(checker, played, violation));
      if (reports.length > 0) throw new Error(reports.join("\n\n"));
    }
  });
}
