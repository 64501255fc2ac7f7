/**
 * The states in which an order's workflow rests until an operator acts, and how its code gets from one to the next.
 * @module
 */

import type { Program } from "./plan.ts";

export interface State {
  /** The key of the order's latest workflow. */
  readonly key: string;
  readonly phase: "none" | "delayed" | "running" | "undoing" | "done" | "undone";
  /** The stage, or the undo, at which it is stuck. */
  readonly stage: number;
  /** How often that stage or undo was retried by hand. */
  readonly retries: number;
  readonly isPaused: boolean;
  /** Whether a pause keeps the workflow from getting to this state. */
  readonly isBehind: boolean;
  readonly hasNextRun: boolean;
  /** The number of stages that this run has begun. */
  readonly begun: number;
  /** The first stage whose undo has begun. */
  readonly undoneFrom: number;
  /** The results of this run's skipped steps and calls, by stage. */
  readonly skips: readonly (string | undefined)[];
  /** The reason with which an operator has ended this run. */
  readonly reason: string | undefined;
  /** These three count over all runs and forks of the order. */
  readonly runs: number;
  readonly charges: number;
  readonly refunds: number;
}

/** What a new run forgets of the previous one. */
export const NEW_RUN: Pick<State, "stage" | "retries" | "hasNextRun" | "begun" | "undoneFrom" | "skips" | "reason"> = {
  stage: 0,
  retries: 0,
  hasNextRun: false,
  begun: 0,
  undoneFrom: Infinity,
  skips: [],
  reason: undefined,
};

export const UNSTARTED: Omit<State, "key"> = {
  ...NEW_RUN,
  phase: "none",
  isPaused: false,
  isBehind: false,
  runs: 0,
  charges: 0,
  refunds: 0,
};

export function hasEnded({ phase }: State): boolean {
  return phase === "done" || phase === "undone";
}

export function isUnderWay(state: State): boolean {
  return state.phase !== "none" && !hasEnded(state);
}

/** Whether the run has begun its irreversible stage, which never fails. */
export function isMarked({ irreversibleStage = Infinity }: Program, { begun }: State): boolean {
  return begun > irreversibleStage;
}

/** A start, which obeys the delay. */
export function started(program: Program, state: State): State {
  return program.isDelayed ? { ...state, ...NEW_RUN, phase: "delayed" } : runAnew(program, state);
}

export function runAnew(program: Program, state: State): State {
  return runFrom(program, { ...state, ...NEW_RUN, runs: state.runs + 1 }, 0);
}

export function runFrom(program: Program, before: State, stage: number): State {
  if (stage === program.stages.length) {
    return program.isRejected ? undoFrom(program, before, stage - 1) : ended(program, before, "done");
  }
  const { is, obstacle } = program.stages[stage]!;
  const state = { ...before, begun: stage + 1, charges: before.charges + Number(is === "pay") };
  if (is === "pay" && obstacle === undefined) return runFrom(program, state, stage + 1);
  return { ...state, phase: "running", stage, retries: 0 };
}

export function undoFrom(program: Program, before: State, stage: number): State {
  if (stage < 0 || stage === program.irreversibleStage) return ended(program, before, "undone");
  const { is, undoObstacle } = program.stages[stage]!;
  if (is !== "pay") return undoFrom(program, before, stage - 1);
  const state = { ...before, undoneFrom: stage };
  if (undoObstacle !== undefined) return { ...state, phase: "undoing", stage, retries: 0 };
  return undoFrom(program, { ...state, refunds: state.refunds + 1 }, stage - 1);
}

function ended(program: Program, state: State, phase: "done" | "undone"): State {
  return state.hasNextRun ? started(program, state) : { ...state, phase };
}
