/**
 * The callers that wait for the end of a workflow of this process, or for its reply.
 * @module
 */

import type { Clock, ClockTimer } from "../../base/clock.ts";
import { onAbort } from "../../base/waiting/abort_listeners.ts";
import { NotStoredError } from "../../keyed/errors.ts";
import { RETRY } from "../../keyed/limits.ts";
import { mailboxClosedError } from "../../keyed/actors/loaded_actors.ts";

/** Wakes a waiting caller with the awaited value, or without one to make it check again. */
type Wake<T> = (found?: T) => void;

/** The callers waiting for a workflow's result or reply, indexed by workflow and by reply id (`ticket`). */
export class ResultWaiters<T> {
  readonly #clock: Clock;
  readonly #waiting: Map<string, Map<Wake<T>, number | undefined>> = new Map();
  /** The promises of `untilAwaited`. */
  readonly #unawaited: Map<string, PromiseWithResolvers<void>> = new Map();
  #isClosed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls `check` now and after each wake-up, until it finds something. Returns nothing if `signal` aborts first. */
  async wait(
    entityId: string,
    check: () => Promise<T | undefined>,
    { ticket, signal }: { readonly ticket?: number; readonly signal: AbortSignal | undefined },
  ): Promise<T | undefined> {
    for (;;) {
      // After `close()`, nothing would wake this caller.
      if (this.#isClosed) throw mailboxClosedError(entityId, "the entities are closed");
      const { promise: woken, resolve: wake } = Promise.withResolvers<T | undefined>();
      const waiting = this.#waiting.get(entityId) ?? new Map();
      this.#waiting.set(entityId, waiting.set(wake, ticket));
      this.#unawaited.get(entityId)?.resolve();
      this.#unawaited.delete(entityId);
      const forget = signal && onAbort(signal, () => wake(undefined));
      let retry: ClockTimer | undefined;
      try {
        const found = await check() ?? (signal?.aborted ? undefined : await woken);
        if (found !== undefined || signal?.aborted) return found;
      } catch (error) {
        if (!(error instanceof NotStoredError) || this.#isClosed || signal?.aborted) throw error;
        // The read was queued behind a commit that the store rejected. The workflow continues, and so does the wait.
        retry = this.#clock.schedule(RETRY.minMs, () => wake(undefined));
        await woken;
      } finally {
        retry?.cancel();
        forget?.();
        waiting.delete(wake);
        if (waiting.size === 0) this.#waiting.delete(entityId);
      }
    }
  }

  /** Resolves when a caller begins to wait for a workflow. Returns undefined if one is waiting. */
  untilAwaited(entityId: string): Promise<void> | undefined {
    if (this.#waiting.has(entityId)) return undefined;
    const awaited = this.#unawaited.get(entityId) ?? Promise.withResolvers<void>();
    this.#unawaited.set(entityId, awaited);
    return awaited.promise;
  }

  /** Wakes the callers waiting for a workflow. With a `ticket`, wakes only those waiting for that reply. */
  wake(entityId: string, { found, ticket }: { readonly found?: T; readonly ticket?: number | undefined }): void {
    this.#waiting.get(entityId)?.forEach((own, wake) => (ticket === undefined || ticket === own) && wake(found));
  }

  /** Fails all waits. */
  close(): void {
    this.#isClosed = true;
    for (const entityId of this.#waiting.keys()) this.wake(entityId, {});
  }
}
