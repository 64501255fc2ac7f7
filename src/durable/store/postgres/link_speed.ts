/**
 * Adapts timeouts and batch sizes to a slow network link. A slow link looks like a dead connection at first, so the
 * link is assumed to be fast until it proves otherwise.
 * @module
 */

/** The upload rate that timeouts allow for, in characters per millisecond: initially, and at the lowest. */
const UPLOAD_RATE = { fast: 1_000, least: 15 } as const;

/** The size in characters from which a delay may be due to the size of a statement or response. */
const LARGE_TRANSFER_LENGTH = 65_536;

/** How long a link counts as slow after the last evidence. Shorter for reads, whose limit reduces throughput. */
const SLOW_KEPT_MS = { uploads: 600_000, reads: 120_000 } as const;

/** The size and timing of one upload or download. */
export interface Transfer {
  /** The characters that were sent or received. */
  readonly length: number;
  readonly sentAt: number;
  readonly endedAt: number;
}

/** Computes the timeout of a statement from its size and the observed speed of the link. */
export class UploadAllowance {
  readonly #silenceMs: number;
  readonly #onSlow: () => void;
  /** How many large statements have timed out one after another, and the last of them. */
  #timeouts = 0;
  #lastTimeout: Transfer | undefined;
  #slowUntil = -Infinity;

  /** `silenceMs` is the base timeout. `onSlow` is called when a large statement has needed its extended timeout. */
  constructor(silenceMs: number, onSlow: () => void) {
    this.#silenceMs = silenceMs;
    this.#onSlow = onSlow;
  }

  /** The timeout for a statement of `length` characters. One timeout may be a failover, so only repeats extend it. */
  msFor(length: number, now: number): number {
    if (now > this.#slowUntil) this.#timeouts = 0;
    const rate = Math.max(UPLOAD_RATE.fast / 4 ** Math.max(0, this.#timeouts - 1), UPLOAD_RATE.least);
    return this.#silenceMs + length / rate;
  }

  /** Records that a statement timed out. Statements that were in flight together count as one timeout. */
  timedOut(upload: Transfer): void {
    if (upload.length < LARGE_TRANSFER_LENGTH || upload.sentAt < (this.#lastTimeout?.endedAt ?? -Infinity)) return;
    this.#timeouts++;
    this.#lastTimeout = upload;
    this.#slowUntil = upload.endedAt + SLOW_KEPT_MS.uploads;
  }

  /** Records that a statement succeeded, and updates whether the link counts as slow. */
  answered({ length, sentAt, endedAt }: Transfer): void {
    if (length < LARGE_TRANSFER_LENGTH || this.#timeouts === 0) return;
    const lateMs = endedAt - sentAt - length / UPLOAD_RATE.fast;
    const wasFailover = this.#timeouts === 1 && length >= this.#lastTimeout!.length;
    if (lateMs < 0 || wasFailover) this.#timeouts = 0;
    else if (lateMs > this.#silenceMs && this.#timeouts > 1) {
      this.#slowUntil = endedAt + SLOW_KEPT_MS.uploads;
      this.#onSlow();
    }
  }
}

/** Limits the number of reads per statement, so that the response arrives before the timeout. */
export class ReadAllowance {
  readonly #targetMs: number;
  readonly #onSlow: () => void;
  #most = Infinity;
  #hasTimedOut = false;
  #slowUntil = -Infinity;

  /** `silenceMs` is the statement timeout. `onSlow` is called when a slow response explains an earlier timeout. */
  constructor(silenceMs: number, onSlow: () => void) {
    this.#targetMs = silenceMs / 2;
    this.#onSlow = onSlow;
  }

  /** The maximum number of reads in the next statement. */
  mostAt(now: number): number {
    if (now > this.#slowUntil) [this.#most, this.#hasTimedOut] = [Infinity, false];
    return this.#most;
  }

  /** Lowers the limit after a statement with `reads` reads failed, possibly because its response was too large. */
  timedOut(reads: number, now: number): void {
    this.#slowUntil = now + SLOW_KEPT_MS.reads;
    this.#hasTimedOut = true;
    this.#most = Math.min(this.#most, Math.ceil(reads / 16));
  }

  /** Adjusts the limit after a successful statement. Only a large, late response indicates a slow link. */
  answered(reads: number, { length, sentAt, endedAt }: Transfer, isRepeated: boolean): void {
    const ms = endedAt - sentAt;
    if (length >= LARGE_TRANSFER_LENGTH && ms > this.#targetMs) {
      this.#slowUntil = endedAt + SLOW_KEPT_MS.reads;
      this.#most = Math.max(1, Math.floor(reads * this.#targetMs / ms));
      if (isRepeated || this.#hasTimedOut) this.#onSlow();
    } else if (reads >= this.#most) this.#most *= 2;
  }
}
