/**
 * Keeps many similar texts in little memory, outside the JavaScript heap. When a service is down, every step of a wide
 * fan-out has an error and a stack, and they differ in a few characters.
 *
 * The method is LZ77. A chunk begins with one text as it is. Each text is then stored as a list of pieces: some bytes,
 * followed by a repetition of earlier bytes of the same text or of that first one.
 * @module
 */

import { PACKED_CHUNK_BYTES } from "../../common/limits.ts";

/** Packed texts. Its memory is freed when nothing refers to it any more. */
export interface Chunk {
  readonly bytes: Uint8Array;
  /** The length of the text that it begins with. */
  readonly sampleLength: number;
}

/** Where a packed text is. */
export interface Place {
  readonly chunk: Chunk;
  readonly offset: number;
}

/** A shorter repetition would take more room than its bytes. */
const REPETITION_MIN = 8;
const HASH_BITS = 12;

/**
 * V8 collects garbage over and over once the heap and all ordinary buffers together take twice the limit of the heap.
 * It does not count shared buffers. A browser may have none.
 */
const ChunkBuffer = globalThis.SharedArrayBuffer ?? ArrayBuffer;

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** Fills one chunk after another. Texts that live about equally long should share a packer. */
export class Packer {
  #chunk: Chunk | undefined;
  #used = 0;

  /** Stores a text, which must have no lone surrogates. */
  pack(text: string): Place {
    const bytes = encoder.encode(text);
    let packed = this.#chunk && compress(sampleOf(this.#chunk), bytes);
    if (packed === undefined || this.#used + packed.length > this.#chunk!.bytes.length) {
      packed = compress(bytes, bytes);
      const size = bytes.length + packed.length + PACKED_CHUNK_BYTES;
      this.#chunk = { bytes: new Uint8Array(new ChunkBuffer(size)), sampleLength: bytes.length };
      this.#chunk.bytes.set(bytes);
      this.#used = bytes.length;
    }
    const place = { chunk: this.#chunk!, offset: this.#used };
    place.chunk.bytes.set(packed, place.offset);
    this.#used += packed.length;
    return place;
  }
}

/** The text that was stored at a place. */
export function unpack({ chunk, offset }: Place): string {
  const { bytes, sampleLength } = chunk;
  const readNumber = () => {
    let number = 0;
    for (let shift = 0;; shift += 7) {
      const byte = bytes[offset++]!;
      number |= (byte & 0x7f) << shift;
      if (byte < 0x80) return number;
    }
  };
  const all = new Uint8Array(sampleLength + readNumber());
  all.set(sampleOf(chunk));
  for (let at = sampleLength; at < all.length;) {
    for (const end = at + readNumber(); at < end;) all[at++] = bytes[offset++]!;
    const end = at + readNumber();
    // A repetition may overlap what it repeats, so it is copied byte by byte.
    for (let from = readNumber(); at < end;) all[at++] = all[from++]!;
  }
  return decoder.decode(all.subarray(sampleLength));
}

function sampleOf({ bytes, sampleLength }: Chunk): Uint8Array {
  return bytes.subarray(0, sampleLength);
}

/** For each hash of a few bytes, where they were last seen. An entry is only a hint, so none needs to be cleared. */
let lastSeen: Uint32Array | undefined;

function compress(sample: Uint8Array, text: Uint8Array): number[] {
  const all = new Uint8Array(sample.length + text.length);
  all.set(sample);
  all.set(text, sample.length);
  const view = new DataView(all.buffer);
  const seen = lastSeen ??= new Uint32Array(2 ** HASH_BITS);
  const packed: number[] = [];
  const writeNumber = (number: number) => {
    for (; number >= 0x80; number >>>= 7) packed.push(number & 0x7f | 0x80);
    packed.push(number);
  };
  let written = sample.length;
  const writePiece = (at: number, from: number, length: number) => {
    writeNumber(at - written);
    while (written < at) packed.push(all[written++]!);
    writeNumber(length);
    writeNumber(from);
    written += length;
  };
  writeNumber(text.length);
  for (let at = 0; at + REPETITION_MIN <= all.length; at++) {
    const hash = Math.imul(view.getInt32(at) ^ Math.imul(view.getInt32(at + 4), 31), 0x9e3779b1) >>> (32 - HASH_BITS);
    const from = seen[hash]!;
    seen[hash] = at;
    if (at < written || from >= at) continue;
    let length = 0;
    while (at + length < all.length && all[from + length] === all[at + length]) length++;
    if (length < REPETITION_MIN) continue;
    writePiece(at, from, length);
    at = written - 1;
  }
  if (written < all.length) writePiece(all.length, 0, 0);
  return packed;
}
