/**
 * How a workflow's errors, and their steps, are stored in its row of the `run` table.
 *
 * Each step is a tag, so that a filter can find it. The row's text has the errors of these steps, in the order of the
 * tags. A row has no such tag if no step is at fault, or if an earlier release has written it.
 * @module
 */

import { optional } from "../../keyed/optional.ts";
import type { FoundRun } from "../../store/runs.ts";
import { stepOfKey, taskKey } from "../history/attempt_record.ts";
import { type HistoryView, holdOf, outcomeOf } from "../history/lifecycle.ts";
import { plainNameOf } from "../history/names.ts";
import { textOfRejection } from "../history/refusal.ts";
import { statusKindOf } from "../history/status.ts";
import {
  RUN_ERROR_END_LENGTH,
  RUN_ERROR_LENGTH_MAX,
  RUN_ERRORS_MAX,
  RUN_ERRORS_PENDING_MAX,
  RUN_STEP_LENGTH_MAX,
} from "../limits.ts";
import type { ListedWorkflow } from "./list.ts";

/** An error for which a workflow is failing, held or undone, and the step at fault, if it is one. */
export interface StepError {
  readonly step?: string | undefined;
  readonly error: string;
}

// These are stored. The first separates the errors of one step, and the second the steps.
const ERROR_SEPARATOR = "\u2029";
const STEP_SEPARATOR = "\u2028";
const SEPARATORS = /[\u2028\u2029]/g;
const STEP_TAG_PREFIX = "step ";

/** The form in which a step is stored in a row. */
export function stepTagOf(step: string): string {
  return STEP_TAG_PREFIX + JSON.stringify(step.slice(0, RUN_STEP_LENGTH_MAX));
}

/** The name by which workflows are listed whose task with this `taskKey` is failing. */
export function listedStepOf(key: string): string {
  const name = stepOfKey(key);
  return plainNameOf(key === taskKey(name, true) ? `undo ${name}` : name).slice(0, RUN_STEP_LENGTH_MAX);
}

/** An error as the row of a failing workflow has it. */
export function listedErrorOf(error: string): string {
  return shortErrorOf(error).replaceAll(SEPARATORS, "\n");
}

function shortErrorOf(error: string): string {
  if (error.length <= RUN_ERROR_LENGTH_MAX) return error;
  return `${error.slice(0, RUN_ERROR_LENGTH_MAX - RUN_ERROR_END_LENGTH - 1)}…${error.slice(-RUN_ERROR_END_LENGTH)}`;
}

/** All errors of a workflow in full, the latest first. Without `scansTasks`, only the latest. */
export function wholeErrorsOf(history: HistoryView, scansTasks = true): StepError[] {
  const { failure, tries = {} } = history;
  const held = holdOf(history);
  const status = statusKindOf(history, held);
  const at = (step: string | undefined) => step === undefined ? step : listedStepOf(taskKey(step, false));
  if (status === "held") return [{ step: at(held!.step), error: held!.error }];
  if (status === "undone") {
    const refusal = outcomeOf(history)!.refusal!;
    return [{ step: at(refusal.step), error: textOfRejection(refusal) }];
  }
  if (status === "done" || failure === undefined) return [];
  const isUndo = tries[taskKey(failure.step, true)]?.error !== undefined;
  const errors = [{ step: listedStepOf(taskKey(failure.step, isUndo)), error: failure.error }];
  for (const [key, { error }] of scansTasks ? Object.entries(tries) : []) {
    if (error !== undefined) errors.push({ step: listedStepOf(key), error });
  }
  return errors;
}

/** The text and the tags that stand for a workflow's errors in its row. */
export function storedErrorsOf(history: HistoryView): { readonly text: string; readonly tags: readonly string[] } {
  const errors = wholeErrorsOf(history, history.open.length <= RUN_ERRORS_PENDING_MAX);
  if (errors.length === 0) return { text: "", tags: [] };
  const byStep = new Map<string | undefined, Set<string>>();
  let count = 0;
  for (const { step, error } of errors) {
    const ofStep = byStep.get(step);
    if (ofStep?.has(error) || (ofStep === undefined ? byStep.size : count) >= RUN_ERRORS_MAX) continue;
    byStep.set(step, (ofStep ?? new Set<string>()).add(error));
    count++;
  }
  const text = hasOneError(statusKindOf(history, holdOf(history)))
    ? holdOf(history)?.error ?? shortErrorOf(errors[0]!.error)
    : Array.from(byStep.values(), (all) => Array.from(all, listedErrorOf).join(ERROR_SEPARATOR)).join(STEP_SEPARATOR);
  return { text: JSON.stringify(text), tags: [...byStep.keys()].filter((step) => step !== undefined).map(stepTagOf) };
}

function hasOneError(status: string): boolean {
  return status === "held" || status === "undone";
}

/** Parses the errors of a row. */
export function errorsOf(
  { status, text, tags }: FoundRun,
): Pick<ListedWorkflow, "error" | "otherErrors" | "stepErrors"> {
  if (text === "") return {};
  const all: string = JSON.parse(text);
  const steps = (JSON.parse(tags) as string[]).filter((tag) => tag.startsWith(STEP_TAG_PREFIX))
    .map((tag): string => JSON.parse(tag.slice(STEP_TAG_PREFIX.length)));
  const ofSteps = steps.length > 1 ? all.split(STEP_SEPARATOR) : [all];
  const stepErrors = ofSteps.flatMap((ofStep, at) => {
    const errors = hasOneError(status) ? [ofStep] : ofStep.split(ERROR_SEPARATOR);
    return errors.map((error) => ({ step: steps[at]!, error }));
  });
  const [error = "", ...others] = new Set(stepErrors.map(({ error }) => error));
  return {
    error,
    ...optional("otherErrors", others.length === 0 ? undefined : others.slice(0, RUN_ERRORS_MAX - 1)),
    ...optional("stepErrors", steps.length === 0 ? undefined : stepErrors),
  };
}

/** The errors of a listed workflow, with their steps if those are known. */
export function listedErrorsOf({ error, otherErrors = [], stepErrors }: ListedWorkflow): readonly StepError[] {
  return stepErrors ?? (error === undefined ? [] : [error, ...otherErrors].map((error) => ({ error })));
}
