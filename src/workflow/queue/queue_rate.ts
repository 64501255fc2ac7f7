/**
 * Sliding-window rate limiting for the `rate` of a whole queue.
 * @module
 */

import type { AnyDurable } from "../../durable/actor/durable_actor.ts";
import { Collection } from "../../durable/collection/collection.ts";
import { ROWS_PER_READ_MAX } from "../../durable/collection/limits.ts";
import { CHORES_PER_TURN_MAX } from "./limits.ts";
import type { Limits } from "./options.ts";
import type { OverrideRecord } from "./overrides.ts";

/** The part of a queue's stored state that {@linkcode QueueRate} uses. The field names must not change. */
export interface QueueRateState {
  limits: Limits;
  /** Set while a limit of the whole queue is overridden. `limits` always has the limits in force. */
  overridden?: OverrideRecord | undefined;
  /** The total number of admissions and retries that were counted against the rate limit. */
  rated: number;
  /**
   * After the rate's `count` was lowered, more admission times are stored than the rate needs. This is the sequence
   * number of the oldest of those surplus rows, which are deleted a few at a time.
   */
  surplusFrom?: number | undefined;
}

/** Enforces the `rate` of one queue by storing the times of its latest admissions. */
export class QueueRate {
  readonly #queueState: () => QueueRateState;
  /** The times of the latest admissions, by sequence number. */
  readonly #admissions: Collection<number, number>;

  /** `queueState` returns the stored state of `actor`. */
  constructor(actor: AnyDurable, queueState: () => QueueRateState) {
    this.#queueState = queueState;
    this.#admissions = new Collection(actor, "admissions");
  }

  /** The time from which the rate allows the next admission, which is 0 if the window has room. */
  get allowedAt(): number {
    const { rated, limits: { rate } } = this.#queueState();
    if (rate === undefined || rated < rate.count) return 0;
    return (this.#admissions.get(rated - rate.count) ?? -rate.per) + rate.per;
  }

  /** Loads the times that decide about the next `count` admissions, in one read. */
  load(count: number): void {
    const { rated, limits: { rate } } = this.#queueState();
    if (rate === undefined) return;
    const numbers = Array.from({ length: Math.min(count, rate.count) }, (_, at) => rated - rate.count + at);
    this.#admissions.getMany(numbers.filter((number) => number >= 0));
  }

  /** Counts an admission or a retry at the time `at` against the rate limit, if there is one. */
  count(at: number): void {
    const queueState = this.#queueState();
    const { rated, limits: { rate } } = queueState;
    if (rate === undefined) return;
    const expired = rated - this.#retainedCount;
    if (expired >= 0) this.#admissions.delete(expired);
    this.#admissions.set(queueState.rated++, at);
    // Delete a few surplus rows. A controller that lowers the rate repeatedly would otherwise leave rows behind each
    // time.
    for (let count = 0; count < CHORES_PER_TURN_MAX && queueState.surplusFrom !== undefined; count++) {
      if (queueState.surplusFrom >= expired) queueState.surplusFrom = undefined;
      else this.#admissions.delete(queueState.surplusFrom++);
    }
  }

  /** Adapts the window after a change of the overrides. `before` is the rate that was in force until then. */
  changedFrom(before: Limits["rate"]): void {
    const queueState = this.#queueState();
    const { rated } = queueState;
    if (before !== undefined && this.#retainedCount < before.count) {
      queueState.surplusFrom ??= Math.max(0, rated - before.count);
    }
  }

  /** Moves the future times that earlier releases reserved for retries to `now`. Those retries are counted again. */
  releaseReservations(now: number): void {
    const { rated } = this.#queueState();
    if (rated === 0 || (this.#admissions.get(rated - 1) ?? now) <= now) return;
    for (const [number, at] of this.#admissions.range({ reverse: true, limit: ROWS_PER_READ_MAX })) {
      if (at > now) this.#admissions.set(number, now);
    }
  }

  /**
   * How many admission times stay stored. If an override has lowered the rate, enough are kept for the hosted rate,
   * which applies again when the override is removed.
   */
  get #retainedCount(): number {
    const { limits, overridden } = this.#queueState();
    return Math.max(limits.rate?.count ?? 0, overridden?.hosted.rate?.count ?? 0);
  }
}
