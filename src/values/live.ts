/**
 * Live values, such as addresses and streams, stay in their process, and only a reference to them is sent. A connection
 * passes these hooks to the codec. Stores and pages have none, so they neither write nor read such a reference.
 * @module
 */

import type { ValueType } from "./built_ins.ts";

/** Takes large parts out of a text. Each `take` returns the tag for the part, or `undefined` to leave it. */
export interface RawParts {
  /** Returns the type of a typed array, and `undefined` for any other object. */
  typeOf(part: object): ValueType | undefined;
  takeBytes(typeName: string, bytes: Uint8Array | ArrayBuffer): Record<string, number> | undefined;
  takeString(text: string): Record<string, number> | undefined;
}

/** Writes the references of one payload. */
export interface LiveWriter {
  /** Set if the payload may be raw. */
  readonly raw: RawParts | undefined;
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
