/**
 * Measures how quickly the store takes the turns of one shard.
 * @module
 */

/**
 * Measures the speed of a shard's last two commits. One commit alone would mislead, because small and large commits
 * often alternate.
 */
export class CommitSpeedMeter {
  /** How long the quickest commit took. It is infinite before the first. */
  quickestMs: number = Number.POSITIVE_INFINITY;
  #last = { turns: 0, ms: 0 };
  #previous = this.#last;
  /** When the commit in flight began. */
  #begunAt = Infinity;

  /** How long each of the last two commits took at least. A single stall does not show here. */
  get sustainedMs(): number {
    return Math.min(this.#previous.ms, this.#last.ms);
  }

  /** A commit is handed to the store. */
  began(now: number): void {
    this.#begunAt = now;
  }

  /** The commit in flight has ended after `ms`, and has stored so many turns. */
  ended(ms: number, turns: number): void {
    this.#begunAt = Infinity;
    if (turns === 0) return;
    this.#previous = this.#last;
    this.#last = { turns, ms };
    this.quickestMs = Math.min(ms, this.quickestMs);
  }

  /** The time that each turn takes. It grows while a commit is late. */
  msPerTurn(now: number): number {
    const ms = Math.max(this.#previous.ms + this.#last.ms, now - this.#begunAt);
    return ms / Math.max(1, this.#previous.turns + this.#last.turns);
  }
}
