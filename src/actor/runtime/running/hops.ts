/**
 * Lets idle actors pass a message on before the script or test that sent it continues.
 *
 * Each hop from one actor to the next is a read of a stream, and takes a microtask. Code that continued after the first
 * hop would overtake the message: it would read a stale answer, or shut the system down and drop the message.
 * @module
 */

import { AWAITED_HOPS_MAX } from "../../../base/limits.ts";

/** Delays the results of sends, in order, while messages are still passing from actor to actor. */
export class Hops {
  /** How many mailboxes wait for a read of their stream. */
  reading = 0;
  #held: (() => void)[] | undefined;
  #sent: Promise<"sent"> | undefined;

  /** Whether a result that is delivered now would overtake a message or an earlier result. */
  get arePending(): boolean {
    return this.reading > 0 || this.#held !== undefined;
  }

  /** Returns a tell's result, which resolves once pending mailbox reads finish. A burst of tells shares it. */
  sent(): Promise<"sent"> {
    return this.#sent ??= new Promise((resolve) => this.hold(resolve, "sent" as const));
  }

  /** Calls `settle` with `result` once pending mailbox reads finish, or after `AWAITED_HOPS_MAX` microtasks. */
  hold<T>(settle: (result: T) => unknown, result: T): void {
    if (this.#held === undefined) this.#releaseAfterHops(this.#held = []);
    this.#held.push(() => settle(result));
  }

  /** Delivers the held results now. */
  release(): void {
    const held = this.#held;
    if (held === undefined) return;
    this.#held = this.#sent = undefined;
    for (const settle of held) settle();
  }

  async #releaseAfterHops(held: readonly unknown[]): Promise<void> {
    for (let hops = 0; hops < AWAITED_HOPS_MAX; hops++) {
      await undefined;
      if (this.reading === 0) break;
    }
    if (this.#held === held) this.release();
  }
}
