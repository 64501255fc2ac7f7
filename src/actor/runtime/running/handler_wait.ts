/**
 * Waits for user code, with a time limit.
 * @module
 */

import { type Clock, type ClockTimer, queueRealMicrotask } from "../../../base/clock.ts";

/** The result of a wait when the user code did not settle in time. */
export const ABANDONED: unique symbol = Symbol("abandoned");

/** Receives the results of promises, one at a time. Each leads to exactly one call of `fulfilled` or `rejected`. */
export interface Waiting {
  /** The promise has resolved. */
  fulfilled(value: unknown): void;
  /** The promise has rejected, or has timed out with {@linkcode ABANDONED}. */
  rejected(error: unknown): void;
  /** The promise has resolved after it was abandoned. */
  fulfilledLate?(value: unknown): void;
  /** The promise has rejected after it was abandoned. */
  rejectedLate(error: unknown): void;
}

const { then } = Promise.prototype;

/**
 * Waits for the promises of one actor's handlers and hooks, one at a time, within a limit that may be set while the
 * wait is in progress.
 */
export class HandlerWait {
  readonly #clock: Clock;
  readonly #waiting: Waiting;
  /** The deadline for the current wait and all later ones. */
  #until = Infinity;
  /** An additional deadline for the current wait only. */
  #currentUntil = Infinity;
  /** How long each wait may take. */
  #eachMs = Infinity;
  /** When the current wait began; -1 if there is none. */
  #busySince = -1;
  #timer: ClockTimer | undefined;
  /** The promise callbacks, which are reused until a promise is abandoned. */
  #listener: PromiseCallbacks | undefined;

  /** Starts without a limit. */
  constructor(clock: Clock, waiting: Waiting) {
    this.#clock = clock;
    this.#waiting = waiting;
  }

  /** How long in ms the current promise has been waited for. */
  get busyMs(): number | undefined {
    return this.#busySince < 0 ? undefined : this.#clock.now() - this.#busySince;
  }

  /** Whether a promise is waited for. */
  get isBusy(): boolean {
    return this.#busySince >= 0;
  }

  /** Whether this object is in its initial state, so that it can be discarded. */
  get isBlank(): boolean {
    return !this.isBusy && this.#until === Infinity && this.#eachMs === Infinity;
  }

  /** Whether the limit has passed. Synchronous turns set no timer, so the loop must check this. */
  get isOver(): boolean {
    return this.#until < Infinity && this.#clock.now() >= this.#until;
  }

  /** Milliseconds until the limit of all waits. */
  get leftMs(): number {
    return this.#until - this.#clock.now();
  }

  /** Waits until `promise` settles, or the limit is reached; {@linkcode busyMs} counts from `since`. */
  wait(promise: PromiseLike<unknown>, since: number = this.#clock.now()): void {
    this.#busySince = since;
    const { fulfilled, rejected } = this.#listener ??= new PromiseCallbacks(this, this.#waiting);
    follow(promise, fulfilled, rejected);
    if (this.#eachMs < Infinity) this.limitCurrent(this.#eachMs);
    else if (this.#until < Infinity) this.#armTimer();
  }

  /** Sets a deadline `ms` from now for the current wait and all later ones, unless there is an earlier deadline. */
  limit(ms: number): void {
    if (ms === Infinity) return;
    this.#until = Math.min(this.#until, this.#clock.now() + ms);
    if (this.isBusy) this.#armTimer();
  }

  /** Sets a deadline `ms` from now for the current wait, if any, unless there is an earlier deadline. */
  limitCurrent(ms: number): void {
    if (ms === Infinity || !this.isBusy) return;
    this.#currentUntil = Math.min(this.#currentUntil, this.#clock.now() + ms);
    this.#armTimer();
  }

  /** Gives the current wait `ms` from now, and each that follows `ms` from its start. */
  limitEach(ms: number): void {
    this.#eachMs = Math.min(this.#eachMs, ms);
    this.limitCurrent(ms);
  }

  /** Removes the limits. */
  renew(): void {
    this.#until = this.#eachMs = Infinity;
  }

  /** Removes the limits, including that of the current wait. */
  lift(): void {
    this.renew();
    this.#cancelTimer();
  }

  /** Ends the current wait, and cancels its timer. */
  end(): void {
    this.#busySince = -1;
    this.#cancelTimer();
  }

  #cancelTimer(): void {
    if (this.#timer === undefined) return;
    this.#timer.cancel();
    this.#timer = undefined;
    this.#currentUntil = Infinity;
  }

  #armTimer(): void {
    this.#timer?.cancel();
    const leftMs = Math.min(this.#until, this.#currentUntil) - this.#clock.now();
    if (leftMs <= 0) this.#giveUp();
    else this.#timer = this.#clock.schedule(leftMs, () => this.#giveUp());
  }

  #giveUp(): void {
    this.#listener!.handlerWait = undefined;
    this.#listener = undefined;
    this.#currentUntil = Infinity;
    this.end();
    // Deferred, so that the caller of `limit` or `wait` is not re-entered.
    queueRealMicrotask(() => this.#waiting.rejected(ABANDONED));
  }
}

/** Calls back when `promise` has settled. Like `await`, it ignores a `then` that was overridden on a native promise. */
function follow(
  promise: PromiseLike<unknown>,
  fulfilled: PromiseCallbacks["fulfilled"],
  rejected: PromiseCallbacks["rejected"],
): void {
  try {
    // V8 inlines this call, but not the general one.
    const isNative = (promise as object).constructor === Promise && promise.then === then;
    if (isNative) return void promise.then(fulfilled, rejected);
  } catch {
    // The value only looks like a promise. It may be a proxy of one.
  }
  then.call(Promise.resolve(promise), fulfilled, rejected);
}

/** Reusable promise callbacks. */
class PromiseCallbacks {
  /** The owner; undefined once the promise was abandoned. */
  handlerWait: HandlerWait | undefined;
  readonly fulfilled: (value: unknown) => void;
  readonly rejected: (error: unknown) => void;

  constructor(handlerWait: HandlerWait, waiting: Waiting) {
    this.handlerWait = handlerWait;
    // Assigned to the fields directly, V8 would allocate these as long-lived, and keep an ended actor alive with them.
    const fulfilled = (value: unknown): void => {
      if (this.handlerWait === undefined) return waiting.fulfilledLate?.(value);
      this.handlerWait.end();
      waiting.fulfilled(value);
    };
    const rejected = (error: unknown): void => {
      if (this.handlerWait === undefined) return waiting.rejectedLate(error);
      this.handlerWait.end();
      waiting.rejected(error);
    };
    this.fulfilled = fulfilled;
    this.rejected = rejected;
  }
}
