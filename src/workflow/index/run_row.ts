/**
 * Builds and parses a workflow's row in the `run` table.
 * @module
 */

import { RUN_ERROR_LENGTH_MAX, RUN_ERRORS_MAX, RUN_ERRORS_PENDING_MAX } from "../limits.ts";
import { optional } from "../../keyed/optional.ts";
import { type FoundRun, isEnded, NO_TAGS, type RunChange, type RunRow, UNFINISHED_STATUSES } from "../../store/runs.ts";
import type { WorkflowStatus } from "../api/kind.ts";
import type { Hold } from "../history/history.ts";
import { type HistoryView, holdOf, isPaused, outcomeOf } from "../history/lifecycle.ts";
import { textOfRejection } from "../history/refusal.ts";
import { statusKindOf } from "../history/status.ts";
import type { ListedWorkflow } from "./list.ts";

/** A boolean property, such as being paused, by which workflows can be filtered. */
interface FilterFlag {
  /** The tag that represents the flag in a `run` row. */
  readonly tag: string;
  /** The statuses in which the flag can be set. */
  readonly statuses: readonly RunRow["status"][];
}

/** The flags, by their names in a filter. Their tags are stored. */
export const FILTER_FLAGS: Readonly<Record<"isPaused" | "isFailing", FilterFlag>> = {
  isPaused: { tag: "paused", statuses: UNFINISHED_STATUSES },
  isFailing: { tag: "failing", statuses: ["running", "undoing"] },
};

/** The stored tag of a workflow that has a fork. */
const FORKED_TAG = "forked";

/** Separates the errors in the text of a failing workflow's row. It is stored, and is displayed as a line break. */
const ERROR_SEPARATOR = "\u2029";

/** The form in which a tag of the workflow's code is stored in a row. */
export function tagOf(name: string, value: string): string {
  return JSON.stringify([name, value]);
}

/** The history fields that determine a `run` row, besides the status. They are immutable, so `===` finds changes. */
export type RunRowInputs = Pick<HistoryView, "version" | "failure" | "tags" | "forks"> & {
  readonly held: Hold | undefined;
  readonly isPaused: boolean;
  readonly errors: string | undefined;
};

/** Captures the history fields that determine the workflow's `run` row. */
export function runRowInputsOf(history: HistoryView): RunRowInputs {
  const { version, failure, tags, forks } = history;
  return {
    version,
    failure,
    tags,
    forks,
    held: holdOf(history),
    isPaused: isPaused(history),
    errors: failingErrorsOf(history),
  };
}

/** Whether the history `b` still has the field values captured in `a`. */
export function hasSameRowInputs(a: RunRowInputs, b: HistoryView): boolean {
  return a.version === b.version && a.held === holdOf(b) && a.failure === b.failure && a.isPaused === isPaused(b) &&
    a.tags === b.tags && a.forks === b.forks && a.errors === failingErrorsOf(b);
}

/** The different errors of the steps that are failing, as one text that begins with the latest. */
function failingErrorsOf({ failure, tries, open }: HistoryView): string | undefined {
  if (failure === undefined) return undefined;
  const errors = new Set([failure.error]);
  for (const { error } of open.length > RUN_ERRORS_PENDING_MAX ? [] : Object.values(tries ?? {})) {
    if (error !== undefined && errors.add(error).size === RUN_ERRORS_MAX) break;
  }
  return Array.from(errors, listedErrorOf).join(ERROR_SEPARATOR);
}

/** An error as the row of a failing workflow has it. */
export function listedErrorOf(error: string): string {
  return error.slice(0, RUN_ERROR_LENGTH_MAX).replaceAll(ERROR_SEPARATOR, "\n");
}

/** The errors of which a workflow's row has the beginnings. */
export function wholeErrorsOf(history: HistoryView): string[] {
  const held = holdOf(history);
  const status = statusKindOf(history, held);
  if (status === "held") return [held!.error];
  if (status === "undone") return [textOfRejection(outcomeOf(history)!.refusal!)];
  if (status === "done" || history.failure === undefined) return [];
  return [history.failure.error, ...Object.values(history.tries ?? {}).flatMap(({ error }) => error ?? [])];
}

/** The row of a workflow that has started. `before` is its status before the turn. */
export function runRowOf(history: HistoryView, before: WorkflowStatus["kind"]): RunChange | undefined {
  const { version, startedAt, endedAt } = history;
  const held = holdOf(history);
  const status = statusKindOf(history, held);
  if (status === "none") return undefined;
  const refusal = status === "undone" ? outcomeOf(history)?.refusal : undefined;
  const failure = FILTER_FLAGS.isFailing.statuses.includes(status) ? history.failure : undefined;
  const reason = refusal === undefined
    ? failure && failingErrorsOf(history)
    : textOfRejection(refusal).slice(0, RUN_ERROR_LENGTH_MAX);
  const error = status === "held" ? held!.error : reason;
  const tags = Object.entries(history.tags ?? {}).map(([name, value]) => tagOf(name, value));
  if (isPaused(history)) tags.push(FILTER_FLAGS.isPaused.tag);
  if (failure !== undefined) tags.push(FILTER_FLAGS.isFailing.tag);
  if (history.forks?.some(({ state }) => state === "made")) tags.push(FORKED_TAG);
  return {
    status,
    version: JSON.stringify(version),
    startedAt: startedAt && Math.floor(startedAt),
    endedAt: endedAt && Math.floor(endedAt),
    text: error === undefined ? "" : JSON.stringify(error),
    tags: tags.length === 0 ? NO_TAGS : JSON.stringify(tags),
    added: Number(!isEnded(status)) - Number(before !== "none" && !isEnded(before)),
  };
}

/**
 * Parses a row's tags and flags. A format 2 node may change a row's status without removing its flags, so a flag is
 * ignored if it cannot apply to that status.
 */
export function labelsOf(row: FoundRun): Pick<ListedWorkflow, "tags" | "isForked" | keyof typeof FILTER_FLAGS> {
  const all: readonly string[] = JSON.parse(row.tags);
  const has = ({ tag, statuses }: FilterFlag): boolean => all.includes(tag) && statuses.includes(row.status);
  const tags = Object.fromEntries(all.filter((tag) => tag.startsWith("[")).map((tag) => JSON.parse(tag)));
  const labels = { tags, isPaused: has(FILTER_FLAGS.isPaused), isFailing: has(FILTER_FLAGS.isFailing) };
  return all.includes(FORKED_TAG) ? { ...labels, isForked: true } : labels;
}

export function errorsOf({ status, text }: FoundRun): Pick<ListedWorkflow, "error" | "otherErrors"> {
  if (text === "") return {};
  const all: string = JSON.parse(text);
  const [error = "", ...others] = FILTER_FLAGS.isFailing.statuses.includes(status) ? all.split(ERROR_SEPARATOR) : [all];
  return { error, ...optional("otherErrors", others.length === 0 ? undefined : others) };
}
