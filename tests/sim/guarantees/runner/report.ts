import type { Checker } from "./checker.ts";
import type { Violation } from "./history.ts";
import type { Played } from "./play.ts";

const SHOWN_LINES_MAX = 40;

/** The first violation of each law that a run has broken. */
export function firstViolations({ history }: Played): Violation[] {
  return [...Map.groupBy(history.violations, ({ law }) => law).values()].map((violations) => violations[0]!);
}

/** One line that says which seed breaks which law. */
export function headline(checker: Checker, { plan }: Played, { law, text }: Violation): string {
  return `Seed ${plan.seed} of ${checker.name} breaks "${law}": ${text}`;
}

/** A violation with the last lines of the history that concern it, and the command that shrinks it. */
export function report(checker: Checker, played: Played, violation: Violation): string {
  return [
    headline(checker, played, violation),
    `  setup: ${JSON.stringify(played.plan.setup)}`,
    ...played.history.lines(violation).slice(-SHOWN_LINES_MAX),
    `To repeat it, run: deno task test:slow guarantees ${checker.name} ${played.plan.seed} --shrink`,
  ].join("\n");
}
