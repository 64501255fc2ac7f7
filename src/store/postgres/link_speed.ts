/**
 * Adapts timeouts and batch sizes to a slow network link. A slow link looks like a dead connection at first, so the
 * link is assumed to be fast until it proves otherwise.
 * @module
 */

/** The upload rate that timeouts allow for, in characters per millisecond: initially, and at the lowest. */
const UPLOAD_RATE = { fast: 1_000, least: 15 } as const;

/** The size in characters from which a delay may be due to the size of a statement or response. */
const LARGE_TRANSFER_LENGTH = 65_536;

/**
 * How long a link counts as slow after the last timeout or late response. The period is shorter for reads, because
 * limiting them reduces throughput.
 */
const SLOW_PERIOD_MS = { uploads: 600_000, reads: 120_000 } as const;

/** The size and timing of one upload or download. */
export interface Transfer {
  /** The characters that were sent or received. */
  readonly length: number;
  readonly sentAt: number;
  readonly endedAt: number;
}

/** Computes the timeout of a statement from its size and the observed speed of the link. */
export class UploadTimeouts {
  readonly #baseTimeoutMs: number;
  readonly #onSlow: () => void;
  /** How many large statements have timed out one after another, and the last of them. */
  #consecutiveTimeouts = 0;
  #lastTimeout: Transfer | undefined;
  #slowUntil = -Infinity;

  /** `baseTimeoutMs` is the base timeout. `onSlow` is called when a large statement has needed its extended timeout. */
  constructor(baseTimeoutMs: number, onSlow: () => void) {
    this.#baseTimeoutMs = baseTimeoutMs;
    this.#onSlow = onSlow;
  }

  /**
   * Returns the timeout for a statement of `length` characters. The assumed upload rate drops only after repeated
   * timeouts, because a single one may have been caused by a failover.
   */
  timeoutFor(length: number, now: number): number {
    if (now > this.#slowUntil) this.#consecutiveTimeouts = 0;
    const rate = Math.max(UPLOAD_RATE.fast / 4 ** Math.max(0, this.#consecutiveTimeouts - 1), UPLOAD_RATE.least);
    return this.#baseTimeoutMs + length / rate;
  }

  /** Records that a statement timed out. Statements that were in flight together count as one timeout. */
  timedOut(upload: Transfer): void {
    if (upload.length < LARGE_TRANSFER_LENGTH || upload.sentAt < (this.#lastTimeout?.endedAt ?? -Infinity)) return;
    this.#consecutiveTimeouts++;
    this.#lastTimeout = upload;
    this.#slowUntil = upload.endedAt + SLOW_PERIOD_MS.uploads;
  }

  /** Records that a statement succeeded, and updates whether the link counts as slow. */
  succeeded({ length, sentAt, endedAt }: Transfer): void {
    if (length < LARGE_TRANSFER_LENGTH || this.#consecutiveTimeouts === 0) return;
    const lateMs = endedAt - sentAt - length / UPLOAD_RATE.fast;
    const wasFailover = this.#consecutiveTimeouts === 1 && length >= this.#lastTimeout!.length;
    if (lateMs < 0 || wasFailover) this.#consecutiveTimeouts = 0;
    else if (lateMs > this.#baseTimeoutMs && this.#consecutiveTimeouts > 1) {
      this.#slowUntil = endedAt + SLOW_PERIOD_MS.uploads;
      this.#onSlow();
    }
  }
}

/** Limits the number of reads per statement, so that the response arrives before the timeout. */
export class ReadLimiter {
  readonly #targetMs: number;
  readonly #onSlow: () => void;
  #limit = Infinity;
  #hasTimedOut = false;
  #slowUntil = -Infinity;

  /** `baseTimeoutMs` is the statement timeout. `onSlow` is called when a slow response explains an earlier timeout. */
  constructor(baseTimeoutMs: number, onSlow: () => void) {
    this.#targetMs = baseTimeoutMs / 2;
    this.#onSlow = onSlow;
  }

  /** The maximum number of reads in the next statement. */
  limitAt(now: number): number {
    if (now > this.#slowUntil) [this.#limit, this.#hasTimedOut] = [Infinity, false];
    return this.#limit;
  }

  /** Lowers the limit after a statement with `reads` reads failed, possibly because its response was too large. */
  timedOut(reads: number, now: number): void {
    this.#slowUntil = now + SLOW_PERIOD_MS.reads;
    this.#hasTimedOut = true;
    this.#limit = Math.min(this.#limit, Math.ceil(reads / 16));
  }

  /** Adjusts the limit after a successful statement. Only a large, late response indicates a slow link. */
  succeeded(reads: number, { length, sentAt, endedAt }: Transfer, isRepeated: boolean): void {
    const ms = endedAt - sentAt;
    if (length >= LARGE_TRANSFER_LENGTH && ms > this.#targetMs) {
      this.#slowUntil = endedAt + SLOW_PERIOD_MS.reads;
      this.#limit = Math.max(1, Math.floor(reads * this.#targetMs / ms));
      if (isRepeated || this.#hasTimedOut) this.#onSlow();
    } else if (reads >= this.#limit) this.#limit *= 2;
  }
}
