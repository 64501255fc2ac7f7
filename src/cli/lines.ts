/**
 * Splits a stream of bytes into lines.
 * @module
 */

/** The lines of a text in UTF-8. A last line without a line feed is left out, because it may be incomplete. */
export async function* linesOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  const decoder = new TextDecoder();
  let rest = "";
  for await (const chunk of chunks) {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split("\n");
    rest = lines.pop()!;
    yield* lines;
  }
}
