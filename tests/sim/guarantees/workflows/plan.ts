/**
 * Random programs for workflows, and what their clients do, as plain data.
 * @module
 */

import type { QueueOptions } from "@cinema/cinema/durable";
import { LEASE_MS } from "../../../../src/keyed/limits.ts";
import type { Dice } from "../runner/dice.ts";
import { drawFault, type Fault } from "../world/faults.ts";
import { CHAOS_TO_MS, drawFaults, drawMoment, drawSetup, type Moment, type ReplicasSetup } from "../world/weather.ts";

export interface Setup extends ReplicasSetup {
  readonly queue: Omit<QueueOptions<Job>, "group" | "priority">;
  /** With few permits, shards are lent. */
  readonly maxSteps: number;
  /** The timeout of each workflow, or null. */
  readonly timeout: number | null;
  /** What the schedule does while its previous run has not ended. */
  readonly busy: "allow" | "wait";
  readonly rerun: "skip" | "wait" | "replace" | "send";
  /** Whether each waiting workflow is unloaded, as in a long backlog. */
  readonly parksAll: boolean;
}

/** A step of a workflow. */
export interface Task {
  readonly is: "step";
  readonly name: string;
  readonly ms: number;
  /** So many attempts fail, after some or all of their effects. */
  readonly failures: number;
  readonly backoffMs: number;
  /** How much longer than its timeout the first attempt takes, or null if the step has no timeout. */
  readonly overrunMs: number | null;
  /** The number of its messages through `at`. */
  readonly sends: number;
  /** Whether it saves its progress between those messages. */
  readonly saves: boolean;
  readonly hasUndo: boolean;
  /** Such a step throws a `Rejection`, or uses up its tries if it has failures. */
  readonly isRejected: boolean;
  readonly abortOnCancel: boolean;
  readonly isIrreversible: boolean;
}

/** A `bell` waits for a message without a timeout. A `bug` holds the workflow until it is retried. */
const SIMPLE_ACTIONS = ["sleep", "receive", "raced receive", "Promise.race", "bell", "tell", "bug"] as const;
const NESTING_ACTIONS = ["map", "race", "shield", "call", "start"] as const;

export type Action =
  | Task
  | { readonly is: typeof SIMPLE_ACTIONS[number]; readonly name: string; readonly ms: number }
  | { readonly is: "map" | "race" | "shield"; readonly name: string; readonly parts: readonly Task[] }
  | { readonly is: "call" | "start"; readonly name: string; readonly job: Job; readonly timeout: number };

/** The input of a workflow, which is the program that it runs. */
export interface Job {
  readonly kind: "free" | "queued";
  /** Tells apart the starts of one key. */
  readonly start: number;
  readonly group: string;
  readonly actions: readonly Action[];
  /** How often the program is still to run `again`. */
  readonly repeats: number;
}

/** A report names only the type of a message, so each message to a workflow has its own. */
export const NOTE_TYPES = ["m0", "m1", "m2", "m3"] as const;
export type NoteType = typeof NOTE_TYPES[number];

export interface NoteCall {
  readonly is: "send" | "ask";
  readonly type: NoteType;
  readonly isKeyed: boolean;
  readonly early: boolean;
}

/** A `restart` starts a kind with `rerun`, and a `break` is a pause of the queue that ends by itself. */
export type Operation = "pause" | "resume" | "retry" | "terminate" | "restart" | "pauseQueue" | "break" | "resumeQueue";

/** One call about a workflow, from any replica. A start without a timeout has null. */
export type Call =
  & { readonly afterMs: number; readonly from: number }
  & (NoteCall | { readonly is: "start"; readonly timeout: number | null } | { readonly is: "cancel" | Operation });

/** A key with its program, and all calls about it. */
export interface Order extends Moment {
  readonly kind: "order";
  readonly key: string;
  readonly job: Job;
  readonly calls: readonly Call[];
}

export type Step = Fault | Order;

const ORDERS = 12;
const HOUR_MS = 3_600_000;
const QUEUES: readonly Setup["queue"][] = [
  { limit: 1 },
  { limit: 2 },
  { limit: 3, groupLimit: 1 },
  { concurrency: 1 },
  { concurrency: 2 },
  { concurrency: 2, limit: 3 },
  { concurrency: 2, rate: { count: 2, per: 600, countRetries: true } },
  { rate: { count: 2, per: 600, countRetries: true } },
  { limit: 3, groupRate: { count: 1, per: 500 } },
  { groupLimit: 2, busy: "skip" },
  { groupLimit: 2, busy: "replace" },
];

export function draw(dice: Dice, seed: number): { setup: Setup; steps: Step[] } {
  const setup: Setup = {
    ...drawSetup(dice, seed),
    queue: dice.pick(QUEUES),
    maxSteps: dice.pick([1, 2, 100]),
    timeout: dice.pick([null, null, 6_000]),
    busy: dice.pick(["allow", "wait"]),
    rerun: dice.pick(["skip", "wait", "replace", "send"]),
    parksAll: dice.chance(0.3),
  };
  const faults = drawFaults(dice, setup);
  // A wait passes on to its workflow's next owner, unless there is none. So all replicas must often close together.
  if (setup.weather === "storm" && dice.chance(0.3)) {
    faults.push(drawFault(dice, "leave all", drawMoment(dice, faults).at + 1_000, setup));
  }
  const orders = dice.times(ORDERS, (index): Order => {
    const job = drawJob(dice, dice.pick(["g", "h"]), 0);
    return { kind: "order", ...drawMoment(dice, faults), key: `w${index}`, job, calls: drawCalls(dice, setup) };
  });
  const interrupted = faults.flatMap((fault, index) => drawInterrupted(dice, fault, `f${index}`));
  const backlog = drawBacklog(dice);
  const marked = orders.map((order) => dice.chance(0.4) ? { ...order, job: withIrreversible(dice, order.job) } : order);
  const doomed = seed % 4 === 1 ? drawDoomed(dice, faults) : [];
  return { setup, steps: [...faults, ...marked, ...interrupted, ...backlog, ...doomed].sort((a, b) => a.at - b.at) };
}

/** Orders whose irreversible step uses up its tries, which is rare otherwise. Only the first has nothing to undo. */
function drawDoomed(dice: Dice, faults: readonly Fault[]): Order[] {
  const charge = { ...drawTask(dice, "pay", false), hasUndo: true };
  const shipment = { ...irreversible(drawTask(dice, "send", false)), isRejected: true, failures: dice.pick([1, 2]) };
  const together: Action = { is: dice.pick(["map", "race"]), name: "both", parts: [shipment, charge] };
  return [[shipment], [charge, shipment], [together]].map((actions, index) => {
    const stop: Call = { is: dice.pick(["cancel", "retry", "pause"]), afterMs: dice.pick([1_500, 6_000]), from: 0 };
    return orderOf(`d${index}`, drawMoment(dice, faults).at, dice.pick(["free", "queued"]), actions, stop);
  });
}

function irreversible(task: Task): Task {
  return { ...task, isIrreversible: true, hasUndo: false, abortOnCancel: false };
}

/** Makes some steps of a program and of its children irreversible, or lets it begin with a charge and a shipment. */
function withIrreversible(dice: Dice, job: Job): Job {
  if (dice.chance(0.4)) {
    const charge = { ...drawTask(dice, "pay", false), hasUndo: true };
    const shipment = irreversible(drawTask(dice, "send", true));
    return { ...job, actions: [charge, shipment, ...job.actions] };
  }
  const maybe = (task: Task): Task => dice.chance(0.4) ? irreversible(task) : task;
  const actions = job.actions.map((action): Action => {
    if (action.is === "step") return maybe(action);
    if ("job" in action) return { ...action, job: withIrreversible(dice, action.job) };
    return "parts" in action ? { ...action, parts: action.parts.map(maybe) } : action;
  });
  return { ...job, actions };
}

/** A step that is to fail for good uses up its tries if it has failures. A further attempt throws a `Rejection`. */
export function triesOf({ isRejected, failures }: Task): number {
  return isRejected && failures > 0 ? failures : Infinity;
}

export function isShielded({ actions }: Job, { name }: Task): boolean {
  return actions.some((action) => action.is === "shield" && action.parts[0]!.name === name);
}

/** An order without each of its actions, and without each of its calls. */
export function simplify(step: Step): Step[] {
  if (step.kind !== "order") return [];
  const { job, calls } = step;
  return [
    ...job.actions.map((_, index) => ({ ...step, job: { ...job, actions: job.actions.toSpliced(index, 1) } })),
    ...calls.map((_, index) => ({ ...step, calls: calls.toSpliced(index, 1) })),
  ];
}

/** The steps of an action. */
export function tasksOf(action: Action): readonly Task[] {
  if (action.is === "step") return [action];
  return "parts" in action ? action.parts : [];
}

/** Whether a program, or one that it calls, runs in the queue. */
export function needsQueue({ kind, actions }: Job): boolean {
  return kind === "queued" || actions.some((action) => action.is === "call" && needsQueue(action.job));
}

/** Whether a program, or one that it calls, has a step that rejects or a call that can time out. */
export function rejects({ actions }: Job): boolean {
  return actions.some((action) =>
    action.is === "call" ? action.timeout < HOUR_MS || rejects(action.job) : tasksOf(action).some((t) => t.isRejected)
  );
}

function orderOf(key: string, at: number, kind: Job["kind"], actions: Action[], ...calls: Call[]): Order {
  const start: Call = { is: "start", timeout: null, afterMs: 0, from: 0 };
  const job: Job = { kind, start: 0, group: "g", actions, repeats: 0 };
  return { kind: "order", at, waitsForMove: false, from: 0, key, job, calls: [start, ...calls] };
}

/** Waits that are interrupted, and short jobs in a paused queue. They come last, so that nothing later wakes them. */
function drawBacklog(dice: Dice): Order[] {
  const pause: Call = { is: dice.pick(["pauseQueue", "break"]), afterMs: 0, from: 0 };
  const task = { ...drawTask(dice, "a0", false), ms: 5, failures: 0, sends: 0, overrunMs: null };
  const jobs = dice.times(7, (index) => orderOf(`q${index}`, CHAOS_TO_MS, "queued", [task]));
  const waits = (["sleep", "bell"] as const).map((is, index) => {
    const stop: Call = { is: dice.pick(["pause", "pause", "terminate"]), afterMs: 700, from: 0 };
    return orderOf(`s${index}`, CHAOS_TO_MS - 1_500, "queued", [{ is, name: "a0", ms: 900 }], stop);
  });
  return [...waits, orderOf("q", CHAOS_TO_MS - 300, "free", [], pause), ...jobs];
}

/** Workflows that a fault meets at a delicate moment: amid the messages of a step, or before the reply to an ask. */
function drawInterrupted(dice: Dice, fault: Fault, name: string): Order[] {
  const before = (index: number, actions: Action[], ...calls: Call[]) =>
    orderOf(`${name}w${index}`, fault.at - 200 - dice.below(400), "free", actions, ...calls);
  if ((fault.kind === "pause" || fault.kind === "isolation") && fault.ms > LEASE_MS) {
    return dice.times(3, (index) => before(index, [{ ...drawTask(dice, "a0", false), ms: 1_200, sends: 3 }]));
  }
  if (fault.kind !== "leave" && fault.kind !== "leave all" && fault.kind !== "failing reads") return [];
  const ms = fault.kind === "failing reads" ? 600 : 1_500;
  const actions: Action[] = [{ is: "sleep", name: "a0", ms }, { is: "receive", name: "a1", ms: 1_500 }];
  const ask = { is: "ask", type: "m0", isKeyed: false, early: true, afterMs: 0 } as const;
  return dice.times(3, (index) => before(index, actions, { ...ask, from: dice.below(60) }));
}

function drawCalls(dice: Dice, { weather }: Setup): Call[] {
  const soon = () => Math.round(dice.pick([5, 20, 60, 200, 600, 1_500, 3_000]) * (0.5 + dice.next()));
  const after = (afterMs: number) => ({ afterMs, from: dice.below(60) });
  const timeouts = weather === "calm" ? [5_000, null] : [10, 50, 5_000, 5_000, null];
  // Several callers start one key, each with its own input.
  const calls = dice.times(dice.pick([1, 1, 3]), (index): Call => {
    return { is: "start", timeout: dice.pick(timeouts), ...after(index === 0 ? 0 : soon()) };
  });
  for (const type of NOTE_TYPES.slice(0, dice.pick([0, 2, 2, 4]))) {
    const note: NoteCall = { is: dice.pick(["send", "ask"]), type, isKeyed: dice.chance(0.5), early: dice.chance(0.6) };
    const afterMs = Math.round(soon() / 3);
    calls.push({ ...note, ...after(afterMs) });
    if (note.isKeyed) calls.push({ ...note, ...after(afterMs + soon()) });
  }
  const stopMs = dice.pick([soon(), calls.at(-1)!.afterMs]);
  if (dice.chance(0.4)) calls.push({ is: dice.pick(["cancel", "cancel", "terminate", "retry"]), ...after(stopMs) });
  for (const [pause, resume] of [["pause", "resume"], ["pauseQueue", "resumeQueue"]] as const) {
    const afterMs = soon();
    if (dice.chance(0.2)) calls.push({ is: pause, ...after(afterMs) }, { is: resume, ...after(afterMs + soon()) });
  }
  if (dice.chance(0.25)) calls.push(...dice.times(4, (): Call => ({ is: "restart", ...after(soon()) })));
  return calls;
}

/** A tree of workflows has one group. Otherwise two trees could each hold the slot that the other needs. */
function drawJob(dice: Dice, group: string, depth: number): Job {
  const count = 1 + dice.below(depth === 0 ? 4 : 2);
  const actions = dice.times(count, (index) => drawAction(dice, `a${index}`, group, depth));
  const kind = dice.chance(0.6) ? "queued" : "free";
  // The time between its first and its last step shows that a job has a slot.
  if (kind === "queued" && dice.chance(0.7)) actions.unshift(drawTask(dice, "first", false));
  if (kind === "queued" && dice.chance(0.7)) actions.push(drawTask(dice, "last", false));
  if (depth === 0 && dice.chance(0.2)) actions.push(...drawFailingEnd(dice));
  return { kind, start: 0, group, actions, repeats: dice.chance(0.1) ? 1 : 0 };
}

/** Two steps with undos, and a rejection, which undoes them and all before them. */
function drawFailingEnd(dice: Dice): Task[] {
  const undoable = ["book", "charge"].map((name) => ({ ...drawTask(dice, name, false), hasUndo: true }));
  return [...undoable, { ...drawTask(dice, "ship", false), isRejected: true, sends: 0 }];
}

function drawAction(dice: Dice, name: string, group: string, depth: number): Action {
  const is = dice.mostly("step", 0.75, [...SIMPLE_ACTIONS, "receive", ...NESTING_ACTIONS, "call"]);
  switch (is) {
    case "step":
      return drawTask(dice, name, true);
    case "call":
    case "start":
      if (depth === 2) return drawTask(dice, name, true);
      return { is, name, job: drawJob(dice, group, depth + 1), timeout: dice.mostly(HOUR_MS, 0.2, [800]) };
    case "shield":
      return { is, name, parts: [drawTask(dice, `${name}p`, false)] };
    case "map":
    case "race":
      return { is, name, parts: dice.times(3, (index) => drawTask(dice, `${name}p${index}`, is === "map")) };
    default:
      return { is, name, ms: dice.pick([0, 100, 1_500]) };
  }
}

function drawTask(dice: Dice, name: string, mayReject: boolean): Task {
  const isRejected = mayReject && dice.chance(0.05);
  return {
    is: "step",
    name,
    ms: dice.pick([0, 5, 5, 50, 300, 1_200]),
    failures: dice.pick([0, 0, 0, 0, 1, 2]),
    backoffMs: dice.mostly(dice.pick([0, 200, 200, 1_200]), 0.012, [61_000]),
    overrunMs: dice.mostly(null, 0.08, [100, 300, HOUR_MS]),
    sends: isRejected ? 0 : dice.pick([0, 0, 1, 3, 3]),
    saves: dice.chance(0.5),
    hasUndo: dice.chance(0.6),
    isRejected,
    abortOnCancel: dice.chance(0.15),
    isIrreversible: false,
  };
}
