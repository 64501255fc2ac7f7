/**
 * Writes the fields of a Protocol Buffers message.
 * @module
 */

const UTF8 = new TextEncoder();

/** A growable buffer. Fields with their default value are omitted, as in proto3. */
export class Writer {
  #bytes: Uint8Array<ArrayBuffer> = new Uint8Array(512);
  #length = 0;

  /** How many bytes there are. */
  get length(): number {
    return this.#length;
  }

  /** Empties the buffer. */
  clear(): void {
    this.#length = 0;
  }

  /** A copy of all bytes. */
  finish(): Uint8Array<ArrayBuffer> {
    return this.#bytes.slice(0, this.#length);
  }

  /** A number as a varint; it must be a safe integer >= 0. */
  uint(field: number, value: number): void {
    if (value === 0) return;
    this.#varint(field << 3);
    this.#varint(value);
  }

  /** A flag. */
  bool(field: number, value: boolean): void {
    this.uint(field, value ? 1 : 0);
  }

  /** 32 bits. */
  fixed32(field: number, value: number): void {
    if (value === 0) return;
    this.#varint(field << 3 | 5);
    this.#reserve(4);
    for (let shift = 0; shift < 32; shift += 8) this.#bytes[this.#length++] = value >>> shift;
  }

  /** A text. */
  string(field: number, text: string): void {
    if (text === "") return;
    this.#varint(field << 3 | 2);
    // A UTF-16 unit takes at most three bytes. Most strings are short, so leave one byte for the length.
    this.#reserve(text.length * 3 + 10);
    const start = this.#length;
    const written = writeUtf8(text, this.#bytes, start + 1);
    this.#length = start + 1 + written;
    this.#prefix(start, written);
  }

  /** A bytes field, or a message that is already encoded. */
  bytes(field: number, bytes: Uint8Array): void {
    this.#varint(field << 3 | 2);
    this.#varint(bytes.length);
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#length);
    this.#length += bytes.length;
  }

  /** A message, which `write` writes. */
  message(field: number, write: () => void): void {
    this.#varint(field << 3 | 2);
    this.#reserve(10);
    const start = this.#length++;
    write();
    this.#prefix(start, this.#length - start - 1);
  }

  /** Puts a length at `start`, where one byte was left for it. */
  #prefix(start: number, length: number): void {
    if (length < 0x80) {
      this.#bytes[start] = length;
      return;
    }
    let more = 0;
    for (let rest = length; rest >= 0x80; rest = Math.floor(rest / 0x80)) more++;
    this.#reserve(more);
    this.#bytes.copyWithin(start + 1 + more, start + 1, this.#length);
    const end = this.#length + more;
    this.#length = start;
    this.#varint(length);
    this.#length = end;
  }

  #varint(value: number): void {
    this.#reserve(10);
    let rest = value;
    // The array keeps the low 8 bits. `%` would be much slower for numbers beyond 32 bits.
    for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) this.#bytes[this.#length++] = rest | 0x80;
    this.#bytes[this.#length++] = rest;
  }

  #reserve(count: number): void {
    if (this.#length + count <= this.#bytes.length) return;
    const grown = new Uint8Array(Math.max(this.#bytes.length * 2, this.#length + count));
    grown.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = grown;
  }
}

/** Returns how many bytes it wrote. Names are mostly short ASCII, which a loop copies faster than `encodeInto`. */
function writeUtf8(text: string, bytes: Uint8Array, start: number): number {
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i);
    if (code > 0x7F) return UTF8.encodeInto(text, bytes.subarray(start)).written;
    bytes[start + i] = code;
  }
  return text.length;
}
