/**
 * Lets the program's code share the event loop where the scheduler of actors does not see it, because Cinema calls it
 * after a wait. One permit or one answer of the store can begin hundreds of such pieces in the same macrotask.
 * @module
 */

import { type Clock, type ClockTimer, isFaked } from "../../clock.ts";
import { Queue } from "../../internal/data/queue.ts";

/** Ms after which no further piece begins. It is long enough that pieces which do nothing seldom rest. */
const SLICE_MS = 20;

/** A commit or a join takes many turns of the event loop, so a rest lasts for a share of the slice before it. */
const REST = { share: 0.1, maxMs: 50 } as const;

/**
 * Makes pieces of one sort, such as steps, rest when they have used up a slice of time. The pieces of a kind keep their
 * order, and the kinds take turns, so that one which computes holds up no other for long.
 */
export class TimeSlices {
  #clock: Clock | undefined;
  /** When the first piece since the last turn of the event loop began. */
  #since: number | undefined;
  /** The pieces that wait, by kind. The first kind has the next slice. */
  readonly #waiting: Map<string, Queue<() => void>> = new Map();
  #rest: ClockTimer | undefined;

  /** Without a clock nothing waits, as suits virtual time. */
  constructor(clock: Clock | undefined) {
    this.#clock = clock;
  }

  /** Whether any piece waits. */
  get isBehind(): boolean {
    return this.#waiting.size > 0;
  }

  /** Returns nothing if a piece may begin now. Otherwise it must begin as soon as the promise resolves. */
  wait(kind: string): Promise<void> | undefined {
    if (!this.isBehind && !this.#restIfSpent()) return undefined;
    const queue = this.#waiting.get(kind) ?? new Queue();
    this.#waiting.set(kind, queue);
    return new Promise((begin) => queue.push(begin));
  }

  /** Ends all waits, so that no timer is left. */
  close(): void {
    this.#clock = undefined;
    this.#rest?.cancel();
    this.#beginWaiting();
  }

  /** Begins a rest if the slice is used up, and returns whether it has. */
  #restIfSpent(): boolean {
    const clock = this.#clock;
    if (clock === undefined || isFaked(clock)) return false;
    const now = clock.now();
    if (this.#since === undefined) {
      this.#since = now;
      clock.yield().then(() => this.#since = undefined);
    }
    const usedMs = now - this.#since;
    if (usedMs < SLICE_MS) return false;
    this.#rest = clock.schedule(Math.min(usedMs * REST.share, REST.maxMs), () => {
      // The runtime may count the rest from the start of the slice. Sockets still get their turn before the next one.
      clock.yield().then(() => this.#beginWaiting());
    });
    return true;
  }

  async #beginWaiting(): Promise<void> {
    for (const [kind, queue] of this.#waiting) {
      if (this.#restIfSpent()) return;
      let isResting = false;
      while (queue.length > 0 && !isResting) {
        // The piece runs before this function goes on.
        await queue.shift()!();
        isResting = queue.length > 0 && this.#restIfSpent();
      }
      this.#waiting.delete(kind);
      if (isResting) return void this.#waiting.set(kind, queue);
    }
  }
}
