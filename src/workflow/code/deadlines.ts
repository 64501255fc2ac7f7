/**
 * Compares the deadline that the code requests for a wait with the stored deadline, and with the current time.
 * @module
 */

import type { Warning } from "../api/warning.ts";
import type { Deadline } from "../history/commands.ts";
import { shownName } from "../history/names.ts";
import type { PendingCommand } from "./pending.ts";

const TEN_YEARS_MS = 3_653 * 86_400_000;

/** Whether a wait has no deadline. */
export function isEndless({ ms, until }: Deadline): boolean {
  return ms === undefined && until === undefined;
}

/**
 * How much of the requested wait remains when the stored one has ended; undefined if nothing does. `since` is when the
 * wait was stored, if known. It is needed to compare a duration with a point in time.
 */
export function remainderOf({ ms, until }: Deadline, stored: Deadline, since?: number): Deadline | undefined {
  if (isEndless({ ms, until })) return {};
  if (until !== undefined) {
    const storedEnd = stored.until ?? (since === undefined ? -Infinity : since + stored.ms!);
    return until > storedEnd ? { until } : undefined;
  }
  const remainingMs = ms! - durationOf(stored, since);
  // Ignore a remainder below 1 ms, so that rounding errors cannot extend the wait forever.
  return remainingMs >= 1 ? { ms: remainingMs } : undefined;
}

/**
 * Returns the duration of a wait that was stored at `since`. If `since` is unknown, a wait until a point in time counts
 * as 0 ms.
 */
export function durationOf({ ms, until }: Deadline, since: number | undefined): number {
  return ms ?? (until === undefined || since === undefined ? 0 : Math.max(0, until - since));
}

/** The warning for a wait extended past its stored deadline. If every replay extends it, it never ends. */
export function prolongedWarning(name: string): Warning {
  const text = `"${shownName(name)}" has reached its deadline, but the code now asks for a later one, so it keeps ` +
    "waiting. That is intended if a deployment has extended the wait. Otherwise the deadline depends on a value that " +
    "changes in every replay, and the wait may never end: get that value from a step";
  return { text, topic: "prolonged" };
}

/** The warning for a pending wait that the code now wants to end earlier than it will. */
export function shortenedWarning(waits: Iterable<PendingCommand>): Warning | undefined {
  for (const { name, timed, hasNewTimeout } of waits) {
    if (!hasNewTimeout && !(timed && isEarlier(timed.wanted, timed.stored))) continue;
    const text = `The code now asks for an earlier deadline for "${shownName(name)}", but a wait that has begun is ` +
      "never shortened: only new waits get that deadline. To end this one sooner, send the workflow a message that " +
      "it waits for, or cancel it. If no deployment has changed the deadline, it depends on a value that changes in " +
      "every replay: get that value from a step. If the wait is a sleep, wake() with its name also ends it";
    return { text, topic: "shortened", isAboutCode: true };
  }
  return undefined;
}

/**
 * Whether `wanted` ends before `stored`. A duration is never compared with a point in time, because the duration counts
 * from when the wait was stored.
 */
function isEarlier(wanted: Deadline, stored: Deadline): boolean {
  if (isEndless(stored)) return !isEndless(wanted);
  const isComparable = wanted.ms === undefined ? stored.until !== undefined : stored.ms !== undefined;
  return isComparable && !isEndless(wanted) && remainderOf(stored, wanted) !== undefined;
}

/**
 * The warning for a finished wait of a branch whose deadline the code has swapped with that of a pending wait. The
 * workflow is not put on hold, because a correct deployment that swaps only the two times looks the same.
 */
export function swappedWarning(ended: PendingCommand, waits: ReadonlyMap<string, PendingCommand>): Warning | undefined {
  const { wanted, stored } = ended.timed!;
  if (!ended.branch?.isInGroup || isSameDeadline(wanted, stored)) return undefined;
  const other = waits.values().find(({ timed }) =>
    timed && isSameDeadline(timed.wanted, stored) && isSameDeadline(timed.stored, wanted)
  );
  if (other === undefined) return undefined;
  const text = `The code has swapped the deadlines of "${shownName(ended.name)}", which has ended, and ` +
    `"${shownName(other.name)}". Branches are matched by position, so if their functions were reordered, running ` +
    "workflows now continue with the wrong one: restore the order, and give the new code a new version";
  return { text, topic: "swapped deadlines", isAboutCode: true };
}

function isSameDeadline(a: Deadline, b: Deadline): boolean {
  return a.ms === b.ms && a.until === b.until;
}

/** Returns the reason to hold a workflow whose `sleepUntil` time is over ten years ago, if it is. */
export function holdReasonOfSleep({ until }: Deadline, now: number): string | undefined {
  if (until === undefined || until >= now - TEN_YEARS_MS) return undefined;
  return `its code calls sleepUntil(${until}), which is more than ten years ago: ` +
    "pass a Date or ms since 1970, and multiply seconds by 1,000";
}
