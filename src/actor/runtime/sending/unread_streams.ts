/**
 * The sources of reply streams that their caller has dropped without a read. The ask's signal must still cancel them,
 * but must not keep them in memory, because it may never abort.
 * @module
 */

import { onAbort } from "../../../base/waiting/abort_listeners.ts";
import { ignore } from "../../../base/waiting/ignore.ts";

const bySignal: WeakMap<AbortSignal, UnreadStreams> = new WeakMap();

/** Cancels a source when `signal` aborts, unless it has a reader by then, or nothing else refers to it. */
export function cancelAtAbort(source: ReadableStream, signal: AbortSignal): void {
  if (signal.aborted) return;
  if (!bySignal.has(signal)) bySignal.set(signal, new UnreadStreams(signal));
  bySignal.get(signal)!.add(source);
}

/** The unread sources of one signal. */
class UnreadStreams {
  /** An actor may list the same stream in any number of replies. */
  readonly #known: WeakSet<ReadableStream> = new WeakSet();
  #sources: WeakRef<ReadableStream>[] = [];
  #sweepAt = 0;

  constructor(signal: AbortSignal) {
    onAbort(signal, () => this.#cancel(signal.reason));
  }

  add(source: ReadableStream): void {
    if (this.#known.has(source)) return;
    this.#known.add(source);
    if (this.#sources.length >= this.#sweepAt) {
      this.#sources = this.#sources.filter((one) => one.deref() !== undefined);
      this.#sweepAt = 2 * this.#sources.length;
    }
    this.#sources.push(new WeakRef(source));
  }

  #cancel(reason: unknown): void {
    for (const one of this.#sources.splice(0)) {
      const source = one.deref();
      if (source?.locked === false) source.getReader().cancel(reason).catch(ignore("No reader is left"));
    }
  }
}
