import type { Checker } from "./checker.ts";
import { play, type Played } from "./play.ts";

/** Removes ever shorter runs of steps, and then simplifies the remaining steps, as long as `law` stays broken. */
export async function shrink(checker: Checker, failed: Played, law: string): Promise<Played> {
  let best = failed;

  async function keepIfBroken(steps: readonly unknown[]): Promise<boolean> {
    const played = await play(checker, { ...failed.plan, steps });
    const isBroken = played.history.violations.some((violation) => violation.law === law);
    if (isBroken) best = played;
    return isBroken;
  }

  async function simplify(index: number): Promise<void> {
    for (const simpler of checker.simplify?.(best.plan.steps[index]) ?? []) {
      if (await keepIfBroken(best.plan.steps.with(index, simpler))) return await simplify(index);
    }
  }

  let size = best.plan.steps.length;
  do {
    size = Math.ceil(size / 2);
    for (let end = best.plan.steps.length; end > 0; end -= size) {
      await keepIfBroken(best.plan.steps.toSpliced(Math.max(0, end - size), Math.min(size, end)));
    }
  } while (size > 1);
  for (const index of best.plan.steps.keys()) await simplify(index);
  return best;
}
