/**
 * The timers of one loaded actor.
 * @module
 */

import { type Due, Heap, isDueBefore } from "../../../base/data/heap.ts";
import type { Mailbox } from "../../../actor/runtime/mailbox.ts";
import { AT_START, type TimerRow, type Turn } from "../../../store/turn.ts";
import { TIMERS_PER_ACTOR_MAX } from "../limits.ts";
import { isNumbered, NumberedTimers } from "./numbered_timers.ts";

interface QueuedTimer extends Due {
  readonly timer: TimerRow;
}

/**
 * Determines which timers run before a message: a timer must have been set before position `mark` (see
 * `ActorTimers.mark`), and be due at `sentAt`.
 */
export interface Arrival {
  readonly mark: number;
  /** When the message was sent; undefined means now. */
  readonly sentAt: number | undefined;
}

/** An in-memory copy of the actor's stored timers, so that due timers can run before a later message. */
export class ActorTimers {
  /** Undefined until the actor has two unnamed timers of one type. */
  numbered: NumberedTimers | undefined;
  readonly #byName: Map<string, TimerRow> = new Map();
  /** The timers by due time. Replaced, cancelled and skipped timers are removed lazily. */
  readonly #queue: Heap<QueuedTimer> = new Heap<QueuedTimer>(isDueBefore);
  /** The times of due timers that remain after their handler ran, because it failed or called `leaveTimer`. */
  #skippedDueTimes: Map<string, number> | undefined;
  /** The errors of async timer handlers that ran ahead of a message, kept for the timer's own delivery to report. */
  #failures: Map<string, { readonly failure: unknown }> | undefined;
  /**
   * The `Arrival` of the messages that were in the mailbox when a timer ran. `last` is the number of the last such
   * message.
   */
  #queuedArrival: (Arrival & { readonly last: number }) | undefined;
  #nextOrder = 0;

  get size(): number {
    return this.#byName.size;
  }

  /**
   * The current position in the order of timers, for {@linkcode ActorTimers.firstDue}. The timers that are set from now
   * on come after it.
   */
  get mark(): number {
    return this.#nextOrder;
  }

  /** The latest time at which the mailbox's current message can have arrived, if that was recorded. */
  arrivalIn({ taken }: Mailbox): Arrival | undefined {
    return this.#queuedArrival !== undefined && taken <= this.#queuedArrival.last ? this.#queuedArrival : undefined;
  }

  /**
   * Records that the messages now in the mailbox come before any timer that is set later. Otherwise a repeating timer
   * would run again before each of them.
   */
  recordArrivals(mailbox: Mailbox, now: number): void {
    if (this.arrivalIn(mailbox) !== undefined) return;
    this.#queuedArrival = { mark: this.#nextOrder, sentAt: now, last: mailbox.taken + mailbox.queued };
  }

  get(name: string): TimerRow | undefined {
    return this.#byName.get(name);
  }

  /** Replaces all timers by those that were read from the store. Timers that were marked by `skip` stay marked. */
  reset(timers: readonly TimerRow[]): void {
    this.#byName.clear();
    this.numbered = undefined;
    this.#queuedArrival = undefined;
    for (const timer of timers) this.#set(timer);
  }

  /** Throws if a turn would leave too many timers. */
  check({ timers }: Turn): void {
    if (timers === undefined || this.#byName.size + timers.size <= TIMERS_PER_ACTOR_MAX) return;
    let count = this.#byName.size;
    for (const [name, timer] of timers) count += Number(timer !== undefined) - Number(this.#byName.has(name));
    if (count <= Math.max(TIMERS_PER_ACTOR_MAX, this.#byName.size)) return;
    const remedy = "Keep the deadlines in a Collection, and set one timer for the earliest";
    throw new RangeError(`Cannot have ${count} timers in one actor: the limit is ${TIMERS_PER_ACTOR_MAX}. ${remedy}`);
  }

  /** Applies the timers that a turn has set and cancelled. */
  apply({ isDeleted, timers }: Turn): void {
    if (isDeleted) {
      this.#byName.clear();
      this.numbered = undefined;
      this.#skippedDueTimes = this.#failures = undefined;
    }
    timers?.forEach((timer, name) => {
      this.#skippedDueTimes?.delete(name);
      this.#failures?.delete(name);
      if (this.numbered !== undefined && this.#byName.has(name)) this.numbered.delete(this.#byName.get(name)!);
      if (timer === undefined) this.#byName.delete(name);
      else this.#set(timer);
    });
  }

  /**
   * Marks a timer that remains after its handler ran, so that it does not run ahead of every message. The timer's own
   * delivery still runs it.
   */
  skip(timer: TimerRow): void {
    if (this.#byName.get(timer.name) === timer) (this.#skippedDueTimes ??= new Map()).set(timer.name, timer.dueAt);
  }

  /**
   * Saves the failure of a timer whose async handler has run ahead of a message, and must not run again immediately.
   */
  saveFailure({ name }: TimerRow, failure: unknown): void {
    (this.#failures ??= new Map()).set(name, { failure });
  }

  /** Removes and returns the failure that `saveFailure` saved. */
  takeFailure({ name }: TimerRow): { readonly failure: unknown } | undefined {
    const saved = this.#failures?.get(name);
    this.#failures?.delete(name);
    return saved;
  }

  /** The earliest timer that `skip` has not marked; undefined if that timer was set after `mark`. */
  firstDue(mark: number): TimerRow | undefined {
    for (let first; (first = this.#queue.peek()) !== undefined; this.#queue.pop()) {
      if (this.#isStillScheduled(first)) return first.order < mark ? first.timer : undefined;
    }
    return undefined;
  }

  #set(timer: TimerRow): void {
    this.#byName.set(timer.name, timer);
    if (isNumbered(timer)) (this.numbered ??= new NumberedTimers()).add(timer);
    if (timer.dueAt === AT_START) return;
    if (this.#queue.size > 2 * this.#byName.size) this.#queue.retain((queued) => this.#isStillScheduled(queued));
    this.#queue.push({ dueAt: timer.dueAt, order: this.#nextOrder++, timer });
  }

  #isStillScheduled({ timer }: QueuedTimer): boolean {
    return this.#byName.get(timer.name) === timer && this.#skippedDueTimes?.get(timer.name) !== timer.dueAt;
  }
}
