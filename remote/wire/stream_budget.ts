/**
 * Limits the memory of received streams: those of all connections of a server, or those of one client's connection.
 *
 * It limits credit, and never pauses reading, because then a stream that nobody reads would stop those that are read.
 * @module
 */

/** The credit that a stream starts with, in a message and in a reply. A server has not asked for what it gets. */
export const FIRST_CREDIT = { server: 4_096, client: 65_536 } as const;

/** Counts the open streams, and their shares. The window of a stream is its first credit and its share. */
export class StreamBudget {
  streams = 0;
  shares = 0;
  readonly #bytesMax: number;

  /** `bytesMax` applies to the first credits, and again to the shares. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Whether the first credit of one more stream in a message would be too much. */
  get isFull(): boolean {
    return this.streams * FIRST_CREDIT.server >= this.#bytesMax;
  }

  /**
   * How much of `bytes` a stream may have, if it has `own` already. This falls with the square of what is free, so
   * thousands of idle streams still leave room for a fast one.
   */
  shareOf(bytes: number, own: number): number {
    return Math.floor(Math.min(bytes, this.#bytesMax / 4) * (1 - (this.shares - own) / this.#bytesMax) ** 2);
  }
}
