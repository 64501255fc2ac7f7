/**
 * Batches the work of concurrent callers, so that they share one round trip and one disk flush.
 * @module
 */

import type { Clock } from "../../../clock.ts";

/** What a {@linkcode Batcher} needs. */
export interface BatcherOptions<Item, Result> {
  readonly clock: Clock;
  /** Processes a batch, and returns the results in the order of the items. It must not reject. */
  readonly act: (items: readonly Item[]) => Promise<readonly Result[]>;
  /** How large an item is. */
  readonly sizeOf: (item: Item) => number;
  /** The maximum size of a batch. A larger item forms a batch of its own. */
  readonly sizeMax: number;
}

/** A queued item and its caller. */
interface Waiting<Item, Result> {
  readonly item: Item;
  readonly resolve: (result: Result) => void;
}

/** The most macrotasks to wait for a batch to fill. */
const MACROTASKS_MAX = 3;

/** Runs one batch at a time. Items that arrive meanwhile go into the next one. */
export class Batcher<Item, Result> {
  readonly #options: BatcherOptions<Item, Result>;
  readonly #waiting: Waiting<Item, Result>[] = [];
  #isBusy = false;

  constructor(options: BatcherOptions<Item, Result>) {
    this.#options = options;
  }

  /** Adds an item to the next batch, and resolves with its result. */
  add(item: Item): Promise<Result> {
    const { promise, resolve } = Promise.withResolvers<Result>();
    this.#waiting.push({ item, resolve });
    if (!this.#isBusy) this.#run();
    return promise;
  }

  async #run(): Promise<void> {
    const { act } = this.#options;
    this.#isBusy = true;
    for (let expected = Infinity; this.#waiting.length > 0;) {
      await this.#gather(expected);
      const next = this.#next();
      const results = await act(next.map(({ item }) => item));
      expected = next.length + this.#waiting.length;
      for (const [at, { resolve }] of next.entries()) resolve(results[at]!);
    }
    this.#isBusy = false;
  }

  /**
   * Waits briefly for more items. Callers that were answered together usually come back together, so waiting for them
   * saves every second round trip.
   */
  async #gather(expected: number): Promise<void> {
    const { clock } = this.#options;
    for (let macrotasks = 0; macrotasks < MACROTASKS_MAX && this.#waiting.length < expected; macrotasks++) {
      await clock.yield();
    }
  }

  #next(): readonly Waiting<Item, Result>[] {
    const { sizeOf, sizeMax } = this.#options;
    let size = 0;
    const end = this.#waiting.findIndex(({ item }, at) => (size += sizeOf(item)) > sizeMax && at > 0);
    return this.#waiting.splice(0, end === -1 ? Infinity : end);
  }
}
