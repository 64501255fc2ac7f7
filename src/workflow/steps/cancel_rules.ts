/**
 * How a cancellation affects each step of a workflow:
 *
 * - A step that has not started is dropped, and so is a held step that has nothing to undo.
 * - An irreversible step that has started goes on, because its outcome decides which other steps are undone.
 * - A step with `abortOnCancel` is abandoned immediately.
 * - Any other step finishes its attempt. {@linkcode attemptsLeftOf} decides on further ones.
 *
 * An abandoned step may have taken effect, so it is undone before the workflow function receives its error.
 *
 * @module
 */

import { ACTION_BY_RETRY_POLICY, type UnawaitedAction } from "../code/unawaited_commands.ts";
import type { Step } from "../code/pending.ts";
import type { Retries } from "../history/lifecycle.ts";
import type { StoredRejection } from "../history/refusal.ts";
import type { AttemptRecord } from "../history/attempt_record.ts";

/** The most attempts, in all, of a cancelled step with an undo. */
export const CANCELLED_TRIES = 10;

/** How long after a cancellation such an attempt may still begin, so that the step cannot take effect days later. */
export const CANCELLED_ATTEMPTS_MS = 60_000;

/** Which steps the workflow still needs. */
export interface StepNeeds {
  /** Whether the whole workflow function has been cancelled. */
  readonly isCancelled: boolean;
  /** When the workflow was cancelled or has failed, as Unix time in ms; `Infinity` if neither. */
  readonly cancelledAt: number;
  /** Whether the run ends under the strict rules; see `code/lenient_end.ts`. */
  readonly isStrict: boolean;
  /** Whether the workflow needs no more steps, apart from undos. */
  readonly needsNone: boolean;
  /** How to treat unawaited steps, such as those of a branch that lost a race, by step name. */
  readonly unawaitedActions: ReadonlyMap<string, UnawaitedAction> | undefined;
  /** Which of the cancelled steps may still be retried. */
  readonly retries: Retries;
}

/** The default for a workflow in which nothing is cancelled. */
export const ALL_STEPS_NEEDED: StepNeeds = {
  isCancelled: false,
  cancelledAt: Infinity,
  isStrict: true,
  needsNone: false,
  unawaitedActions: undefined,
  retries: "all",
};

function actionOf({ unawaitedActions, needsNone }: StepNeeds, { command }: Step): UnawaitedAction | undefined {
  const action = unawaitedActions?.get(command.name);
  return needsNone && command.undoes === undefined ? ACTION_BY_RETRY_POLICY[action?.retries ?? "all"] : action;
}

export function isCancelled(needs: StepNeeds, step: Step): boolean {
  return actionOf(needs, step)?.isCancelled === true;
}

/** Whether a step is cancelled and has `abortOnCancel`. */
export function isAborted(needs: StepNeeds, step: Step): boolean {
  return Boolean(step.policy.abortOnCancel) && isCancelled(needs, step);
}

/** Whether a step is still retried: always, only if it has an undo, or never. */
function retriesOf(needs: StepNeeds, step: Step): Retries {
  const stepRetries = actionOf(needs, step)?.retries;
  if (stepRetries === undefined) return "all";
  return stepRetries === "all" || needs.retries === "none" ? needs.retries : stepRetries;
}

/** The attempts that a step may still begin. */
export type AttemptsLeft =
  | "all"
  /** Up to {@linkcode CANCELLED_TRIES}. An undo may need the step's result, so a brief failure is still retried. */
  | "bounded"
  /** The attempt that is due is made, even if a restart has interrupted it, but is not retried. */
  | "no retry"
  | "none";

/** Decides which attempts a step may still begin. `needsUndo` says whether it is undone if it is abandoned. */
export function attemptsLeftOf(needs: StepNeeds, step: Step, needsUndo: boolean): AttemptsLeft {
  if (step.command.isIrreversible) return "all";
  const retries = retriesOf(needs, step);
  if (!isCancelled(needs, step)) return retries === "all" ? "all" : "no retry";
  if (needsUndo) return retries === "none" ? "no retry" : "bounded";
  if (retries === "all") return "all";
  return needs.isStrict ? "none" : "no retry";
}

/** Returns the error that the workflow function receives for a step that was aborted or ran out of attempts. */
export function rejectionOfAbandoned(
  needs: StepNeeds,
  step: Step,
  { failures = 0, error, thrown }: AttemptRecord,
): StoredRejection {
  const count = Math.min(step.policy.tries, actionOf(needs, step) === undefined ? Infinity : failures);
  const failed = `failed ${count === 1 ? "once" : `${count} times`}`;
  const why = isAborted(needs, step) || count === 0 ? "was aborted" : failed;
  return { text: `Step "${step.command.name}" ${why}`, cause: error, thrown, isGivenUp: true };
}
