/**
 * The filter of a bulk repair, which the journal checks in the turn that makes the change. A workflow can recover,
 * change its tags or start a new run at any moment after it was listed.
 * @module
 */

import { Rejection } from "../../values/rejection.ts";
import { withCode } from "../../keyed/error_codes.ts";
import { NO_TAGS } from "../../store/runs.ts";
import type { HistoryView } from "../history/lifecycle.ts";
import { type ErrorSearch, findError, hasFailedSince } from "./error_search.ts";
import { isSelected, selectionOf, type WorkflowFilter } from "./filter.ts";
import { toListedWorkflow } from "./list.ts";
import { runRowOf, wholeErrorsOf } from "./run_row.ts";

/** An option of `Entities.at` for the observer. Its value is the `RepairCondition` of all repairs of that handle. */
export const ONLY_IF: unique symbol = Symbol("onlyIf");

/** What a workflow must match to be repaired. It travels as JSON, so the filter's times must be numbers. */
export interface RepairCondition {
  readonly filter: WorkflowFilter;
  readonly search: ErrorSearch | undefined;
  /** See `hasFailedSince`. */
  readonly failedSince: number | undefined;
}

/** @throws {Rejection} With the code `"condition-unmet"`, if there is a condition and the workflow does not meet it. */
export function checkCondition(history: HistoryView, condition: RepairCondition | undefined): void {
  if (condition === undefined || meetsCondition(history, condition)) return;
  throw withCode("condition-unmet", new Rejection("The workflow no longer matches the filter"));
}

function meetsCondition(history: HistoryView, { filter, search, failedSince }: RepairCondition): boolean {
  const change = runRowOf(history, "none");
  if (change === undefined) return false;
  const selection = selectionOf(filter, [], false);
  // A history of format 1 has no start time. A new run would have one, so this is still the run that was listed.
  const { startedAt = selection.since, tags = NO_TAGS } = change;
  const row = { ...change, stream: "", startedAt, tags };
  if (!isSelected(row, selection)) return false;
  if (failedSince !== undefined && !hasFailedSince(toListedWorkflow(row), failedSince)) return false;
  return search === undefined || findError(wholeErrorsOf(history), search) !== undefined;
}
