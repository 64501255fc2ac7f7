/**
 * What the manual says that each repair answers, and where it leaves a workflow that was at rest.
 * @module
 */

import { hasEnded, isMarked, isUnderWay, NEW_RUN, runAnew, runFrom, started, type State, undoFrom } from "./model.ts";
import type { Move, Program, Verb } from "./plan.ts";

export interface Prediction {
  readonly answer: boolean | "rejected";
  readonly state: State;
}

/** Returns the next state, the answer of a call that changes nothing, or undefined if the manual leaves it open. */
type Rule = (program: Program, state: State, move: Move) => State | false | "rejected" | undefined;

const RULES: Readonly<Record<Verb, Rule>> = {
  start(program, state) {
    if (state.phase === "none") return started(program, state);
    if (program.kind === "single") return false;
    if (hasEnded(state)) return started(program, state);
    return state.phase === "delayed" ? state : { ...state, hasNextRun: true };
  },
  retry(program, state) {
    if (state.isPaused) return undefined;
    return isAt("pay", program, state) && { ...state, retries: state.retries + 1 };
  },
  skip(program, state, { id }) {
    if (!isAt("pay", program, state) && !isAt("call", program, state)) return false;
    if (state.phase === "undoing") return unlessPaused(state, undoFrom(program, state, state.stage - 1));
    const skips = Object.assign([...state.skips], { [state.stage]: id });
    return unlessPaused(state, runFrom(program, { ...state, skips }, state.stage + 1));
  },
  wake(program, state) {
    if (state.isPaused) return false;
    if (state.phase === "delayed") return runAnew(program, state);
    return isAt("sleep", program, state) && runFrom(program, state, state.stage + 1);
  },
  pause: (_, state) => isUnderWay(state) && !state.isPaused && { ...state, isPaused: true },
  resume: (_, state) => state.isPaused && { ...state, isPaused: false, isBehind: false },
  cancel(program, state, { id }) {
    // A refused cancel still drops the next run.
    if (isMarked(program, state)) return state.hasNextRun ? undefined : false;
    // The answer says whether the workflow ends undone, for whatever reason.
    if (!isUnderWay(state)) return state.phase === "undone" && state;
    if (state.phase === "undoing") return undefined;
    return unlessPaused(state, undoFrom(program, { ...state, hasNextRun: false, reason: id }, state.begun - 1));
  },
  terminate: (_, state, { id }) =>
    isUnderWay(state) && { ...state, phase: "undone", isPaused: false, hasNextRun: false, reason: id },
  rerun(program, state) {
    if (state.phase !== "undone") return false;
    return isMarked(program, state) ? "rejected" : runAnew(program, state);
  },
  fork(program, state, move) {
    const { stage } = move;
    const key = forkKeyOf(move);
    if (!hasEnded(state)) return "rejected";
    if (stage === null) return runAnew(program, { ...state, key });
    if (stage >= state.begun) return "rejected";
    const undos = program.stages.slice(state.undoneFrom, stage).filter(({ is }) => is === "pay");
    // An undo that was rejected until a termination has reversed nothing, so a fork may or may not copy its step.
    if (undos.length === 1 && undos[0]!.undoObstacle === "rejected" && state.reason !== undefined) return undefined;
    if (undos.length > 0) return "rejected";
    return runFrom(program, { ...state, ...NEW_RUN, key, skips: state.skips.slice(0, stage) }, stage);
  },
  delete(_, state) {
    if (isUnderWay(state)) return "rejected";
    return hasEnded(state) && { ...state, ...NEW_RUN, phase: "none" };
  },
};

/** Returns undefined for a move whose outcome the manual leaves open. A careful operator does not make it. */
export function predict(program: Program, state: State, move: Move): Prediction | undefined {
  if (state.isBehind && move.verb !== "resume") return undefined;
  const next = RULES[move.verb](program, state, move);
  if (next === undefined) return undefined;
  return typeof next === "object" ? { answer: true, state: next } : { answer: next, state };
}

export function forkKeyOf({ id }: Move): string {
  return id.replace("m", "f");
}

function isAt(is: Program["stages"][number]["is"], { stages }: Program, { phase, stage }: State): boolean {
  return (phase === "running" || phase === "undoing") && stages[stage]!.is === is;
}

/** A paused workflow gets to `next` after its resumption. Whether it can end before that is left open. */
function unlessPaused(state: State, next: State): State | undefined {
  if (!state.isPaused) return next;
  return hasEnded(next) ? undefined : { ...next, isBehind: true };
}
