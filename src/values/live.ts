/**
 * Live values, such as addresses and streams, stay in their process, and only a reference to them is sent. A connection
 * passes these hooks to the codec. Stores and pages have none, so they neither write nor read such a reference.
 * @module
 */

/** Writes the references of one payload. */
export interface LiveWriter {
  /** Returns the tag that stands for an object, or `undefined` if it is not a live value. Throws to refuse it. */
  tagOf(part: object): Record<string, unknown> | undefined;
}

/** Reads the references of one payload. */
export interface LiveReader {
  /** Returns the decoder for a tag, or `undefined` if no live value has that name. */
  typeNamed(name: string): { decode(data: unknown): unknown } | undefined;
}

/** What to write in place of a stream, or of a value like one, where it is refused. `JsonLoss` says the same. */
export const REMEDIES = {
  ReadableStream: "only a protocol() carries streams; elsewhere, use an array or one message for each chunk",
  WritableStream: "a protocol() carries the readable side of a TransformStream",
  Generator: "a protocol() carries ReadableStream.from(it)",
  Blob: "use its bytes(), or in a protocol() its stream()",
  Response: "use its bytes(), or in a protocol() its body",
} as const;

/** Returns the remedy for a refused object, if its kind has one. */
export function remedyFor(value: object): string | undefined {
  if (value instanceof ReadableStream) return REMEDIES.ReadableStream;
  if ("getWriter" in value) return REMEDIES.WritableStream;
  if ("arrayBuffer" in value) return "bodyUsed" in value ? REMEDIES.Response : REMEDIES.Blob;
  return "next" in value && "throw" in value ? REMEDIES.Generator : undefined;
}
