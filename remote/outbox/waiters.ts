/**
 * Code that waits for a change in an outbox, without a message in its queues.
 * @module
 */

/** The waiters of one outbox. */
export class OutboxWaiters {
  readonly #checks: Set<() => void> = new Set();
  readonly #forCredit: Map<string, PromiseWithResolvers<void>> = new Map();

  /** Resolves when `isDone` holds. It is checked whenever a message is written, accepted, answered or lost. */
  until(isDone: () => boolean): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const check = () => {
      if (!isDone()) return;
      this.#checks.delete(check);
      resolve();
    };
    this.#checks.add(check);
    check();
    return promise;
  }

  /** Checks the conditions of {@linkcode until}. */
  check(): void {
    if (this.#checks.size > 0) { for (const check of this.#checks) check(); }
  }

  /** Resolves when the actor of that name may have more credit. Messages to other actors cost this waiter nothing. */
  forCredit(name: string): Promise<void> {
    const waiter = this.#forCredit.get(name) ?? Promise.withResolvers<void>();
    this.#forCredit.set(name, waiter);
    return waiter.promise;
  }

  /** Ends the wait for the credit of one actor. */
  wake(name: string): void {
    this.#forCredit.get(name)?.resolve();
    this.#forCredit.delete(name);
  }

  /** Ends all waits for credit. */
  wakeAll(): void {
    for (const name of this.#forCredit.keys()) this.wake(name);
  }
}
