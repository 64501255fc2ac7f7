/**
 * What a cancel does to each step of a workflow:
 *
 * - A step that has not begun is dropped, and so is a held one that has nothing to undo.
 * - One with `abortOnCancel` is given up at once.
 * - Any other ends its attempt. If that fails or times out, {@linkcode retriesOf} says whether another follows.
 *
 * A step that is given up may have had its effect, so it is undone before the code gets its error.
 * @module
 */

import { CANCELLED, type LeftoverAction } from "../code/leftovers.ts";
import type { Step } from "../code/pending.ts";
import type { Retries } from "../history/lifecycle.ts";
import type { StoredRejection } from "../history/refusal.ts";
import type { AttemptRecord } from "../history/attempt_record.ts";

/** Which steps the workflow still needs. */
export interface StepNeeds {
  /** Whether its code has been cancelled as a whole. */
  readonly isCancelled: boolean;
  /** Whether it needs none at all, apart from undos. */
  readonly needsNone: boolean;
  /** What happens to the steps that the code no longer waits for as usual, by name. */
  readonly fates: ReadonlyMap<string, LeftoverAction> | undefined;
  /** Which of the cancelled steps may still be retried. */
  readonly retries: Retries;
}

/** The needs of a workflow in which nothing is cancelled. */
export const NEEDS_ALL: StepNeeds = { isCancelled: false, needsNone: false, fates: undefined, retries: "all" };

function fateOf({ fates, needsNone }: StepNeeds, { command }: Step): LeftoverAction | undefined {
  const fate = fates?.get(command.name);
  return needsNone && command.undoes === undefined ? CANCELLED[fate?.retries ?? "all"] : fate;
}

/** Whether a step is cancelled. */
export function isCancelled(needs: StepNeeds, step: Step): boolean {
  return fateOf(needs, step)?.isCancelled === true;
}

/** Whether a step is cancelled, and has asked to be aborted then. */
export function isAborted(needs: StepNeeds, step: Step): boolean {
  return Boolean(step.policy.abortOnCancel) && isCancelled(needs, step);
}

/** Whether a step is still retried: always, only if it has an undo, or never. */
export function retriesOf(needs: StepNeeds, step: Step): Retries {
  const own = fateOf(needs, step)?.retries;
  if (own === undefined) return "all";
  return own === "all" || needs.retries === "none" ? needs.retries : own;
}

/** What the code gets from a step that was given up. */
export function refusalOfGivenUp(
  needs: StepNeeds,
  step: Step,
  { failures = 1, error, thrown }: AttemptRecord,
): StoredRejection {
  const count = Math.min(step.policy.tries, retriesOf(needs, step) === "all" ? Infinity : failures);
  const why = isAborted(needs, step) ? "was aborted" : `failed ${count === 1 ? "once" : `${count} times`}`;
  return { text: `Step "${step.command.name}" ${why}`, cause: error, thrown, isGivenUp: true };
}
