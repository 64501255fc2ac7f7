/**
 * A batch is one frame with several calls by key, or with several of their replies; see `CONTROL_BATCH` in
 * `proto/envelope.proto`. Encoding and decoding a frame costs more than handling a small call.
 *
 * Its payload is a line of JSON with the fields of all entries, and then their texts without separators.
 * @module
 */

import { KEY_BYTES_MAX, NAME_BYTES_MAX, WireEnvelope } from "./envelope.ts";
import { utf8Of } from "./slab.ts";
import { decodeText } from "./utf8.ts";
import { WireError } from "./wire_error.ts";

/** A batch of several entries stays below this size, and so delays other frames no more than a small message does. */
export const BATCH_BYTES_MAX = 65_536;

/** The most entries of a batch. A receiver lets its actors run between batches, to keep up with a burst. */
const BATCH_LENGTH_MAX = 128;

/** The most bytes that an entry needs for its numbers and their punctuation. */
const ENTRY_OVERHEAD = 64;

/** The most bytes that the frame of a batch needs besides its entries, given a service's name. */
export const BATCH_OVERHEAD = 256;

/** A call by key, without its id and its deadline. */
export interface BatchedCall {
  /** The name of the service. */
  readonly service: string;
  readonly key: string;
  readonly text: string;
  /** Whether the call is answered as soon as a mailbox accepts it. Such calls do not count as open asks. */
  readonly isTell: boolean;
  /** Whether the sender's window is running out, so that the server must not delay the call's receipt. */
  readonly wantsReceipt: boolean;
  readonly traceparent: string;
}

/** The flags of a call. */
const IS_TELL = 1;
const WANTS_RECEIPT = 2;

/** The most bytes that an entry takes. A UTF-16 code unit takes up to three, or six if JSON escapes it. */
export function entryBytesMax(text: string, key = "", traceparent = ""): number {
  return ENTRY_OVERHEAD + 3 * text.length + 6 * key.length + traceparent.length;
}

/** What a call counts towards the limits of bytes on both sides, until its mailbox accepts it. */
export function weightOfCall(textLength: number, key: string): number {
  return ENTRY_OVERHEAD + textLength + key.length;
}

/** A batch that is being collected. */
export class Batch {
  /** The service that gets the calls. It is empty in a batch of replies. */
  readonly service: string;
  readonly #fields: (string | number)[] = [];
  #texts = "";
  #length = 0;
  #bytesLeft: number;

  /** `frameBytesMax` is the largest frame that the peer takes. The first entry must fit into that. */
  constructor(service: string, frameBytesMax: number) {
    this.service = service;
    this.#bytesLeft = Math.min(frameBytesMax, BATCH_BYTES_MAX) - BATCH_OVERHEAD;
  }

  /** Whether an entry of up to `bytes` may be added. */
  fits(bytes: number): boolean {
    return bytes <= this.#bytesLeft && this.#length < BATCH_LENGTH_MAX;
  }

  addCall(id: number, deadlineMs: number, { key, text, isTell, wantsReceipt, traceparent }: BatchedCall): void {
    const flags = (isTell ? IS_TELL : 0) | (wantsReceipt ? WANTS_RECEIPT : 0);
    this.#fields.push(id, text.length, key, deadlineMs, flags, traceparent);
    this.#add(text, entryBytesMax(text, key, traceparent));
  }

  addReply(id: number, text: string): void {
    this.#fields.push(id, text.length);
    this.#add(text, entryBytesMax(text));
  }

  /** Encodes the payload of the frame. */
  finish(): Uint8Array {
    return utf8Of(`${JSON.stringify(this.#fields)}\n${this.#texts}`);
  }

  #add(text: string, bytes: number): void {
    this.#texts += text;
    this.#length++;
    this.#bytesLeft -= bytes;
  }
}

/**
 * Decodes a batch into an envelope for each call or reply.
 *
 * @throws {WireError} When the payload is no valid batch.
 */
export function decodeBatch({ payload, targetActor, isResponse }: WireEnvelope): WireEnvelope[] {
  const { fields, all, textsStart } = split(payload);
  const entries: WireEnvelope[] = [];
  let end = textsStart;
  for (let at = 0; at < fields.length;) {
    const entry = new WireEnvelope();
    const start = end;
    entry.correlationId = wholeNumber(fields[at++], 1);
    end += wholeNumber(fields[at++], 0);
    entry.text = all.slice(start, end);
    entry.isResponse = isResponse;
    if (!isResponse) {
      entry.targetActor = targetActor;
      entry.key = shortText(fields[at++], KEY_BYTES_MAX);
      entry.deadlineMs = wholeNumber(fields[at++], 0);
      const flags = wholeNumber(fields[at++], 0);
      entry.isTell = (flags & IS_TELL) !== 0;
      entry.wantsReceipt = (flags & WANTS_RECEIPT) !== 0;
      entry.traceparent = shortText(fields[at++], NAME_BYTES_MAX);
    }
    if (entries.push(entry) > BATCH_LENGTH_MAX) throw invalid(`it has more than ${BATCH_LENGTH_MAX} entries`);
  }
  if (end !== all.length) throw invalid("the lengths of its entries do not match its texts");
  return entries;
}

function split(payload: Uint8Array): { fields: unknown[]; all: string; textsStart: number } {
  try {
    const all = decodeText(payload);
    const textsStart = all.indexOf("\n") + 1;
    // Parsing 16 MiB of empty arrays would take many times that memory.
    const fields: unknown = textsStart <= BATCH_BYTES_MAX ? JSON.parse(all.slice(0, textsStart)) : undefined;
    if (Array.isArray(fields)) return { fields, all, textsStart };
  } catch {
    // The error below says all that the peer's author needs.
  }
  throw invalid("expected a line with a JSON array, in UTF-8");
}

function wholeNumber(field: unknown, min: number): number {
  if (Number.isSafeInteger(field) && field as number >= min) return field as number;
  throw invalid(`expected a whole number of at least ${min}`);
}

function shortText(field: unknown, lengthMax: number): string {
  if (typeof field === "string" && field.length <= lengthMax) return field;
  throw invalid(`expected a text of at most ${lengthMax} characters`);
}

function invalid(why: string): WireError {
  return new WireError("malformed", `Invalid batch: ${why}`);
}
