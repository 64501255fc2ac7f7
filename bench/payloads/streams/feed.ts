/**
 * The stream that each contender serves.
 *
 * @module
 */

/** What a client asks for. */
export interface Feed {
  readonly kind: "bytes" | "objects";
  readonly chunks: number;
}

/** Asks the server for a stream. Bytes may arrive in other chunks than they were sent in. */
export type Open = (feed: Feed) => Promise<AsyncIterable<unknown>> | AsyncIterable<unknown>;

export const CHUNK_BYTES = 65_536;

const CHUNK = crypto.getRandomValues(new Uint8Array(CHUNK_BYTES));

export function sourceOf({ kind, chunks }: Feed): ReadableStream<unknown> {
  let n = 0;
  return new ReadableStream({
    pull(controller): void {
      if (n++ < chunks) controller.enqueue(kind === "bytes" ? CHUNK : { n, token: "hello" });
      else controller.close();
    },
  });
}
