/**
 * One way to read a `ReadableStream` and any other async iterable.
 * @module
 */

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
      try {
        return await iterator.next();
      } catch (error) {
        broken = { error };
        throw error;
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

function isNodeStream(value: object): value is { destroy(): void } {
  const { pipe, destroy } = value as { pipe?: unknown; destroy?: unknown };
  return typeof pipe === "function" && typeof destroy === "function";
}
