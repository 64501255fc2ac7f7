/**
 * The stored record of a job, which is a workflow in a queue, and its keys in the queue's sorted indexes.
 * @module
 */

import { keepDistinct } from "../../base/data/short_text.ts";
import { QUEUE_ID_LENGTH_MAX } from "./limits.ts";
import type { JobRequest } from "./messages.ts";
import type { ReadyWork, Work } from "./work.ts";

/**
 * A job needs two slots: one of the queue and one of its group. It may borrow each from a workflow that called it.
 * Slots are always borrowed in this order, so that two sibling jobs cannot deadlock.
 */
export const SLOTS = ["slot", "groupSlot"] as const;
export type SlotName = typeof SLOTS[number];

/** The state of one of the two slots of a job. Other jobs are named by their ids. */
export interface JobSlot {
  readonly isHeld?: boolean;
  /** The id of the calling job that may lend this slot. */
  readonly lender?: string | undefined;
  /** `from` is the job that this slot is borrowed from, and `to` is the job that it is lent to. */
  readonly from?: string | undefined;
  readonly to?: string | undefined;
}

/** The stored record of a running or waiting job. The field names must not change. */
export interface QueuedJob extends JobRequest, Readonly<Record<SlotName, JobSlot>> {
  readonly id: string;
  /** A sequence number that orders jobs which started in the same millisecond. */
  readonly serial: number;
  readonly isRunning?: boolean;
  readonly isReplaced?: boolean;
  /** Set if the job has borrowed both slots, but is waiting for the rate limit or the pause of its group. */
  readonly isThrottled?: true | undefined;
  /** Set for an admitted job that counts toward a `concurrency`, or that was postponed and has released its slots. */
  readonly work?: Work | undefined;
  /** The job's original priority while it is moved to the front of the queue; see {@linkcode withTopPriority}. */
  readonly ownPriority?: number;
  /** How many times the job was requeued after a draining shard had postponed its start. */
  readonly postponements?: number;
}

/** A job that has already started, and is waiting for a `concurrency` slot to resume. */
export interface ResumingJob extends QueuedJob {
  readonly work: ReadyWork;
}

/** The sort key for admission: jobs with a borrowed slot (0) precede those that need one (1), then by priority. */
export type AdmissionRank = readonly [needsSlot: number, priority: number];

/**
 * The sorted indexes ("orders") of a queue's jobs. Their names are stored, and some resemble an unrelated `WorkState`:
 * a job whose work is `"ready"` is in `"returning"`, while `"ready"` holds jobs that have not started. Two more
 * indexes, named as in {@linkcode SLOTS}, hold the jobs that are waiting to borrow that slot.
 */
export const JOB_INDEXES = {
  /** Admitted jobs that are working, by group; see {@linkcode isWorking}. */
  atWork: "running",
  /** Admitted jobs that are idle or waiting to resume, by group. */
  resting: "resting",
  /** Admitted jobs that are waiting to resume, by group and priority. */
  returning: "returning",
  /** Admitted jobs that are waiting to resume, by how long they have waited. */
  returningByAge: "returningSince",
  /** All jobs that await admission, oldest first. Each is also in one of the three indexes below. */
  waitingByAge: "waiting",
  /** The waiting jobs that lack a slot, by group and rank. */
  lackingSlot: "group",
  /** The waiting jobs that have borrowed both slots, by priority. */
  withBothSlots: "ready",
  /** Waiting jobs that have both slots, but are delayed by the rate limit or the pause of their group. */
  throttled: "throttled",
} as const;

/** A key in a sorted index of jobs: the name of the index, followed by the sort fields. */
export type JobIndexKey = (string | number)[];

/** Shortens a job key or a group name so that it fits into a row key. */
export function shortIdOf(text: string): string {
  return keepDistinct(text, QUEUE_ID_LENGTH_MAX);
}

/** Whether a job counts for the `busy` policy. A job called from its own group counts as part of its caller. */
export function countsForBusyPolicy({ isReplaced, groupSlot }: QueuedJob): boolean {
  return !isReplaced && groupSlot.lender === undefined;
}

/** Whether a job is admitted, and is neither idle nor waiting to resume. */
export function isWorking({ isRunning = false, work }: QueuedJob): boolean {
  return isRunning && (work === undefined || work.is === "working");
}

/** Whether a slot is held, and not borrowed. */
export function isOwnSlot({ isHeld = false, from }: JobSlot): boolean {
  return isHeld && from === undefined;
}

/**
 * Returns a copy of the job that sorts before all others, until the job runs. The copy changes the ordinary `priority`
 * field, so older nodes follow that order too.
 */
export function withTopPriority(job: QueuedJob): QueuedJob {
  return { ...job, priority: -Number.MAX_VALUE, ownPriority: job.ownPriority ?? job.priority };
}

/** Undoes {@linkcode withTopPriority}. */
export function withOwnPriority(job: QueuedJob): QueuedJob {
  if (job.ownPriority === undefined) return job;
  const { ownPriority, ...rest } = job;
  return { ...rest, priority: ownPriority };
}

export function rankOf({ slot, priority }: QueuedJob): AdmissionRank {
  return [slot.isHeld ? 0 : 1, priority];
}

/** Returns a job's keys in the sorted indexes. A job that lacks a slot is listed under its group and its lender. */
export function indexKeysOf(job: QueuedJob | undefined): JobIndexKey[] {
  if (job === undefined) return [];
  const { group, priority, startedAt, serial, slot, groupSlot, work } = job;
  if (job.isRunning) {
    const order = isWorking(job) ? JOB_INDEXES.atWork : JOB_INDEXES.resting;
    const admitted = [order, group, countsForBusyPolicy(job) ? 0 : 1, startedAt, serial];
    if (work?.is !== "ready") return [admitted];
    const returning = [JOB_INDEXES.returning, group, priority, work.placeAt, serial];
    return [admitted, returning, [JOB_INDEXES.returningByAge, work.since, serial]];
  }
  const byAge = [JOB_INDEXES.waitingByAge, startedAt, serial];
  if (job.isThrottled) return [byAge, [JOB_INDEXES.throttled, group, priority, startedAt, serial]];
  if (groupSlot.isHeld) return [byAge, [JOB_INDEXES.withBothSlots, priority, startedAt, serial]];
  const keys = [byAge, [JOB_INDEXES.lackingSlot, group, ...rankOf(job), startedAt, serial]];
  const needed = slot.isHeld ? "groupSlot" : "slot";
  const { lender } = job[needed];
  return lender === undefined ? keys : [...keys, [needed, lender, priority, startedAt, serial]];
}

export function isSameKey(one: Readonly<JobIndexKey>, other: Readonly<JobIndexKey>): boolean {
  return one.length === other.length && one.every((part, at) => part === other[at]);
}
