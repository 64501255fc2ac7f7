/**
 * Allocates small payloads as views of a shared buffer, the slab: an allocation costs about 300 ns and a view 60 ns.
 * @module
 */

/** A slab stays in memory as long as any of its payloads. */
const SLAB_BYTES = 8_192;

/** Larger payloads get a buffer of their own, so that a few of them do not waste most of a shared one. */
export const PIECE_BYTES_MAX = 1_024;

/** Up to this size, the slab's own code is faster than `encodeInto` or a writer's `finish`. */
const SHORT_BYTES_MAX = 128;

/** Up to this size, a loop copies faster than `set()` with a view. */
const COPY_LOOP_BYTES_MAX = 48;

const UTF8 = new TextEncoder();

/** Hands out views of one buffer after another. */
export class Slab {
  #buffer = new ArrayBuffer(0);
  #used = 0;

  allocate(length: number): Uint8Array {
    // `byteLength` is also 0 after a handler has transferred the buffer of its payload.
    if (this.#used + length >= this.#buffer.byteLength) {
      this.#buffer = new ArrayBuffer(SLAB_BYTES);
      this.#used = 0;
    }
    this.#used += length;
    return new Uint8Array(this.#buffer, this.#used - length, length);
  }

  copy(bytes: Uint8Array, start: number, length: number): Uint8Array {
    const copy = this.allocate(length);
    // Not `subarray`, which is slow on the `Buffer`s of protobufjs.
    if (length > COPY_LOOP_BYTES_MAX) copy.set(new Uint8Array(bytes.buffer, bytes.byteOffset + start, length));
    else for (let at = 0; at < length; at++) copy[at] = bytes[start + at]!;
    return copy;
  }
}

// Handlers can reach the buffer of a received payload, so outgoing payloads have another one.
const incoming = new Slab();
const outgoing = new Slab();

/** Copies a range of at most {@linkcode PIECE_BYTES_MAX} received bytes. */
export function copyOf(bytes: Uint8Array, start: number, end: number): Uint8Array {
  return incoming.copy(bytes, start, end - start);
}

/** The result of a codec's `encode`, if that is not bytes. Only the writers of protobufjs 8 have all these members. */
interface PayloadWriter {
  finish?(): unknown;
  readonly finishInto?: unknown;
  readonly buf?: unknown;
  readonly pos?: number;
}

/** Like `writer.finish()`, which in protobufjs makes two `Buffer`s and takes a fifth of the time of a small tell. */
export function finishWriter(writer: PayloadWriter): unknown {
  const { finishInto, buf, pos = Infinity } = writer;
  const isSmall = finishInto !== undefined && buf instanceof Uint8Array && pos <= SHORT_BYTES_MAX;
  return isSmall ? outgoing.copy(buf, 0, pos) : writer.finish?.();
}

/** Encodes an outgoing text as UTF-8. Only short ASCII texts go into the slab, since their size is known in advance. */
export function utf8Of(text: string): Uint8Array {
  const { length } = text;
  if (length > PIECE_BYTES_MAX) return UTF8.encode(text);
  const bytes = outgoing.allocate(length);
  if (length > SHORT_BYTES_MAX) return UTF8.encodeInto(text, bytes).read === length ? bytes : UTF8.encode(text);
  for (let at = 0; at < length; at++) {
    const code = text.charCodeAt(at);
    if (code > 0x7F) return UTF8.encode(text);
    bytes[at] = code;
  }
  return bytes;
}

/** Concatenates two arrays in a new one. */
export function joined(first: Uint8Array, second: Uint8Array): Uint8Array {
  const both = new Uint8Array(first.length + second.length);
  both.set(first);
  both.set(second, first.length);
  return both;
}
