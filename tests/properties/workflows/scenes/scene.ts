/**
 * Scenes: several workflows of two kinds, with queues, timeouts and children, and what an operator does to them.
 * @module
 */

import * as fc from "fast-check";
import { often, oneOf, record } from "../arbitraries.ts";

export const KINDS = ["order", "part"] as const;
export type KindName = typeof KINDS[number];

/** A call of a service. It has its effect unless it is refused. */
export interface Step {
  readonly is: "step";
  readonly minutes: number;
  /** `flaky` fails twice, `failing` always, and `lost` until it is given up. */
  readonly outcome: "ok" | "flaky" | "failing" | "lost" | "refused";
  readonly undo: "none" | "ok" | "flaky" | "refused";
  readonly abortOnCancel: boolean;
}

/** What the code of a workflow does. */
export type Action =
  | Step
  | { readonly is: "sleep" | "receive"; readonly minutes: number | null }
  | { readonly is: "refuse" | "bug" }
  | { readonly is: "all" | "race"; readonly parts: readonly Action[] }
  | { readonly is: "catch"; readonly body: Action }
  | { readonly is: "finally"; readonly body: Action; readonly cleanUp: Step }
  | { readonly is: "call"; readonly job: Job; readonly timeoutMinutes: number | null; readonly hasUndo: boolean }
  | { readonly is: "start"; readonly job: Job }
  // Only in `WIDE_SCENES`. `root` is the number of a workflow that the operator starts.
  | { readonly is: "tell" | "cancel" | "join" | "label" | "book" | "save" | "output"; readonly root: number };

/** The input of a workflow. */
export interface Job {
  readonly kind: KindName;
  readonly group: "x" | "y";
  readonly priority: number;
  readonly actions: readonly Action[];
  /** How many times it is still to begin anew with `again`. */
  readonly repeats: number;
}

/** The options of a kind. */
export interface KindRules {
  readonly timeoutMinutes: number | null;
  readonly queue: QueueRules | null;
  readonly idleTimeout: number;
  readonly keepMinutes: number | null;
  readonly rerun: "skip" | "wait" | "replace" | null;
  readonly delayMinutes: number | null;
}

export interface QueueRules {
  readonly limit?: number;
  readonly groupLimit?: number;
  readonly busy?: "skip" | "replace";
  readonly rate?: { readonly count: number; readonly per: number };
}

/** What an operator asks of a workflow that exists. */
export interface Order {
  readonly is: "send" | "cancel" | "pause" | "resume" | "terminate" | "retry" | "skip" | "fork" | "ask" | "delete";
  /** Picks the workflow, from those that the order suits unless `isBlind`. */
  readonly target: number;
  readonly isBlind: boolean;
  /** Picks the step to skip, or to fork from. */
  readonly entry: number;
}

/** What happens from outside. */
export type Request =
  | Order
  | { readonly is: "start"; readonly job: Job }
  | { readonly is: "downtime"; readonly minutes: number }
  // Only in `WIDE_SCENES`.
  | { readonly is: "start again" | "start by actor"; readonly job: Job; readonly root: number }
  | { readonly is: "early send" | "early cancel" | "book" | "remind" | "close ledger"; readonly root: number }
  | {
    readonly is: "schedule";
    readonly job: Job;
    readonly busy: "skip" | "wait" | "replace" | "allow";
    readonly missed: "last" | "all" | "none";
  }
  | { readonly is: "control schedule"; readonly how: "pause" | "resume" | "trigger" | "delete" };

export interface Scene {
  readonly kinds: Readonly<Record<KindName, KindRules>>;
  /** Each request comes some minutes after the one before. */
  readonly incidents: readonly { readonly after: number; readonly request: Request }[];
  /** The kill points, before and after commits, at which the process dies and starts again at once. */
  readonly kills: readonly number[];
  /** See `MemoryStoreOptions.forgets`. */
  readonly forgets: boolean;
  /** Whether the store answers only once nothing else can go on, so that turns pile up in its commits. */
  readonly isStoreSlow: boolean;
}

const minutes = oneOf(1, 2, 3, 5, 8, 0);
const root = fc.nat(3);
const downtime = record<Request>({ is: oneOf("downtime"), minutes: oneOf(0, 4, 30) });

const step: fc.Arbitrary<Step> = record({
  is: oneOf("step"),
  minutes,
  outcome: oneOf("ok", "ok", "ok", "ok", "ok", "ok", "ok", "flaky", "flaky", "failing", "lost", "refused"),
  undo: oneOf("none", "none", "none", "ok", "ok", "ok", "ok", "ok", "flaky", "refused"),
  abortOnCancel: oneOf(false, false, false, true),
});

const LEAVES: readonly fc.WeightedArbitrary<Action>[] = [
  often(14, step),
  often(3, record({ is: oneOf("sleep"), minutes })),
  often(3, record({ is: oneOf("receive"), minutes: oneOf(3, 13, null, null) })),
  often(1, record({ is: oneOf("refuse", "bug") })),
];

/** A job whose children are nested at most `depth` deep. */
function jobOf(depth: number, leaves: readonly fc.WeightedArbitrary<Action>[]): fc.Arbitrary<Job> {
  const job = depth === 0 ? undefined : jobOf(depth - 1, leaves);
  const children: fc.WeightedArbitrary<Action>[] = job === undefined ? [] : [
    often(6, record({ is: oneOf("call"), job, timeoutMinutes: oneOf(null, null, null, 4), hasUndo: fc.boolean() })),
    often(1, record({ is: oneOf("start"), job })),
  ];
  const simple = fc.oneof(...leaves, ...children);
  const action = fc.oneof(
    { withCrossShrink: true },
    often<Action>(6, simple),
    often<Action>(2, record({ is: oneOf("all", "race"), parts: fc.array(simple, { minLength: 2, maxLength: 3 }) })),
    often<Action>(1, record({ is: oneOf("catch"), body: simple })),
    often<Action>(1, record({ is: oneOf("finally"), body: simple, cleanUp: step })),
  );
  return record<Job>({
    kind: depth === 2 ? oneOf("order", "order", "order", "part") : oneOf("part", "part", "order"),
    group: oneOf("x", "x", "y"),
    priority: oneOf(0, 0, 0, 1),
    actions: fc.array(action, { minLength: 1, maxLength: depth + 2 }),
    repeats: oneOf(0, 0, 0, 0, 0, 0, 0, 1),
  });
}

const queue = oneOf<QueueRules | null>(
  ...[null, null, null, null],
  { limit: 1 },
  { limit: 1 },
  { limit: 2 },
  { limit: 2, groupLimit: 1 },
  { groupLimit: 1, busy: "skip" },
  { groupLimit: 1, busy: "replace" },
  { limit: 2, rate: { count: 1, per: 200_000 } },
);

function orderOf(...names: Order["is"][]): fc.Arbitrary<Order> {
  // `noBias`, because fast-check would prefer the ends of the range, which are the same few workflows and steps.
  const pick = fc.noBias(fc.nat(59));
  return record({ is: oneOf(...names), target: pick, isBlind: oneOf(false, false, false, false, true), entry: pick });
}

function scenesOf(
  job: fc.Arbitrary<Job>,
  options: { readonly [K in "keepMinutes" | "rerun" | "delayMinutes"]: fc.Arbitrary<KindRules[K]> },
  more: readonly fc.WeightedArbitrary<Request>[],
): fc.Arbitrary<Scene> {
  const start = record<Request>({ is: oneOf("start"), job });
  const request = fc.oneof(
    often(2, start),
    often(7, orderOf("pause", "pause", "pause", "resume", "resume", "fork", "fork", "fork")),
    often(7, orderOf("send", "cancel", "cancel", "terminate", "terminate", "retry", "skip")),
    often(1, downtime),
    ...more,
  );
  const rules = record<KindRules>({
    timeoutMinutes: oneOf(null, null, null, 4, 9, 20),
    queue,
    idleTimeout: oneOf(120_000, 120_000, 10),
    ...options,
  });
  const starts = fc.array(record({ after: oneOf(0), request: start }), { minLength: 1, maxLength: 3 });
  const later = fc.array(record({ after: oneOf(0, 0, 1, 1, 2, 3, 8), request }), { maxLength: 14, size: "max" });
  return record<Scene>({
    kinds: record({ order: rules, part: rules }),
    incidents: fc.tuple(starts, later).map((lists) => lists.flat()),
    kills: fc.array(fc.noBias(fc.integer({ min: 1, max: 120 })), { maxLength: 2 }),
    forgets: oneOf(false, false, false, true),
    isStoreSlow: fc.boolean(),
  });
}

/** The scenes that the laws are about. In them a key names one workflow, which has at most one parent. */
export const SCENES: fc.Arbitrary<Scene> = scenesOf(jobOf(2, LEAVES), {
  keepMinutes: oneOf(null),
  rerun: oneOf(null),
  delayMinutes: oneOf(null),
}, []);

const wideJob = jobOf(2, [
  ...LEAVES,
  often(7, record({ is: oneOf("tell", "cancel", "join", "label", "book", "save", "output"), root })),
]);

const WIDE_RULES = {
  keepMinutes: oneOf(null, null, null, 10),
  rerun: oneOf<KindRules["rerun"]>(null, null, "skip", "wait", "replace"),
  delayMinutes: oneOf(null, null, null, 2),
};

/** Scenes with everything else that writes to a store: deletions, reused keys, schedules and durable actors. */
export const WIDE_SCENES: fc.Arbitrary<Scene> = scenesOf(wideJob, WIDE_RULES, [
  often(8, downtime),
  often(2, orderOf("ask", "delete", "delete")),
  often(5, record({ is: oneOf("start again", "start by actor"), job: wideJob, root })),
  often(2, record({ is: oneOf("early send", "early cancel", "book", "remind", "close ledger"), root })),
  often(
    1,
    record({
      is: oneOf("schedule"),
      job: wideJob,
      busy: oneOf("skip", "wait", "replace", "allow"),
      missed: oneOf("last", "all", "none"),
    }),
  ),
  often(1, record({ is: oneOf("control schedule"), how: oneOf("pause", "resume", "trigger", "delete") })),
]);
