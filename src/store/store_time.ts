/**
 * The clock for stores that have no database server to provide the time, and the warning of a clock that goes back.
 * @module
 */

import { type Clock, isMachineTime, unixMs } from "../base/clock.ts";
import { warnOnce } from "../base/log.ts";

/** A smaller step back of a wall clock is an ordinary correction, and is not logged. */
const SET_BACK_MIN_MS = 60_000;

/** The consequence that the warning describes when a clock is set back, for each source of the time. */
const SET_BACK_EFFECTS = {
  "this machine": "ctx.now stays ahead of that clock, so schedules and dates are due early",
  "the database server": "ctx.now stands still until that clock has caught up, so timers and schedules are late",
} as const;

/**
 * Returns a monotonic source of Unix time in milliseconds. It follows forward jumps of the wall clock, as after a
 * suspend, during which `clock` stands still. It ignores backward jumps. A virtual clock is used unchanged.
 */
export function storeTime(clock: Clock): () => number {
  if (clock.tickMs === 0) return () => clock.now();
  let wallOffsetMs = -Infinity;
  return () => {
    // Read the wall clock first, so that a pause before `clock.now()` cannot put the result ahead of the wall clock.
    const wall = unixMs();
    const now = clock.now();
    wallOffsetMs = Math.max(wallOffsetMs, wall - now);
    if (isMachineTime(clock)) warnIfSetBack("this machine", wallOffsetMs + now - wall);
    return wallOffsetMs + now;
  };
}

/** Warns once if the clock that a store follows has gone back by a minute or more. */
export function warnIfSetBack(owner: keyof typeof SET_BACK_EFFECTS, backMs: number): void {
  if (backMs < SET_BACK_MIN_MS) return;
  const text = `The clock of ${owner} was set back by about ${Math.round(backMs / 1_000)} s. The time of durable ` +
    `actors never decreases: ${SET_BACK_EFFECTS[owner]}. Restart this process to follow the clock again`;
  warnOnce("clock-set-back", owner, text);
}
