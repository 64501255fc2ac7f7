/**
 * Lets some things run at a time, and others wait for their turn.
 * @module
 */

import { Queue } from "../internal/queue.ts";

/** See the module. */
export class Limit {
  readonly #most: number;
  readonly #waiting: Queue<() => void> = new Queue();
  #running = 0;

  /** Lets so many run at a time. */
  constructor(most: number) {
    this.#most = most;
  }

  /** How many run or wait. */
  get size(): number {
    return this.#running + this.#waiting.length;
  }

  /** Runs something when it is its turn. */
  async run<T>(act: () => Promise<T>): Promise<T> {
    if (this.#running === this.#most) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    else this.#running++;
    try {
      return await act();
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#running--;
      else next();
    }
  }
}
