/**
 * A job, which is a workflow in a queue: what is stored of it, and the orders in which it stands.
 * @module
 */

import { keepDistinct } from "../../internal/data/short_text.ts";
import { QUEUE_ID_LENGTH_MAX } from "./limits.ts";
import type { JobRequest } from "./messages.ts";
import type { ReadyWork, Work } from "./work.ts";

/**
 * A job needs two slots: one of the queue and one of its group. It may borrow each from a caller. It borrows them
 * in this order, so that two siblings cannot each hold what the other needs.
 */
export const SLOTS = ["slot", "groupSlot"] as const;
export type SlotName = typeof SLOTS[number];

/** The state of one of the two slots of a job. Other jobs are named by their ids. */
export interface JobSlot {
  readonly isHeld?: boolean;
  /** The job that may lend it. */
  readonly lender?: string | undefined;
  /** The jobs from which it is borrowed, and to which it is lent. */
  readonly from?: string | undefined;
  readonly to?: string | undefined;
}

/** A job that runs or waits, as its queue stores it. Field names are stored. */
export interface QueuedJob extends JobRequest, Readonly<Record<SlotName, JobSlot>> {
  readonly id: string;
  /** Orders those that started within one ms. */
  readonly serial: number;
  readonly isRunning?: boolean;
  readonly isReplaced?: boolean;
  /** It has borrowed both slots, and has stepped aside until the rate of its group has room. */
  readonly isThrottled?: true | undefined;
  /** Set if it was admitted, and counts for a `concurrency` or stands aside. */
  readonly work?: Work | undefined;
  /** Its real priority while it goes first; see {@linkcode goingFirst}. */
  readonly ownPriority?: number;
  /** From how many postponements it has returned. */
  readonly postponements?: number;
}

/** A job that has begun, and waits to work again. */
export interface ReturningJob extends QueuedJob {
  readonly work: ReadyWork;
}

/** What is admitted first: a job that has borrowed a slot (0) before those that need one (1), then by priority. */
export type Rank = [needsSlot: number, priority: number];

/**
 * The orders in which a queue keeps its jobs. Their names are stored, and some are spelled like a `WorkState` that
 * means something else: a job whose work is `"ready"` stands in `"returning"`, and `"ready"` holds jobs that have not
 * begun. Two more orders have the names in {@linkcode SLOTS}, and hold the jobs that wait to borrow such a slot.
 */
export const ORDERS = {
  /** The admitted jobs that are at work, by group; see {@linkcode isAtWork}. */
  atWork: "running",
  /** The other admitted jobs, by group. */
  resting: "resting",
  /** The resting jobs that wait to work again, by group and priority. */
  returning: "returning",
  /** The returning jobs, by how long they have waited. */
  returningByAge: "returningSince",
  /** All jobs that wait to be admitted, the oldest first. Each is also in one of the next three. */
  waitingByAge: "waiting",
  /** The waiting jobs that lack a slot, by group and rank. */
  lackingSlot: "group",
  /** The waiting jobs that have borrowed both slots, by priority. */
  withBothSlots: "ready",
  /** The waiting jobs that have both slots, but have stepped aside for the rate of their group. */
  throttled: "throttled",
} as const;

/** The name of an order, and then what sorts its jobs. */
export type OrderKey = (string | number)[];

/** A key or the name of a group, short enough for the key of a row. */
export function idOf(text: string): string {
  return keepDistinct(text, QUEUE_ID_LENGTH_MAX);
}

/** Whether a job counts for `busy`. One that was called from its own group counts as a part of its caller. */
export function isActive({ isReplaced, groupSlot }: QueuedJob): boolean {
  return !isReplaced && groupSlot.lender === undefined;
}

/** Whether a job was admitted, and has not told a `concurrency` that it waits. */
export function isAtWork({ isRunning = false, work }: QueuedJob): boolean {
  return isRunning && (work === undefined || work.is === "working");
}

/** Whether a slot is held, and not borrowed. */
export function isOwn({ isHeld = false, from }: JobSlot): boolean {
  return isHeld && from === undefined;
}

/** The job with a priority that comes before all others, until it works. Older nodes keep such a job in order too. */
export function goingFirst(job: QueuedJob): QueuedJob {
  return { ...job, priority: -Number.MAX_VALUE, ownPriority: job.ownPriority ?? job.priority };
}

/** Undoes {@linkcode goingFirst}. */
export function withOwnPriority(job: QueuedJob): QueuedJob {
  if (job.ownPriority === undefined) return job;
  const { ownPriority, ...rest } = job;
  return { ...rest, priority: ownPriority };
}

/** The rank of a job that waits. */
export function rankOf({ slot, priority }: QueuedJob): Rank {
  return [slot.isHeld ? 0 : 1, priority];
}

/** The keys of a job in the orders. One that lacks a slot stands in its group's order, and in its next lender's. */
export function orderKeysOf(job: QueuedJob | undefined): OrderKey[] {
  if (job === undefined) return [];
  const { group, priority, startedAt, serial, slot, groupSlot, work } = job;
  if (job.isRunning) {
    const order = isAtWork(job) ? ORDERS.atWork : ORDERS.resting;
    const admitted = [order, group, isActive(job) ? 0 : 1, startedAt, serial];
    if (work?.is !== "ready") return [admitted];
    const returning = [ORDERS.returning, group, priority, work.placeAt, serial];
    return [admitted, returning, [ORDERS.returningByAge, work.since, serial]];
  }
  const byAge = [ORDERS.waitingByAge, startedAt, serial];
  if (job.isThrottled) return [byAge, [ORDERS.throttled, group, priority, startedAt, serial]];
  if (groupSlot.isHeld) return [byAge, [ORDERS.withBothSlots, priority, startedAt, serial]];
  const keys = [byAge, [ORDERS.lackingSlot, group, ...rankOf(job), startedAt, serial]];
  const needed = slot.isHeld ? "groupSlot" : "slot";
  const { lender } = job[needed];
  return lender === undefined ? keys : [...keys, [needed, lender, priority, startedAt, serial]];
}

/** Whether two keys are equal. */
export function isSame(one: OrderKey, other: OrderKey): boolean {
  return one.length === other.length && one.every((part, at) => part === other[at]);
}
