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

/** An incomplete chunk. */
interface Join {
  readonly since: number;
  bytes: number;
  /** Its bytes per ms when it last grew, so that a pause does not make it look slow. */
  pace: number;
}

/** Added to the age of a chunk, whose first pieces may have been queued and are then taken at once. */
const PACE_MS = 100;

/** Counts three amounts, each against the same limit: first credits, shares, and incomplete chunks. */
export class StreamBudget {
  /** The first credits of the open streams, and what ended ones hold beyond their shares. */
  reserved = 0;
  /** What the windows have beyond their first credits. */
  shared = 0;
  readonly #bytesMax: number;
  /** The incomplete chunks, oldest first. */
  readonly #joiners: Map<Joiner, Join> = new Map();
  readonly #paused: Set<Joiner> = new Set();
  #joinedBytes = 0;
  /** It keeps its place until its chunk is complete, or any number of chunks could exceed the limit. */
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
   * grow: the two oldest, so that each gets its turn, and the fastest, so that slow senders hold up nobody.
   */
  mayJoin(joiner: Joiner): boolean {
    if (this.#joinedBytes < this.#bytesMax || this.#chosen().includes(joiner)) return true;
    this.#paused.add(joiner);
    return false;
  }

  /** Counts bytes that were added to an incomplete chunk. */
  addJoined(joiner: Joiner, bytes: number, now: number): void {
    const join = this.#joiners.get(joiner) ?? { since: now, bytes: 0, pace: 0 };
    this.#joiners.set(joiner, join);
    join.bytes += bytes;
    join.pace = join.bytes / (now - join.since + PACE_MS);
    this.#joinedBytes += bytes;
  }

  /** Releases a chunk that is complete or was dropped, and returns the paused streams that may go on. */
  endJoin(joiner: Joiner): Joiner[] {
    this.#joinedBytes -= this.#joiners.get(joiner)?.bytes ?? 0;
    this.#joiners.delete(joiner);
    if (joiner === this.#fastest) this.#fastest = undefined;
    this.#paused.delete(joiner);
    const next = this.#joinedBytes < this.#bytesMax ? [...this.#paused] : this.#chosen();
    return next.filter((one) => this.#paused.delete(one));
  }

  #chosen(): Joiner[] {
    const oldest = this.#joiners.keys().take(2).toArray();
    this.#fastest ??= this.#joiners.entries().drop(2).toArray().sort(([, a], [, b]) => b.pace - a.pace)[0]?.[0];
    return this.#fastest === undefined ? oldest : [...oldest, this.#fastest];
  }
}
