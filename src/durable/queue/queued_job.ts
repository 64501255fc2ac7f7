/**
 * A workflow as its queue stores it, and the lines in which it stands.
 * @module
 */

import { keepDistinct } from "../../internal/data/short_text.ts";
import { QUEUE_ID_LENGTH_MAX } from "../common/limits.ts";
import type { JobRequest } from "./messages.ts";
import type { ReadyWork, Work } from "./work.ts";

/**
 * A workflow needs two slots: one of the queue and one of its group. It may borrow each from a caller. It borrows them
 * in this order, so that two siblings cannot each hold what the other needs.
 */
export const SLOTS = ["slot", "groupSlot"] as const;
export type SlotName = typeof SLOTS[number];

/** The state of one of the two slots of a member. Other members are named by their ids. */
export interface JobSlot {
  readonly isHeld?: boolean;
  /** The member that may lend it. */
  readonly lender?: string | undefined;
  /** The members from which it is borrowed, and to which it is lent. */
  readonly from?: string | undefined;
  readonly to?: string | undefined;
}

/** A workflow that runs or waits. Field names are stored. */
export interface QueuedJob extends JobRequest, Readonly<Record<SlotName, JobSlot>> {
  readonly id: string;
  /** Orders those that started within one ms. */
  readonly serial: number;
  readonly isRunning?: boolean;
  readonly isReplaced?: boolean;
  /** It has borrowed both slots, and has stepped aside until the rate of its group has room. */
  readonly isThrottled?: true | undefined;
  /** Set if it was admitted, and counts for a `concurrency`. */
  readonly work?: Work | undefined;
}

/** A member that has begun, and waits to work again. */
export interface ReturningJob extends QueuedJob {
  readonly work: ReadyWork;
}

/** What is admitted first: a member that has borrowed a slot (0) before those that need one (1), then by priority. */
export type Rank = [needsSlot: number, priority: number];

/** The name of a line, and then what orders its members. */
export type OrderKey = (string | number)[];

/** A key or the name of a group, short enough for the key of a row. */
export function idOf(text: string): string {
  return keepDistinct(text, QUEUE_ID_LENGTH_MAX);
}

/** Whether a member counts for `busy`. One that was called from its own group counts as a part of its caller. */
export function isActive({ isReplaced, groupSlot }: QueuedJob): boolean {
  return !isReplaced && groupSlot.lender === undefined;
}

/** Whether a member was admitted, and has not told a `concurrency` that it waits. */
export function isAtWork({ isRunning = false, work }: QueuedJob): boolean {
  return isRunning && (work === undefined || work.is === "working");
}

/** Whether a slot is held, and not borrowed. */
export function isOwn({ isHeld = false, from }: JobSlot): boolean {
  return isHeld && from === undefined;
}

/** The rank of a member that waits. */
export function rankOf({ slot, priority }: QueuedJob): Rank {
  return [slot.isHeld ? 0 : 1, priority];
}

/** The keys of a member in `lines`. One that waits is in the line of its group, and in that of its next lender. */
export function orderKeysOf(member: QueuedJob | undefined): OrderKey[] {
  if (member === undefined) return [];
  const { group, priority, startedAt, serial, slot, groupSlot, work } = member;
  if (member.isRunning) {
    const admitted = [isAtWork(member) ? "running" : "resting", group, isActive(member) ? 0 : 1, startedAt, serial];
    if (work?.is !== "ready") return [admitted];
    return [admitted, ["returning", group, priority, work.placeAt, serial], ["returningSince", work.since, serial]];
  }
  const byAge = ["waiting", startedAt, serial];
  if (member.isThrottled) return [byAge, ["throttled", group, priority, startedAt, serial]];
  if (groupSlot.isHeld) return [byAge, ["ready", priority, startedAt, serial]];
  const lines = [byAge, ["group", group, ...rankOf(member), startedAt, serial]];
  const needed = slot.isHeld ? "groupSlot" : "slot";
  const { lender } = member[needed];
  return lender === undefined ? lines : [...lines, [needed, lender, priority, startedAt, serial]];
}

/** Whether two keys are equal. */
export function isSame(one: OrderKey, other: OrderKey): boolean {
  return one.length === other.length && one.every((part, at) => part === other[at]);
}
