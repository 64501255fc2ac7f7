/**
 * How a cancellation affects each step of a workflow:
 *
 * - A step that has not started is dropped, and so is a held step that has nothing to undo.
 * - A step with `abortOnCancel` is abandoned immediately.
 * - Any other step finishes its attempt. If that fails or times out, {@linkcode retriesOf} decides on a retry.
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

/** Which steps the workflow still needs. */
export interface StepNeeds {
  /** Whether the whole workflow function has been cancelled. */
  readonly isCancelled: boolean;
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
export function retriesOf(needs: StepNeeds, step: Step): Retries {
  const stepRetries = actionOf(needs, step)?.retries;
  if (stepRetries === undefined) return "all";
  return stepRetries === "all" || needs.retries === "none" ? needs.retries : stepRetries;
}

/** Returns the error that the workflow function receives for a step that was aborted or ran out of attempts. */
export function rejectionOfAbandoned(
  needs: StepNeeds,
  step: Step,
  { failures = 1, error, thrown }: AttemptRecord,
): StoredRejection {
  const count = Math.min(step.policy.tries, retriesOf(needs, step) === "all" ? Infinity : failures);
  const why = isAborted(needs, step) ? "was aborted" : `failed ${count === 1 ? "once" : `${count} times`}`;
  return { text: `Step "${step.command.name}" ${why}`, cause: error, thrown, isGivenUp: true };
}
