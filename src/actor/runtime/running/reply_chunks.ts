/**
 * Adapts what the function of a `replyStream` returns: a web stream, a source of Node.js, or any iterable.
 * @module
 */

import { listenForErrors, sourceOf, type StreamSource } from "./stream_source.ts";

/** The source of a reply's chunks. */
export interface ReplyChunks<T> extends StreamSource<T> {
  /** Called if a chunk arrives after `cancel`, which the source may have missed. */
  cancelAgain?(): Promise<void>;
}

/** Starts to read. Throws a `TypeError` for a locked stream, and for a value that cannot be read. */
export function chunksOf<T>(result: unknown): ReplyChunks<T> {
  const items = Object(result);
  listenForErrors(items);
  if ("getReader" in items) return sourceOf(items);
  if (Symbol.asyncIterator in items) return "pipe" in items ? sourceOf(items) : chunksOfIterable(items);
  // `sourceOf` awaits the results of an iterator, so a synchronous one serves too.
  if (Symbol.iterator in items) return sourceOf({ [Symbol.asyncIterator]: () => items[Symbol.iterator]() });
  throw new TypeError("Cannot read a stream: the function of replyStream() must return a stream or an iterable");
}

/**
 * A cursor of `postgres` 3 misses a `return` during `next`, and keeps its connection unless it gets another. A correct
 * iterator could release its resource twice. So the call is repeated only after that cursor's irregular result, which
 * is no promise and has no `value`.
 */
function chunksOfIterable<T>(items: AsyncIterable<T>): ReplyChunks<T> {
  const iterator = items[Symbol.asyncIterator]();
  let mayMissReturn = false;
  const watched: AsyncIterator<T> = {
    next: () => iterator.next(),
    return() {
      const result = Object(iterator.return?.());
      mayMissReturn = result.done === true && !("value" in result);
      return result;
    },
  };
  return {
    ...sourceOf({ [Symbol.asyncIterator]: () => watched }),
    async cancelAgain() {
      if (mayMissReturn) await iterator.return!();
    },
  };
}
