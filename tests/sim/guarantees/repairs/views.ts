/**
 * Describes a state of the model and a real workflow in the same words, so that the two can be compared.
 * @module
 */

import type { HistoryEntry, WorkflowHistory, WorkflowStatus } from "@cinema/cinema/durable";
import { isUnderWay, type State } from "./model.ts";
import type { Program } from "./plan.ts";
import { PROVIDER } from "./shop.ts";

/** What an operator can read about a workflow. */
export interface Sight {
  readonly status: WorkflowStatus;
  readonly history: WorkflowHistory | undefined;
  /** What the provider has seen of the whole order. */
  readonly counts: Pick<State, "runs" | "charges" | "refunds">;
}

interface View extends Pick<State, "phase" | "isPaused" | "hasNextRun" | "skips" | "runs" | "charges" | "refunds"> {
  readonly stage: number | undefined;
  readonly reason: string | undefined;
  /** Whether the step or undo at which the workflow is stuck has failed. */
  readonly isFailing: boolean;
  /** The attempts of a step whose backoff is stored, which only `retry()` repeats. */
  readonly tries: number | undefined;
}

const MOVE_ID = /o\d+m\d+/;

export function describeState({ stages }: Program, state: State): string {
  const { phase, retries, reason } = state;
  const stage = isUnderWay(state) && phase !== "delayed" ? state.stage : undefined;
  const obstacle = stages[stage ?? -1]?.[phase === "undoing" ? "undoObstacle" : "obstacle"];
  return describe({
    ...state,
    stage,
    reason: phase === "undone" ? reason : undefined,
    isFailing: obstacle !== undefined && obstacle !== "hangs",
    tries: phase === "running" && obstacle === "fails" ? retries + 1 : undefined,
  });
}

/** If a fault has added attempts, their number says nothing about `retry()`, and is taken from `expected`. */
export function describeSight({ stages }: Program, sight: Sight, expected: State): string {
  const { status, history, counts } = sight;
  const entries = history?.entries ?? [];
  const stageOf = (entry: HistoryEntry) =>
    entries.filter(({ index, name }) => index < entry.index && /^id\d$/.test(name)).length - 1;
  const stuck = stuckEntryOf(sight);
  const stage = stuck && stageOf(stuck);
  const phase = status.waits === "delay" ? "delayed" : status.kind === "held" ? "undoing" : status.kind;
  const hasOtherErrors = stuck?.failures?.some(({ error }) => !error.includes(PROVIDER));
  const tries = hasOtherErrors ? expected.retries + 1 : stuck?.tries;
  return describe({
    ...counts,
    phase,
    stage,
    isPaused: status.isPaused ?? false,
    hasNextRun: history?.nextStart !== undefined,
    skips: entries.map(({ result }) => MOVE_ID.exec(`${result}`)?.[0]),
    reason: phase === "undone" ? MOVE_ID.exec(status.error ?? "")?.[0] : undefined,
    isFailing: stuck !== undefined && (status.tries !== undefined || status.kind === "held") &&
      status.error!.includes(PROVIDER),
    tries: phase === "running" && stages[stage ?? -1]?.obstacle === "fails" ? tries : undefined,
  });
}

/** The payment, undo, sleep or call that has not ended. */
export function stuckEntryOf({ status, history }: Sight): HistoryEntry | undefined {
  if (status.kind === "done" || status.kind === "undone") return undefined;
  const open = status.kind === "running" ? ["pending", "failing"] : ["undoing", "held"];
  return history?.entries.findLast(({ name, status }) => open.includes(status) && !/^(run|id\d)$/.test(name));
}

function describe(view: View): string {
  const skips = view.skips.filter((id) => id !== undefined);
  return [
    view.stage === undefined ? view.phase : `${view.phase} at stage ${view.stage}`,
    view.reason && `by ${view.reason}`,
    view.isFailing && "failing",
    view.tries && `${view.tries} tries`,
    view.isPaused && "paused",
    view.hasNextRun && "with a next run",
    skips.length > 0 && `skipped by ${skips.join(" and ")}`,
    `${view.runs} runs, ${view.charges} charges, ${view.refunds} refunds`,
  ].filter(Boolean).join(", ");
}
