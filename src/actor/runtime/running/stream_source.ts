/**
 * One way to read a `ReadableStream` and any other async iterable.
 * @module
 */

import { isCausedByPeer } from "../../../base/platform/accept_errors.ts";
import { ignore } from "../../../base/waiting/ignore.ts";

/** The part of a stream reader that an actor uses. */
export interface StreamSource<T> {
  read(): Promise<IteratorResult<T, unknown> | ReadableStreamReadResult<T>>;
  cancel(): Promise<void>;
  releaseLock(): void;
}

/** Begins to read. Throws a `TypeError` for a locked stream, and for a value that cannot be read. */
export function sourceOf<T>(items: ReadableStream<T> | AsyncIterable<T>): StreamSource<T> {
  if (typeof (items as Partial<ReadableStream<T>>)?.getReader === "function") {
    return (items as ReadableStream<T>).getReader();
  }
  if (typeof (items as Partial<AsyncIterable<T>>)?.[Symbol.asyncIterator] !== "function") {
    throw new TypeError("Cannot attach a stream: expected a ReadableStream or an async iterable");
  }
  const iterator = (items as AsyncIterable<T>)[Symbol.asyncIterator]();
  let broken: { readonly error: unknown } | undefined;
  return {
    read: async () => {
      for (;;) {
        try {
          return await iterator.next();
        } catch (error) {
          // A Deno listener is its own iterator. Unlike a generator, it can continue after it has thrown.
          // A session may have `accept` too, but no `addr`. Once its socket is reset, it throws at every call.
          if ("accept" in iterator && "addr" in iterator && isCausedByPeer(error)) continue;
          broken = { error };
          throw error;
        }
      }
    },
    cancel: async () => {
      // As with a `ReadableStream`, cancelling a broken source gives its error, which no callback has received.
      if (broken !== undefined) throw broken.error;
      // The iterator of a Node.js stream would destroy it too, but only once its next chunk has come.
      if (isNodeStream(items)) items.destroy();
      await iterator.return?.();
    },
    releaseLock: () => {},
  };
}

/** The sources that have the listener of `listenForErrors`. An actor may attach the same one after each restart. */
const listenedTo: WeakSet<object> = new WeakSet();

/**
 * Gives a Node.js stream or a `readline` a permanent listener for `error`. Without a listener, that event ends the
 * process, and their iterators listen only between `next` and `return`.
 */
export function listenForErrors(source: object): void {
  const emitter = Object(source);
  // Streams and the lines of `readline` serve one reader. Other emitters may be shared, so their errors are left alone.
  const hasOneReader = typeof emitter.on === "function" && ("pipe" in emitter || "input" in emitter);
  if (!hasOneReader || listenedTo.has(emitter)) return;
  listenedTo.add(emitter);
  emitter.on("error", ignore("While there is a reader, the iterator throws the error"));
}

function isNodeStream(value: object): value is { destroy(): void } {
  const { pipe, destroy } = value as { pipe?: unknown; destroy?: unknown };
  return typeof pipe === "function" && typeof destroy === "function";
}
