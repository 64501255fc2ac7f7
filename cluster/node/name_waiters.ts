/**
 * Waiting for actors to be registered.
 * @module
 */

import { onAbort } from "../../src/actor/spi.ts";

interface Waiter<T> extends PromiseWithResolvers<T> {
  readonly count: number;
}

/** The pending waits, by actor name. */
export class NameWaiters<T> {
  readonly #waiters: Map<string, Set<Waiter<T>>> = new Map();
  #closed: { readonly reason: unknown } | undefined;

  /** Waits until `count` actors have a name. Rejects with the reason of `signal` or `close`, if either comes first. */
  async wait(name: string, count: number, signal: AbortSignal | undefined): Promise<T> {
    signal?.throwIfAborted();
    if (this.#closed !== undefined) throw this.#closed.reason;
    const waiter = { ...Promise.withResolvers<T>(), count };
    const waiters = this.#waiters.get(name) ?? new Set();
    this.#waiters.set(name, waiters.add(waiter));
    const stopListening = signal && onAbort(signal, () => waiter.reject(signal.reason));
    try {
      return await waiter.promise;
    } finally {
      stopListening?.();
      waiters.delete(waiter);
      if (waiters.size === 0 && this.#waiters.get(name) === waiters) this.#waiters.delete(name);
    }
  }

  /** Reports a registration. `countOf` counts the actors with that name, and is only called if there are waiters. */
  found(name: string, value: T, countOf: () => number): void {
    const waiters = this.#waiters.get(name);
    if (waiters === undefined) return;
    const count = countOf();
    for (const waiter of waiters) if (waiter.count <= count) waiter.resolve(value);
  }

  /** Rejects all pending and future waits. */
  close(reason: unknown): void {
    this.#closed = { reason };
    for (const waiters of this.#waiters.values()) for (const waiter of waiters) waiter.reject(reason);
  }
}
