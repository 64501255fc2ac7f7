/**
 * The public options and status of a workflow queue, and the validation of those options.
 * @module
 */

import { checkNumber } from "../../base/options/check_number.ts";
import { shown } from "../../keyed/kind.ts";
import { DELAY_MAX_MS } from "../limits.ts";
import { refuseUnknown } from "../../base/options/check_options.ts";

/**
 * Options for a job queue, passed as {@linkcode WorkflowOptions.queue}: cluster-wide concurrency limits, rate limits
 * and priorities for one kind. Workflows wait in the store until the queue admits them. A waiting workflow runs no
 * code, keeps its messages for later, and ends immediately if it is cancelled.
 *
 * `group` and `priority` are called when a workflow is started. If one throws or returns an invalid value, the workflow
 * is held outside the queue until a deployment fixes the function.
 *
 * - Changed limits apply once a node hosts the kind, also to waiting workflows. Workflows keep the group and the
 *   priority that they started with. If nodes have different limits, the queue uses those of the node that most
 *   recently hosted the kind, or started or ended one of its workflows.
 * - A new queue does not count workflows that started before it, or that start on a node without it.
 * - If you remove a queue, new workflows run at once, and waiting ones follow under its last limits. `queue: {}` admits
 *   them all.
 * - If the node that runs the queue dies, another takes over. Meanwhile starts are stored, and running workflows
 *   continue. After downtime, the queue does not catch up on its rate.
 *
 * Each queue is a durable actor of the built-in kind `cinema.queue`, whose key is the name of the workflow's kind. It
 * appears in exports and events.
 *
 * When a deployment or an override changes these options:
 *
 * - If you add `group`, the workflows that are already waiting all count as one group.
 * - If you remove a paused queue, its waiting workflows stay until you call `resumeQueue`.
 * - If you lengthen the `per` of a `groupRate`, the workflows that began within the old period still count, but earlier
 *   ones do not.
 * - A `limit` or `groupLimit` of 1 guarantees the order of awaited starts only if you pass it to `host`.
 *
 * @typeParam I The input.
 */
export interface QueueOptions<I> {
  /**
   * How many workflows can work at once, not counting those that wait for a retry, a time, a message or a child. A
   * workflow that is only waiting for a retry, a `sleep`, a message, a child or an operator is _idle_, and does not
   * count. Its next step or undo queues again, and so obeys pauses, priorities and fairness between groups. Meanwhile
   * it can receive messages and be cancelled, and its `timeout` keeps running.
   *
   * - A retry goes to the back of the queue. After any other wait, a workflow returns to its original position, up to
   *   ten times, unless its group has more than its share.
   * - A queue admits no more workflows than the `maxSteps` of its workers add up to, whatever this option says.
   * - A workflow counts once, however many steps it runs at a time.
   * - A running step always counts. So wait for a workflow of the same kind with `call`, and not inside a step.
   * - `limit` and `groupLimit` still count from the admission to the end. Rate limits count a workflow that queues
   *   again only for a retry.
   * - If you add the option to a queue, the workflows that are working continue until they next wait.
   *
   * @default {for each worker, its `maxSteps` or 100; 1,000 with another limit or a rate}
   */
  readonly concurrency?: number | undefined;
  /**
   * How many workflows can have begun and not yet ended, including those that sleep or wait for a retry. Each occupies
   * a slot until it ends, even while it sleeps, is paused, held or being undone, and across `again`. To count only
   * active workflows, use {@linkcode QueueOptions.concurrency}. A crash neither leaks a slot nor frees it early.
   *
   * Parents cannot starve the children that they `call` in the same queue, because a workflow shares its slot with
   * one descendant at a time, even through workflows of other kinds. Further descendants wait for that slot or a free
   * one.
   *
   * - A descendant in the same group also shares the group's slot, and `busy` does not apply to it. One in another
   *   group waits for a slot in that group. The rate counts all of them.
   * - A parent that does other work beside its `call` still has only that one slot.
   * - A workflow from `start`, or one whose `result()` a step waits for, shares no slot.
   *
   * @default {Infinity}
   */
  readonly limit?: number | undefined;
  /**
   * A rate limit: at most `count` workflows and retries begin within any `per` milliseconds. They may all begin in one
   * burst. One that has not begun within about a second of its count, as on a frozen replica, is counted again.
   *
   * A retry of a step or an undo waits in the queue after its backoff, and so does a step that a crash has interrupted.
   * While the rate is used up, retries and new workflows take turns. `countRetries: false` exempts retries from this
   * rate and from `groupRate`. The first attempts of later steps are not counted, so give such a kind one step.
   *
   * @default {no limit}
   */
  readonly rate?:
    | { readonly count: number; readonly per: number; readonly countRetries?: boolean | undefined }
    | undefined;
  /**
   * A function that returns a workflow's group, such as its tenant, so that the groups get equal shares. Among equal
   * priorities, a free slot goes to the group with the fewest working workflows, and otherwise the groups take turns.
   * Within a group, the earliest start goes first.
   *
   * @default {one group for all}
   */
  readonly group?: ((input: I) => string | number) | undefined;
  /**
   * How many workflows of one group can work at once, counted as for `concurrency`. It requires `group`. Use it to
   * limit each tenant: jobs that wait for a retry do not keep the tenant's other jobs from running.
   *
   * @default {Infinity}
   */
  readonly groupConcurrency?: number | undefined;
  /**
   * How many workflows of one group can have begun and not yet ended. `1` is a mutex.
   *
   * With a `limit` or `groupLimit` of 1, workflows run in the order of awaited calls of `start`. The starts and calls
   * of one workflow or durable actor keep their order even if they are not awaited, unless a node fails meanwhile. On
   * a shared store they are delivered one at a time to ensure this.
   *
   * @default {Infinity}
   */
  readonly groupLimit?: number | undefined;
  /**
   * A rate limit per group: at most `count` of a group's workflows and retries begin within any `per` milliseconds. It
   * requires `group`, and counts as `rate` does. Throttled workflows occupy no slot of `concurrency`, so they delay no
   * other group. Descendants that share a slot wait for it too.
   *
   * @default {no limit}
   */
  readonly groupRate?: { readonly count: number; readonly per: number } | undefined;
  /**
   * Whether a new workflow waits, is skipped, or replaces the oldest one when its group is full. A group is full if it
   * has as many running or waiting as `groupLimit`, or a lower `limit`, allows. `start` resolves with `true` in each
   * case; `result()` and `status()` have the reason.
   *
   * - `"wait"`: it waits.
   * - `"skip"`: it ends as `"undone"` without running.
   * - `"replace"`: it cancels the oldest of its group, and waits until that is undone. The replaced workflow and its
   *   children finish their running attempts, and abandon failing steps. But a step with an `undo` is still retried,
   *   for up to a minute. To prevent that wait, give the step `abortOnCancel`.
   *
   * @default {"wait"}
   */
  readonly busy?: "wait" | "skip" | "replace" | undefined;
  /**
   * A function that returns a workflow's priority, where lower numbers go first. That holds whichever group the
   * workflows are in. A steady stream of low numbers starves the higher ones. A running workflow is never interrupted
   * for a more urgent one.
   *
   * @default {0}
   */
  readonly priority?: ((input: I) => number) | undefined;
}

/** The limits that {@linkcode Entities.limitQueue} has stored in place of the hosted {@linkcode QueueOptions}. */
export interface QueueOverrides {
  /** Replaces {@linkcode QueueOptions.concurrency}. It may be `Infinity`. */
  readonly concurrency?: number;
  /** Replaces {@linkcode QueueOptions.limit}. It may be `Infinity`. */
  readonly limit?: number;
  /** Replaces the `count` and `per` of {@linkcode QueueOptions.rate}. Its `countRetries` stays as hosted. */
  readonly rate?: { readonly count: number; readonly per: number };
  /** Replaces {@linkcode QueueOptions.groupConcurrency}. It may be `Infinity`. */
  readonly groupConcurrency?: number;
  /** Replaces {@linkcode QueueOptions.groupLimit}. It may be `Infinity`. */
  readonly groupLimit?: number;
  /** Replaces {@linkcode QueueOptions.groupRate}. */
  readonly groupRate?: { readonly count: number; readonly per: number };
}

/** The cluster-wide status of a queue, from {@linkcode Entities.queue}. With `group`, it counts only that group. */
export interface QueueStatus {
  /** The current {@linkcode QueueOptions.concurrency}, if any. `running` then counts only active workflows. */
  readonly concurrency?: number;
  /** The current {@linkcode QueueOptions.groupConcurrency}, if any. It changes `running` as `concurrency` does. */
  readonly groupConcurrency?: number;
  /** The current {@linkcode QueueOptions.limit}, or `Infinity`. */
  readonly limit: number;
  /** The current {@linkcode QueueOptions.groupLimit}, or `Infinity`. */
  readonly groupLimit: number;
  /** The current {@linkcode QueueOptions.rate}, if any. */
  readonly rate?: { readonly count: number; readonly per: number };
  /** The current {@linkcode QueueOptions.groupRate}, if any. */
  readonly groupRate?: { readonly count: number; readonly per: number };
  /** The limits above that {@linkcode Entities.limitQueue} has overridden. Absent if there are none. */
  readonly overrides?: QueueOverrides;
  /** Set while the queue is paused by {@linkcode Entities.pauseQueue}. */
  readonly isPaused?: true;
  /** When the pause ends, as a Unix timestamp in milliseconds. Absent if it lasts until `resumeQueue`. */
  readonly pausedUntil?: number;
  /** How many slots are taken. A workflow that shares the slot of its caller takes none. */
  readonly running: number;
  /**
   * With `concurrency` or `groupConcurrency`: the number of workflows waiting for a retry, `sleep`, message, child or
   * operator.
   */
  readonly idle?: number;
  /** The number of workflows waiting for admission. */
  readonly waiting: number;
  /** The number of workflows that wait for the end of their `delay`. Absent if there are none. */
  readonly delayed?: number;
  /** How long the oldest waiting workflow outside the paused groups has waited, in milliseconds; 0 if there is none. */
  readonly oldestMs: number;
  /** The keys of up to 20 workflows that have a slot. */
  readonly runningKeys: readonly string[];
  /**
   * Up to 20 groups that are paused or have overrides, the paused ones first, and then the 20 with the most unfinished
   * workflows. With the option `group`, only that group. Names of more than 64 characters are shortened.
   */
  readonly groups: readonly {
    readonly name: string;
    readonly running: number;
    readonly idle?: number;
    readonly waiting: number;
    readonly delayed?: number;
    /** The limits that {@linkcode Entities.limitQueue} has stored for this group alone. */
    readonly overrides?: Pick<QueueOverrides, "groupConcurrency" | "groupLimit" | "groupRate">;
    /** Set while this group is paused, regardless of whether the whole queue is. */
    readonly isPaused?: true;
    /** When the group's pause ends, as a Unix timestamp in milliseconds. Absent if it lasts until `resumeQueue`. */
    readonly pausedUntil?: number;
  }[];
  /** How many further groups have workflows. Absent if there are none, and with the option `group`. */
  readonly otherGroups?: number;
}

/**
 * Converts the option `until` of `pauseQueue` to a Unix timestamp in milliseconds.
 *
 * @throws {TypeError | RangeError} If it is not a time, or more than ten years away.
 */
export function endOfPause(until: Date | number, now: number): number {
  const end = until instanceof Date ? until.getTime() : until;
  // Detect a duration, which would otherwise be read as a time in 1970, and pause nothing.
  const isDuration = typeof until === "number" && end < now - DELAY_MAX_MS;
  if (Number.isFinite(end) && !isDuration && end <= now + DELAY_MAX_MS) return Math.ceil(end);
  const given = until instanceof Date && Number.isNaN(end) ? "an invalid Date" : shown(end);
  throw new (typeof end === "number" ? RangeError : TypeError)(
    `Cannot pause a queue until ${given}: until must be a Date or a time such as Date.now() + 60_000, within ten years`,
  );
}

/** The options that the actor of a queue needs. They are stored, so a limit that is `Infinity` is left out. */
export type Limits = Omit<QueueOptions<never>, "group" | "priority">;

const QUEUE_OPTION_NAMES: readonly string[] = [
  "limit",
  "rate",
  "group",
  "groupLimit",
  "groupRate",
  "busy",
  "priority",
  "concurrency",
  "groupConcurrency",
];

/**
 * Checks the options of a queue, and returns its limits.
 *
 * @throws {TypeError | RangeError} If an option is invalid.
 */
export function limitsOf(kind: string, options: QueueOptions<never>): Limits {
  const refuse = (why: string): never => {
    throw new TypeError(`Cannot host "${kind}": ${why}`);
  };
  if (typeof options !== "object" || options === null) refuse("queue must be an object, such as { limit: 10 }");
  refuseUnknown({ call: `queue of "${kind}"`, names: QUEUE_OPTION_NAMES }, options);
  for (const name of ["group", "priority"] as const) {
    if (typeof (options[name] ?? Number) !== "function") refuse(`queue.${name} must be a function of the input`);
  }
  const countNames = ["limit", "groupLimit", "concurrency", "groupConcurrency"] as const;
  const [limit, groupLimit, concurrency, groupConcurrency] = countNames.map((name) => {
    const { [name]: value = Infinity } = options;
    checkNumber(`queue.${name} of "${kind}"`, value, { min: 1, isWhole: true, orInfinity: true });
    return value === Infinity ? undefined : value;
  });
  const [rate, groupRate] = (["rate", "groupRate"] as const).map((name) => {
    const value = options[name];
    return value === undefined ? undefined : {
      count: checkNumber(`queue.${name}.count of "${kind}"`, value?.count, { min: 1, isWhole: true }),
      per: checkNumber(`queue.${name}.per of "${kind}"`, value.per, { above: 0 }),
    };
  });
  const rateNames = ["count", "per", "countRetries"];
  refuseUnknown({ call: `queue.rate of "${kind}"`, names: rateNames, flags: ["countRetries"] }, options.rate);
  refuseUnknown({ call: `queue.groupRate of "${kind}"`, names: ["count", "per"] }, options.groupRate);
  if ((groupRate ?? groupConcurrency) !== undefined && !options.group) {
    refuse(`queue.${groupRate ? "groupRate" : "groupConcurrency"} needs queue.group, as in ({ tenant }) => tenant`);
  }
  const { busy = "wait" } = options;
  if (busy !== "wait" && busy !== "skip" && busy !== "replace") {
    refuse(`queue.busy must be "wait", "skip" or "replace", but is "${busy}"`);
  }
  if (busy !== "wait" && (groupLimit ?? limit) === undefined) refuse(`queue.busy "${busy}" needs a groupLimit`);
  const work = { ...concurrency && { concurrency }, ...groupConcurrency && { groupConcurrency } };
  return { limit, groupLimit, busy, rate, ...groupRate && { groupRate }, ...work };
}
