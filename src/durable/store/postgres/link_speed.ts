/**
 * Adapts large statements to a slow link. A slow link and a dead connection are both silent, so a link counts as fast
 * until it has proved otherwise.
 * @module
 */

/** The slowest upload that is waited for, in characters per ms: on a fast link, and on the slowest. */
const UPLOAD_RATE = { fast: 1_000, least: 15 } as const;

/** Characters from which a statement or a reply can be late for its size. */
const LARGE_TRANSFER_LENGTH = 65_536;

/** Ms for which a link counts as slow after the last sign of that. Reads end sooner, because their limit costs time. */
const SLOW_KEPT_MS = { uploads: 600_000, reads: 120_000 } as const;

/** How a statement has used the link. */
export interface Transfer {
  /** The characters that were sent or received. */
  readonly length: number;
  readonly sentAt: number;
  readonly endedAt: number;
}

/** Says how much time the upload of a statement gets. */
export class UploadAllowance {
  readonly #silenceMs: number;
  readonly #onSlow: () => void;
  /** How many large statements have timed out one after another, and the last of them. */
  #timeouts = 0;
  #lastTimeout: Transfer | undefined;
  #slowUntil = -Infinity;

  /** A small statement gets `silenceMs`. `onSlow` is called when a large one has needed its extra time. */
  constructor(silenceMs: number, onSlow: () => void) {
    this.#silenceMs = silenceMs;
    this.#onSlow = onSlow;
  }

  /** The ms that a statement gets. A failover explains one timeout, so only further ones add time. */
  msFor(length: number, now: number): number {
    if (now > this.#slowUntil) this.#timeouts = 0;
    const rate = Math.max(UPLOAD_RATE.fast / 4 ** Math.max(0, this.#timeouts - 1), UPLOAD_RATE.least);
    return this.#silenceMs + length / rate;
  }

  /** A statement was given up. Those that were under way together count once. */
  timedOut(upload: Transfer): void {
    if (upload.length < LARGE_TRANSFER_LENGTH || upload.sentAt < (this.#lastTimeout?.endedAt ?? -Infinity)) return;
    this.#timeouts++;
    this.#lastTimeout = upload;
    this.#slowUntil = upload.endedAt + SLOW_KEPT_MS.uploads;
  }

  /** A statement was answered. */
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

/** Says how many reads a statement takes, so that its reply arrives before its connection is given up. */
export class ReadAllowance {
  readonly #targetMs: number;
  readonly #onSlow: () => void;
  #most = Infinity;
  #hasTimedOut = false;
  #slowUntil = -Infinity;

  /** `silenceMs` is the time that a statement gets. `onSlow` is called when a slow reply explains a timeout. */
  constructor(silenceMs: number, onSlow: () => void) {
    this.#targetMs = silenceMs / 2;
    this.#onSlow = onSlow;
  }

  /** The reads of the next statement. */
  mostAt(now: number): number {
    if (now > this.#slowUntil) [this.#most, this.#hasTimedOut] = [Infinity, false];
    return this.#most;
  }

  /** A statement with so many reads has failed, perhaps for the size of its reply. */
  timedOut(reads: number, now: number): void {
    this.#slowUntil = now + SLOW_KEPT_MS.reads;
    this.#hasTimedOut = true;
    this.#most = Math.min(this.#most, Math.ceil(reads / 16));
  }

  /** A statement has answered so many reads. A small reply that is late says nothing about the link. */
  answered(reads: number, { length, sentAt, endedAt }: Transfer, isRepeated: boolean): void {
    const ms = endedAt - sentAt;
    if (length >= LARGE_TRANSFER_LENGTH && ms > this.#targetMs) {
      this.#slowUntil = endedAt + SLOW_KEPT_MS.reads;
      this.#most = Math.max(1, Math.floor(reads * this.#targetMs / ms));
      if (isRepeated || this.#hasTimedOut) this.#onSlow();
    } else if (reads >= this.#most) this.#most *= 2;
  }
}
