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

/** Counts three amounts, each against the same limit: first credits, shares, and incomplete chunks. */
export class StreamBudget {
  /** The first credits of the open streams, and what ended ones hold beyond their shares. */
  reserved = 0;
  /** What the windows have beyond their first credits. */
  shared = 0;
  readonly #bytesMax: number;
  /** The bytes of each incomplete chunk, oldest first. */
  readonly #joiners: Map<Joiner, number> = new Map();
  readonly #paused: Set<Joiner> = new Set();
  #joinedBytes = 0;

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
   * Whether a stream may add to its incomplete chunk; if not, it is woken later. Beyond the limit only the two oldest
   * chunks grow, so that one completes even if the other has a slow sender.
   */
  mayJoin(joiner: Joiner): boolean {
    if (this.#joinedBytes < this.#bytesMax || this.#oldest.includes(joiner)) return true;
    this.#paused.add(joiner);
    return false;
  }

  /** Counts bytes that were added to an incomplete chunk. */
  addJoined(joiner: Joiner, bytes: number): void {
    this.#joiners.set(joiner, (this.#joiners.get(joiner) ?? 0) + bytes);
    this.#joinedBytes += bytes;
  }

  /** Releases a chunk that is complete or was dropped, and returns the paused streams that may go on. */
  endJoin(joiner: Joiner): Joiner[] {
    this.#joinedBytes -= this.#joiners.get(joiner) ?? 0;
    this.#joiners.delete(joiner);
    this.#paused.delete(joiner);
    const next = this.#joinedBytes < this.#bytesMax ? [...this.#paused] : this.#oldest;
    return next.filter((one) => this.#paused.delete(one));
  }

  get #oldest(): Joiner[] {
    return this.#joiners.keys().take(2).toArray();
  }
}
