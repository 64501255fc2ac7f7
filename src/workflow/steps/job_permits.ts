/**
 * The permits of one job of a queue without `maxSteps`. It has one of its own, so that it never waits for other jobs.
 * Its further steps share the permits of the kind's fan-outs.
 * @module
 */

import type { Semaphore, SemaphoreWaiter } from "../../base/waiting/semaphore.ts";
import type { PermitRank, StepPermits } from "./step_permits.ts";

/** What an attempt needs of its permits. */
export type Permits = Pick<JobPermits, "request" | "acquire" | "leave" | "release">;

export class JobPermits {
  /** Has no limit, and only counts. */
  readonly #all: StepPermits;
  readonly #shared: Semaphore;
  #waiters: Set<SemaphoreWaiter> | undefined;
  /** The running and the waiting attempts. */
  #size = 0;

  constructor(all: StepPermits, shared: Semaphore) {
    this.#all = all;
    this.#shared = shared;
  }

  request(rank: PermitRank, task: object): SemaphoreWaiter | undefined {
    this.#all.request(rank, task);
    const waiter = this.#size++ === 0 ? undefined : this.#shared.enter();
    if (waiter !== undefined) (this.#waiters ??= new Set()).add(waiter);
    return waiter;
  }

  acquire(): Promise<void> | undefined {
    const waiter = this.request("begun", this);
    return waiter?.granted.then(() => void this.leave(waiter, this));
  }

  leave(waiter: SemaphoreWaiter, task: object): boolean {
    this.#waiters!.delete(waiter);
    if (!this.#shared.leave(waiter)) return false;
    this.#size--;
    this.#all.release(task);
    return true;
  }

  release(task: object): void {
    this.#all.release(task);
    if (--this.#size === 0) return;
    if (this.#size === this.#waiters?.size) this.#shared.admit(this.#waiters.values().next().value!);
    this.#shared.release();
  }
}
