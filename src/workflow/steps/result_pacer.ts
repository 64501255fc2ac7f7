/**
 * Applies backpressure to steps that produce large results faster than the store commits them. An uncommitted result is
 * in memory several times: as the outcome, as the decoded value, and in the texts of its events and tells.
 *
 * @module
 */

import { Semaphore } from "../../base/waiting/semaphore.ts";
import { bulkLength } from "../../durable/memory/memory_pressure.ts";

/** A reservation that allows large step results to be delivered to the workflow function and committed. */
export interface ResultReservation {
  /** Resolves when the reservation is granted or ended. Undefined if it was granted immediately. */
  readonly granted: Promise<void> | undefined;
  /** Releases the reservation. Call it once, when the commit has succeeded or failed. */
  end(): void;
}

/** Limits the total size of one kind's large results that are being committed. It never waits for a step. */
export class ResultPacer {
  #budget: Semaphore | undefined;

  /** Requests a reservation for results of `length` characters. */
  enter(length: number): ResultReservation {
    const budget = this.#budget ??= new Semaphore(bulkLength() / 2);
    const waiter = budget.enter(false, length);
    return {
      granted: waiter?.granted,
      end: () => {
        if (waiter !== undefined) budget.admit(waiter);
        budget.release(length);
      },
    };
  }

  /** Resolves when all currently queued reservations are granted. Returns undefined if none is queued. */
  caughtUp(): Promise<void> | undefined {
    return this.#budget?.waiting ? this.#budget.enter(false, 0)?.granted : undefined;
  }
}
