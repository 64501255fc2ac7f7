/**
 * Selects workflows by their errors, which the `run` table does not index.
 * @module
 */

import { causeOf } from "../../base/data/error_cause.ts";
import { keepStart } from "../../base/data/short_text.ts";
import { textHash } from "../../keyed/text_hash.ts";
import { RUN_ERROR_LENGTH_MAX } from "../limits.ts";
import type { ListedWorkflow } from "./list.ts";
import { listedErrorOf } from "./run_row.ts";

/** The maximum length of a cause, which has to fit into a URL. */
const CAUSE_LENGTH_MAX = 200;

/**
 * Matches the errors of a step that has used up its tries and of a timeout, also as the cause of another error. The
 * index has only this text to tell them from a cancellation, or from a `Rejection` that the application has thrown.
 */
const FAILED_FOR_GOOD =
  /(?:^|: )(?:Step ".*" failed (?:once|\d+ times)|The (?:workflow|call of .*) has timed out after)/;

/** The conditions that one error of a workflow must meet. */
export interface ErrorSearch {
  /** A part of its text, in any letter case. */
  readonly error?: string | undefined;
  /** See {@linkcode sharedCauseOf}. */
  readonly cause?: string | undefined;
  /** See {@linkcode errorIdOf}. */
  readonly errorId?: string | undefined;
}

/** What the errors of workflows or actors have in common if they fail for the same reason. */
export function sharedCauseOf(error: string): string {
  return keepStart(causeOf(listedErrorOf(error.slice(0, 2 * CAUSE_LENGTH_MAX))), CAUSE_LENGTH_MAX).toWellFormed();
}

/** Identifies the text of an error, as far as a list has it. */
export function errorIdOf(error: string): string {
  return textHash(listedErrorOf(error));
}

/** The first of a workflow's errors that matches. */
export function findError(errors: readonly string[], { error, cause, errorId }: ErrorSearch): string | undefined {
  return errors.find((text) =>
    (cause === undefined || sharedCauseOf(text) === cause) &&
    (errorId === undefined || errorIdOf(text) === errorId) &&
    (error === undefined || text.toLowerCase().includes(error.toLowerCase()))
  );
}

/** Like {@linkcode findError}, for a row of a list. Calls `readWhole` only if the match may be in a truncated part. */
export async function findListedError(
  { error, otherErrors = [] }: ListedWorkflow,
  search: ErrorSearch,
  readWhole: () => Promise<readonly string[]>,
): Promise<string | undefined> {
  const errors = error === undefined ? [] : [error, ...otherErrors];
  const found = findError(errors, search);
  if (found !== undefined || search.error === undefined) return found;
  const truncated = errors.filter(({ length }) => length === RUN_ERROR_LENGTH_MAX);
  if (findError(truncated, { ...search, error: undefined }) === undefined) return undefined;
  return findError(await readWhole(), search);
}

/** Whether a workflow has used up a step's tries or timed out at `since` or later, and no fork has taken over. */
export function hasFailedSince({ status, endedAt = 0, error = "", isForked }: ListedWorkflow, since: number): boolean {
  return status === "undone" && endedAt >= since && !isForked && FAILED_FOR_GOOD.test(error);
}
