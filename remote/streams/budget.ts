/**
 * Limits the memory of received streams: those of all connections of a server, or those of one client's connection.
 *
 * It limits credit, and never pauses reading, because then a stream that nobody reads would stop those that are read.
 * @module
 */

/** A stream whose reader waits for the rest of a chunk. */
interface Joiner {
  wake(): void;
}

/** The progress of a chunk whose pieces are being joined. */
interface IncompleteChunk {
  readonly startedAt: number;
  bytes: number;
  /** The chunk's average rate when it last grew, so that a wait for the budget does not make it look slow. */
  bytesPerMs: number;
}

/** Added to the age of a chunk. Its first pieces may have been queued, and would seem to arrive in no time. */
const EXTRA_AGE_MS = 100;

/** Counts three amounts, each against the same limit: first credits, shares, and incomplete chunks. */
export class StreamBudget {
  /** The first credits of the open streams, and what ended ones hold beyond their shares. */
  reserved = 0;
  /** What the windows have beyond their first credits. */
  shared = 0;
  readonly #bytesMax: number;
  /** The incomplete chunks, oldest first. */
  readonly #joiners: Map<Joiner, IncompleteChunk> = new Map();
  readonly #paused: Set<Joiner> = new Set();
  #joinedBytes = 0;
  /** The third stream that may exceed the limit. A faster one never displaces it, or memory would have no bound. */
  #fastest: Joiner | undefined;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Whether there is no first credit left for another stream. */
  get isFull(): boolean {
    return this.reserved >= this.#bytesMax;
  }

  /**
   * How much of `bytes` a stream may have as its share, in place of `own`. This falls with the square of what is free,
   * so thousands of idle streams still leave room for a fast one.
   */
  shareOf(bytes: number, own: number): number {
    return Math.floor(Math.min(bytes, this.#bytesMax / 4) * (1 - (this.shared - own) / this.#bytesMax) ** 2);
  }

  /**
   * Whether a stream may add to its incomplete chunk; if not, it is woken later. Beyond the limit only three chunks
   * grow: the two oldest, so that each gets its turn, and the fastest, which need not wait for slow senders.
   */
  mayJoin(joiner: Joiner): boolean {
    if (this.#joinedBytes < this.#bytesMax || this.#chooseGrowing().includes(joiner)) return true;
    this.#paused.add(joiner);
    return false;
  }

  /** Counts bytes that were added to an incomplete chunk. */
  addJoined(joiner: Joiner, bytes: number, now: number): void {
    const chunk = this.#joiners.get(joiner) ?? { startedAt: now, bytes: 0, bytesPerMs: 0 };
    this.#joiners.set(joiner, chunk);
    chunk.bytes += bytes;
    chunk.bytesPerMs = chunk.bytes / (now - chunk.startedAt + EXTRA_AGE_MS);
    this.#joinedBytes += bytes;
  }

  /** Releases a chunk that is complete or was dropped, and returns the paused streams that may go on. */
  endJoin(joiner: Joiner): Joiner[] {
    this.#joinedBytes -= this.#joiners.get(joiner)?.bytes ?? 0;
    this.#joiners.delete(joiner);
    this.#paused.delete(joiner);
    const isBelowLimit = this.#joinedBytes < this.#bytesMax;
    if (isBelowLimit || joiner === this.#fastest) this.#fastest = undefined;
    const next = isBelowLimit ? [...this.#paused] : this.#chooseGrowing();
    return next.filter((one) => this.#paused.delete(one));
  }

  /** Returns the streams whose chunks may grow beyond the limit. */
  #chooseGrowing(): Joiner[] {
    const oldest = this.#joiners.keys().take(2).toArray();
    if (this.#joiners.size <= 2) return oldest;
    if (this.#fastest === undefined || oldest.includes(this.#fastest)) {
      const younger = this.#joiners.entries().drop(2);
      [this.#fastest] = younger.reduce((best, next) => next[1].bytesPerMs > best[1].bytesPerMs ? next : best);
    }
    return [...oldest, this.#fastest];
  }
}
