/**
 * Random orders that get stuck, and what their operators do about it, as plain data.
 * @module
 */

import type { QueueOptions } from "@cinema/cinema/durable";
import type { Dice } from "../runner/dice.ts";
import type { Fault } from "../world/faults.ts";
import { drawFaults, drawMoment, drawSetup, type Moment, type ReplicasSetup } from "../world/weather.ts";
import { drawIncident, type Incident } from "./bulk.ts";
import { hasEnded, type State, UNSTARTED } from "./model.ts";
import { predict } from "./predictions.ts";

export interface Setup extends ReplicasSetup {
  /** Each order is a group of its own, so a slot that leaks blocks that order's next run. */
  readonly queue: Omit<QueueOptions<Program>, "group" | "priority">;
  readonly busy: "allow" | "wait";
  /** Whether each waiting workflow is unloaded, as in a long backlog. */
  readonly parksAll: boolean;
}

/**
 * A part of a workflow. Only a `"pay"` without an obstacle ends by itself. A payment that `"fails"` has a backoff long
 * enough to be stored, and one that `"flaps"` has a short one. An undo that is `"rejected"` holds the workflow.
 */
export type Stage =
  | { readonly is: "sleep" | "call"; readonly obstacle?: undefined; readonly undoObstacle?: undefined }
  | {
    readonly is: "pay";
    readonly obstacle: "fails" | "flaps" | "hangs" | undefined;
    readonly undoObstacle: "fails" | "rejected" | undefined;
  };

/** The input of a workflow. */
export interface Program {
  /** The first key of the order. Its forks have others. */
  readonly order: string;
  /** The kind `"repeatable"` has the option `rerun: "wait"`. */
  readonly kind: "single" | "repeatable";
  readonly isDelayed: boolean;
  readonly stages: readonly Stage[];
  /** Whether it throws a `Rejection` after its last stage. */
  readonly isRejected: boolean;
  /** The stage whose payment is irreversible, if any. */
  readonly irreversibleStage?: number;
}

export const VERBS = [
  "start",
  "retry",
  "skip",
  "wake",
  "pause",
  "resume",
  "cancel",
  "terminate",
  "rerun",
  "fork",
  "delete",
] as const;

export type Verb = typeof VERBS[number];

/** One call of an operator. */
export interface Move {
  /** Unique in its plan. It is also the result of a skip, and the reason of a cancellation or a termination. */
  readonly id: string;
  readonly verb: Verb;
  readonly afterMs: number;
  readonly from: number;
  /** Whether a skip passes `isUndo`, and a wake the name of its wait. */
  readonly isExact: boolean;
  /** The stage from which a fork runs, if any, and the one that a hasty operator skips. */
  readonly stage: number | null;
  /** A reader of the output that opens `leadMs` before the call. One that `resumes` moves on after its first item. */
  readonly reader: { readonly from: number; readonly leadMs: number; readonly resumes: boolean } | null;
}

/** A careful operator lets the workflow come to rest after each move. A hasty one does not even wait for the answer. */
export interface Order extends Moment {
  readonly kind: "order";
  readonly program: Program;
  readonly isCareful: boolean;
  readonly moves: readonly Move[];
}

export const MISHAPS = ["lost request", "late request", "lost answer", "lost outcome", "kill in flight"] as const;

/** A fault that meets one move while it is in flight. `share` says how far its request or commit has got by then. */
export interface Mishap {
  readonly kind: typeof MISHAPS[number];
  readonly move: string;
  readonly share: number;
}

/** A request for runs of the schedule. A backfill covers three days, which end `daysAgo`. */
export interface Request extends Moment {
  readonly kind: "trigger" | "backfill";
  readonly daysAgo: number;
  readonly idempotencyKey: string | null;
}

export type Step = Fault | Mishap | Order | Request | Incident;

const ORDERS = 10;
/** So many orders get a second start while a reader waits for their first output, which random moves seldom do. */
const SCENES = 1;
const MOVES = 9;
const INCIDENTS = 2;
const KILLS_MAX = 3;
const QUEUES: readonly Setup["queue"][] = [
  { groupLimit: 1 },
  { groupLimit: 1, limit: 2 * ORDERS },
  { groupLimit: 1, concurrency: 2 * ORDERS, groupConcurrency: 1 },
];

export function draw(dice: Dice, seed: number): { setup: Setup; steps: Step[] } {
  const setup: Setup = {
    ...drawSetup(dice, seed),
    isPatient: false,
    queue: dice.pick(QUEUES),
    busy: dice.pick(["allow", "wait"]),
    parksAll: dice.chance(0.3),
  };
  const faults = drawFaults(dice, setup);
  const orders = dice.times(ORDERS, (index): Order => {
    const isScene = index < SCENES;
    const program = (isScene ? drawLateWriter : drawProgram)(dice, `o${index}`);
    const isCareful = isScene || dice.chance(0.7);
    const moves = drawMoves(dice, program, { isCareful, opening: isScene ? ["start", "start", "wake"] : [] });
    return { kind: "order", ...drawMoment(dice, faults), program, isCareful, moves };
  });
  const requests = dice.times(5, (): Request => ({
    kind: dice.pick(["trigger", "backfill"]),
    ...drawMoment(dice, faults),
    daysAgo: 1 + dice.below(4),
    idempotencyKey: dice.pick(["k", "k", null]),
  }));
  // The laws about readers and about failures are strictest in a history without any fault.
  const isFaultless = setup.weather === "calm" && dice.chance(0.5);
  const mishaps = drawMishaps(dice, setup, orders);
  const incidents = dice.times(INCIDENTS, (index) => drawIncident(dice, faults, `i${index}`));
  return { setup, steps: [...isFaultless ? [] : faults, ...orders, ...requests, ...mishaps, ...incidents] };
}

/** An order without each of its moves, and without each of its readers. */
export function simplify(step: Step): Step[] {
  if (step.kind !== "order") return [];
  const { moves } = step;
  const withoutReader = (move: Move, index: number) =>
    move.reader ? [moves.with(index, { ...move, reader: null })] : [];
  const simpler = [...moves.map((_, index) => moves.toSpliced(index, 1)).reverse(), ...moves.flatMap(withoutReader)];
  return simpler.map((moves) => ({ ...step, moves }));
}

export function isMishap(step: Step): step is Mishap {
  return "move" in step;
}

function drawProgram(dice: Dice, order: string): Program {
  const stages = dice.times(1 + dice.below(3), (): Stage => {
    const is = dice.pick(["pay", "pay", "pay", "pay", "sleep", "sleep", "call"]);
    if (is !== "pay") return { is };
    const obstacle = dice.pick([undefined, "fails", "fails", "flaps", "hangs"]);
    return { is, obstacle, undoObstacle: dice.mostly(undefined, 0.4, ["fails", "rejected"]) };
  });
  const kind = dice.pick(["single", "repeatable"]);
  const program = { order, kind, isDelayed: dice.chance(0.15), stages, isRejected: dice.chance(0.4) };
  if (dice.chance(0.7)) return program;
  const first: Stage = { is: "pay", obstacle: undefined, undoObstacle: undefined };
  const second: Stage = { ...first, obstacle: dice.pick([undefined, "fails", "flaps", "hangs"]) };
  return { ...program, stages: [first, second, ...stages.slice(1)], irreversibleStage: 1 };
}

/** A program that writes its first output after a sleep. */
function drawLateWriter(dice: Dice, order: string): Program {
  const pay: Stage = { is: "pay", obstacle: dice.pick([undefined, "fails"]), undoObstacle: undefined };
  return { order, kind: "repeatable", isDelayed: false, stages: [{ is: "sleep" }, pay], isRejected: dice.chance(0.3) };
}

/** After the `opening`, most moves suit the state in which the earlier ones leave the workflow. */
function drawMoves(dice: Dice, program: Program, style: { isCareful: boolean; opening: readonly Verb[] }): Move[] {
  const { isCareful, opening } = style;
  let state: State = { ...UNSTARTED, key: program.order };
  return dice.times(MOVES, (index) => {
    const verb = opening[index] ?? dice.pick(index > 0 && dice.chance(0.15) ? VERBS : suitableVerbs(program, state));
    const leadMs = index < opening.length ? 600 : dice.pick([0, 3, 10, 30, 600]);
    const reader = { from: dice.below(60), leadMs, resumes: dice.chance(0.3) };
    const move: Move = {
      id: `${program.order}m${index}`,
      // Forks that race with other repairs would leave open whose payments are whose.
      verb: verb === "fork" && !isCareful ? "rerun" : verb,
      afterMs: dice.pick(isCareful ? [0, 0, 100, 700] : [0, 0, 2, 10, 40, 200, 600]),
      from: dice.below(60),
      isExact: dice.chance(0.3),
      stage: dice.chance(0.2) ? null : dice.below(program.stages.length),
      reader: index < opening.length || dice.chance(["start", "rerun", "delete"].includes(verb) ? 0.7 : 0.2)
        ? reader
        : null,
    };
    state = predict(program, state, move)?.state ?? state;
    return move;
  });
}

function suitableVerbs({ kind, stages }: Program, state: State): readonly Verb[] {
  if (state.phase === "none") return ["start"];
  if (state.isPaused) return ["resume", "resume", "skip", "terminate"];
  const start = kind === "repeatable" && !state.hasNextRun ? ["start", "start", "start"] as const : [];
  if (hasEnded(state)) return [state.phase === "undone" ? "rerun" : "fork", "rerun", "fork", "delete", ...start];
  const stage = stages[state.stage]?.is;
  const cure = state.phase === "delayed" || stage === "sleep" ? "wake" : "skip";
  if (state.hasNextRun) return [cure, cure, cure, cure, "pause", "terminate"];
  return [cure, cure, cure, stage === "pay" ? "retry" : cure, "pause", "cancel", "terminate", ...start];
}

function drawMishaps(dice: Dice, { weather }: Setup, orders: readonly Order[]): Mishap[] {
  if (weather === "calm") return [];
  const moves = orders.flatMap(({ moves }) => moves).filter(({ verb }) => verb !== "start");
  const mishapOf = (kind: Mishap["kind"], { id }: Move): Mishap => ({ kind, move: id, share: dice.next() });
  const kills = weather === "resets" ? [] : dice.times(KILLS_MAX, () => mishapOf("kill in flight", dice.pick(moves)));
  const kinds = ["lost request", "late request", "lost answer", "lost answer", "lost answer", "lost outcome"] as const;
  return [...kills, ...moves.filter(() => dice.chance(0.3)).map((move) => mishapOf(dice.pick(kinds), move))];
}
