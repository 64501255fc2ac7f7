/**
 * Encodes envelopes as frames.
 * @module
 */

import { type Control, CONTROLS, type Credit, type Envelope, type Fault, FAULT_CODES } from "./envelope.ts";
import { HEADER_BYTES, NOTHING } from "./frame.ts";
import { DELIMITED, VARINT } from "./reader.ts";
import { utf8Of } from "./slab.ts";

/** The initial buffer size, kept small so that idle connections use little memory. */
const BUFFER_BYTES_MIN = 512;
/** A larger buffer is not used again, so that one large frame does not hold memory for the life of the connection. */
const BUFFER_BYTES_KEPT = 262_144;
/** Up to this size, a loop copies faster than `set()`. */
const SHORT_FIELD_BYTES = 16;

/** The name of a message and of its actor, encoded once for all messages that go there. */
export interface EncodedRoute {
  /** What the message is called on the wire. */
  readonly messageType: string;
  /** The name of the actor. */
  readonly targetActor: string;
  /** The field with the name of the message. */
  readonly head: Uint8Array;
  /** The field with the name of the actor. */
  readonly tail: Uint8Array;
  /** The bytes of both. */
  readonly length: number;
}

/** Encodes a route. */
export function encodeRoute(messageType: string, targetActor: string): EncodedRoute {
  const writer = new FrameWriter();
  writer.text(1, messageType);
  const head = writer.take().slice();
  writer.text(5, targetActor);
  const tail = writer.take().slice();
  return { messageType, targetActor, head, tail, length: head.length + tail.length };
}

/** What the session of a client needs of a {@linkcode FrameWriter}. */
export type MessageWriter = Pick<FrameWriter, "length" | "append" | "appendMessage">;

/** Encodes envelopes as frames into a buffer. Fields are in ascending order, as other implementations write them. */
export class FrameWriter {
  /** How many bytes wait to be taken. */
  length = 0;
  /** How many frames were appended, ever. */
  frames = 0;
  #bytes: Uint8Array = NOTHING;
  #spare: Uint8Array | undefined;

  /** Appends a frame of any kind. */
  append(envelope: Partial<Envelope>): void {
    const { payload = NOTHING, handshake } = envelope;
    const start = this.#begin(payload.length + (handshake?.length ?? 0));
    this.text(1, envelope.messageType);
    if (payload.length > 0) this.blob(2, payload);
    if (envelope.correlationId !== undefined && envelope.correlationId !== 0) this.uint(3, envelope.correlationId);
    this.text(4, envelope.senderNode);
    this.text(5, envelope.targetActor);
    if (envelope.isResponse) this.uint(6, 1);
    if (envelope.fault !== undefined) this.#nested(16, () => this.#fault(envelope.fault!));
    if (envelope.credit !== undefined) this.#nested(17, () => this.#credit(envelope.credit!));
    if (envelope.deadlineMs) this.uint(18, envelope.deadlineMs);
    this.text(19, envelope.traceparent);
    if (handshake !== undefined) this.blob(20, handshake);
    if (envelope.control !== undefined) this.#uintUnlessZero(21, CONTROLS.indexOf(envelope.control as Control));
    this.text(22, envelope.key);
    if (envelope.isVoid) this.uint(23, 1);
    this.#end(start);
  }

  /**
   * Appends a message. `correlationId` is 0 for a tell, and `deadlineMs` is 0 for no deadline. An empty `traceparent`
   * or `key` is omitted.
   */
  appendMessage(
    { head, tail, length }: EncodedRoute,
    payload: Uint8Array,
    correlationId: number,
    deadlineMs: number,
    traceparent = "",
    key = "",
  ): void {
    const start = this.#begin(payload.length + length);
    this.#raw(head);
    if (payload.length > 0) this.blob(2, payload);
    if (correlationId !== 0) this.uint(3, correlationId);
    this.#raw(tail);
    if (deadlineMs !== 0) this.uint(18, deadlineMs);
    if (traceparent !== "") this.text(19, traceparent);
    if (key !== "") this.text(22, key);
    this.#end(start);
  }

  /** Appends a reply. It has no payload if the protocol has no reply for the message. */
  appendReply(correlationId: number | bigint, payload: Uint8Array | undefined): void {
    const start = this.#begin(payload?.length ?? 0);
    if (payload !== undefined && payload.length > 0) this.blob(2, payload);
    if (correlationId !== 0) this.uint(3, correlationId);
    this.uint(6, 1);
    if (payload === undefined) this.uint(23, 1);
    this.#end(start);
  }

  /** Removes and returns the buffered bytes, which stay valid until passed to {@linkcode FrameWriter.recycle}. */
  take(): Uint8Array {
    const taken = this.#bytes.subarray(0, this.length);
    this.#bytes = this.#spare ?? NOTHING;
    this.#spare = undefined;
    this.length = 0;
    return taken;
  }

  /** Makes a buffer from `take()` available for reuse. */
  recycle(taken: Uint8Array): void {
    const { buffer } = taken;
    if (buffer.byteLength <= BUFFER_BYTES_KEPT && buffer.byteLength > 0) this.#spare = new Uint8Array(buffer);
  }

  /** Writes a text field, unless the text is empty. */
  text(field: number, text: string | undefined): void {
    if (text !== undefined && text !== "") this.blob(field, utf8Of(text));
  }

  /** Writes a field of bytes. */
  blob(field: number, bytes: Uint8Array): void {
    this.#reserve(bytes.length + 16);
    this.#varint(field << 3 | DELIMITED);
    this.#varint(bytes.length);
    this.#raw(bytes);
  }

  /** Writes a number field. */
  uint(field: number, value: number | bigint): void {
    this.#reserve(16);
    this.#varint(field << 3 | VARINT);
    if (typeof value === "bigint") this.#bigVarint(value);
    else this.#varint(value);
  }

  #uintUnlessZero(field: number, value: number): void {
    if (value > 0) this.uint(field, value);
  }

  #fault({ code, message, name, detail, sequence, value, cause }: Fault): void {
    this.#uintUnlessZero(1, FAULT_CODES.indexOf(code));
    this.text(2, message);
    this.text(3, name);
    this.text(4, detail);
    this.#uintUnlessZero(5, sequence);
    this.text(6, value);
    this.text(7, cause);
  }

  #credit({ accepted, messages, bytes }: Credit): void {
    this.#uintUnlessZero(1, accepted);
    this.#uintUnlessZero(2, messages);
    this.#uintUnlessZero(3, bytes);
  }

  /** Writes a message within the message, whose length is known only afterwards. */
  #nested(field: number, write: () => void): void {
    const start = this.length;
    write();
    const inner = this.#bytes.slice(start, this.length);
    this.length = start;
    this.blob(field, inner);
  }

  #begin(bytes: number): number {
    this.#reserve(HEADER_BYTES + bytes + 64);
    const start = this.length;
    this.length += HEADER_BYTES;
    return start;
  }

  #end(start: number): void {
    this.frames++;
    const length = this.length - start - HEADER_BYTES;
    const bytes = this.#bytes;
    bytes[start] = length >>> 24;
    bytes[start + 1] = length >>> 16;
    bytes[start + 2] = length >>> 8;
    bytes[start + 3] = length;
  }

  #raw(bytes: Uint8Array): void {
    const target = this.#bytes;
    const at = this.length;
    const { length } = bytes;
    if (length > SHORT_FIELD_BYTES) target.set(bytes, at);
    else for (let i = 0; i < length; i++) target[at + i] = bytes[i]!;
    this.length = at + length;
  }

  #varint(value: number): void {
    const bytes = this.#bytes;
    let rest = value;
    while (rest > 0x7F) {
      bytes[this.length++] = (rest % 0x80) | 0x80;
      rest = Math.floor(rest / 0x80);
    }
    bytes[this.length++] = rest;
  }

  #bigVarint(value: bigint): void {
    let rest = value;
    for (; rest > 0x7Fn; rest >>= 7n) this.#bytes[this.length++] = Number(rest & 0x7Fn) | 0x80;
    this.#bytes[this.length++] = Number(rest);
  }

  #reserve(bytes: number): void {
    const needed = this.length + bytes;
    if (needed <= this.#bytes.length) return;
    const larger = new Uint8Array(Math.max(BUFFER_BYTES_MIN, needed, 2 * this.#bytes.length));
    larger.set(this.#bytes.subarray(0, this.length));
    this.#bytes = larger;
  }
}
