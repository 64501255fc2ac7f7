/**
 * Logs a group restart that is stuck, because a member waits for room in a mailbox.
 * @module
 */

import type { Clock, ClockTimer } from "../../../base/clock.ts";
import { BLOCKED_AFTER_MS, STUCK_AFTER_MS, STUCK_CHECK_MS } from "../../../base/limits.ts";
import { warnOnce } from "../../../base/log.ts";
import type { Cell } from "../life/cell.ts";
import { scheduleInBackground } from "../../../base/waiting/background_timer.ts";
import type { Waiter } from "./waiter.ts";
import { isReleasable, type Wait, waitsOf } from "./waits.ts";

/** How many messages the receiver of a tell has taken, and for how long that number has stayed the same. */
interface Progress {
  taken: number;
  quietMs: number;
}

/** The tells whose receiver has made no progress for a long time. */
const stuck: WeakSet<Wait> = new WeakSet();

/** Follows the blocked tells of a system's actors, with one timer that keeps neither a process nor a test alive. */
export class StuckTells {
  readonly #clock: Clock;
  readonly #followed: Map<Waiter, Progress> = new Map();
  #timer: ClockTimer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Follows a tell from its `blocked` event until it ends or is stuck. */
  follow(tell: Waiter): void {
    // A check that is already scheduled may come immediately, so it must not count as a whole interval.
    const quietMs = BLOCKED_AFTER_MS - (this.#timer === undefined ? 0 : STUCK_CHECK_MS);
    this.#followed.set(tell, { taken: tell.to.mailbox.taken, quietMs });
    this.#timer ??= this.#schedule();
  }

  /** Cancels the timer, when all actors have ended. */
  close(): void {
    this.#timer?.cancel();
    this.#followed.clear();
  }

  #schedule(): ClockTimer {
    return scheduleInBackground(this.#clock, STUCK_CHECK_MS, () => this.#check());
  }

  #check(): void {
    const senders = new Set<Cell>();
    for (const [tell, progress] of this.#followed) {
      if (!tell.isDone) {
        const { taken } = tell.to.mailbox;
        progress.quietMs = taken === progress.taken ? progress.quietMs + STUCK_CHECK_MS : 0;
        progress.taken = taken;
        if (progress.quietMs < STUCK_AFTER_MS) continue;
        stuck.add(tell);
        senders.add(tell.from!);
      }
      this.#followed.delete(tell);
    }
    senders.forEach(warnIfGroupWaits);
    this.#timer = this.#followed.size > 0 ? this.#schedule() : undefined;
  }
}

/**
 * Logs a deadlock of `cell`. A deadlock is reported only once, and a process that hangs is often killed before it logs
 * its counts. So the first one of each subject is never counted as a repeat of another subject's.
 */
export function warnOfDeadlock(cell: Cell, subject: string, message: string): void {
  if (!warnOnce("tells-stuck", subject, message)) cell.runtime.reports.warn({ code: "tells-stuck", subject, message });
}

function isStuck(wait: Wait): boolean {
  return isReleasable(wait) && stuck.has(wait);
}

/** Warns if a group restart waits for an actor that has a stuck tell. */
function warnIfGroupWaits(cell: Cell): void {
  const { parent } = cell;
  if (!cell.isBusy || !parent?.childrenIfAny?.group?.awaited?.includes(cell)) return;
  const tell = waitsOf(cell).find(isStuck);
  if (tell === undefined) return;
  const message = `The children of ${parent.id} cannot finish their restart before ${cell.id} does, whose tell has ` +
    `waited ${STUCK_AFTER_MS / 1_000} s for room in the mailbox of ${tell.to.id}. If its started hook awaits that ` +
    "tell, send it from a handler instead, or give it a timeout.";
  warnOfDeadlock(cell, cell.id, message);
}
