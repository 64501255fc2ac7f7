/**
 * Reads text line by line.
 *
 * @module
 */

import { TextLineStream } from "@std/streams";

/** Decodes a stream of UTF-8 bytes and splits it into lines. */
export function toLines(bytes: ReadableStream<Uint8Array<ArrayBuffer>>): ReadableStream<string> {
  return bytes.pipeThrough(new TextDecoderStream()).pipeThrough(new TextLineStream());
}
