/**
 * A semaphore that limits how many async functions run at once. The others wait in order.
 * @module
 */

import { Queue } from "../internal/queue.ts";

/** See the module. */
export class Semaphore {
  readonly #permits: number;
  readonly #waiting: Queue<() => void> = new Queue();
  #running = 0;

  /** Allows up to `permits` concurrent calls. */
  constructor(permits: number) {
    this.#permits = Math.floor(permits);
  }

  /** The number of running and waiting calls. */
  get size(): number {
    return this.#running + this.#waiting.length;
  }

  /** Runs `act` once a permit is free. */
  async run<T>(act: () => Promise<T>): Promise<T> {
    if (this.#running === this.#permits) await new Promise<void>((resolve) => this.#waiting.push(resolve));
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
