/**
 * The queue actor's helpers for pre-admitting jobs before a slot is free; see `slot_dispatcher.ts`.
 * @module
 */

import type { TurnContext } from "../actor/turn/turn_context.ts";
import type { Shard } from "../host/shard.ts";
import type { JobRequest, StoredStatus, TakeSlot } from "./messages.ts";
import type { Limits } from "./options.ts";
import { dispatchersIn } from "./shard_dispatchers.ts";
import type { PreAdmittedJob, SlotDispatcher } from "./slot_dispatcher.ts";

/** The `at` that makes a pre-admitted job's `takeSlot` look expired. It is negative, because test clocks start at 0. */
const EXPIRED_AT = -1e9;

/**
 * Whether a queue may pre-admit jobs. Any limit other than `concurrency` would count a job that has not started. A
 * `concurrency` of 1 is excluded because a job whose final commit was lost would run again after its successor.
 */
export function allowsPreAdmission({ concurrency = 1, limit, groupLimit, rate, groupRate }: Limits): boolean {
  return concurrency > 1 && (limit ?? groupLimit ?? rate ?? groupRate) === undefined;
}

/** Returns the slot dispatcher of the queue actor that is running this turn. */
export function dispatcherOf(ctx: TurnContext): SlotDispatcher {
  return dispatchersIn(ctx.host as Shard).of(ctx.key);
}

/** Calls `notify` with the queue's slot dispatcher if and when the current turn is committed. */
export function notifyDispatcher(ctx: TurnContext, notify: (dispatcher: SlotDispatcher) => void): void {
  (ctx.open("tell the desk").onStored ??= []).push(() => notify(dispatcherOf(ctx)));
}

/** Stores the `takeSlot` message of a pre-admitted job. The dispatcher delays it until a slot is free. */
export function sendPreAdmission(
  { key, startedAt }: JobRequest,
  ctx: TurnContext,
  extraFields?: Partial<TakeSlot>,
): void {
  ctx.tell<TakeSlot>({ name: ctx.key }, key, {
    type: "takeSlot",
    startedAt,
    at: EXPIRED_AT,
    isAhead: true,
    ...extraFields,
  });
}

/**
 * Corrects a queue's status for pre-admitted `jobs` that are stored as running, but do not run. Those that have yet to
 * start are counted as waiting, and those that are done are not counted.
 */
export function statusWithoutPreAdmitted(
  status: StoredStatus,
  jobs: readonly PreAdmittedJob[],
  now: number,
): StoredStatus {
  const corrected = <F extends { running: number; waiting: number }>(
    counts: F,
    preAdmitted: readonly PreAdmittedJob[],
  ): F => {
    const done = preAdmitted.filter(({ state }) => state === "done").length;
    // Cap the count, because the dispatcher does not yet know of admissions that are still being committed.
    const running = Math.min(counts.running - preAdmitted.length, status.limits.concurrency!);
    return { ...counts, running, waiting: counts.waiting + counts.running - running - done };
  };
  const total = corrected(status, jobs);
  const ages = jobs.filter(({ state }) => state !== "done").map(({ request }) => Math.floor(now) - request.startedAt);
  return {
    ...total,
    oldestMs: Math.max(status.oldestMs, ...ages),
    runningKeys: status.runningKeys.slice(0, total.running),
    groups: status.groups.map((group) => corrected(group, jobs.filter(({ request }) => request.group === group.name))),
  };
}
