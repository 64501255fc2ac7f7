/**
 * Estimates the heap that a workflow's input takes, from its JSON and before it is decoded.
 *
 * The unit of _weight_ is one character of plain text, which takes two bytes: one as JSON, and one as a value. Objects
 * and arrays take up to ten times as much for each character, so their length alone would admit too many of them.
 *
 * The results of steps are not weighed, because the code usually drops them, and then only their JSON remains.
 *
 * @module
 */

import { bulkLength } from "../../durable/memory/memory_pressure.ts";

/** The weight that each comma, and each object or array, adds to a JSON text. */
const EXTRA_WEIGHT = { comma: 8, container: 24 } as const;

/** The weight that takes half of the heap, in multiples of `bulkLength()`. */
const HALF_HEAP_IN_BULK_LENGTHS = 8;

const CHAR_CODES = { quote: 0x22, comma: 0x2c, bracket: 0x5b, backslash: 0x5c, brace: 0x7b } as const;

/** The weight that takes half of this process's heap. */
export function halfHeapWeight(): number {
  return HALF_HEAP_IN_BULK_LENGTHS * bulkLength();
}

/** The weight of an encoded value. */
export function weightOf(json: string): number {
  let weight = json.length;
  for (let at = 0; at < json.length; at++) {
    const code = json.charCodeAt(at);
    if (code === CHAR_CODES.quote) at = endOfString(json, at);
    else if (code === CHAR_CODES.comma) weight += EXTRA_WEIGHT.comma;
    else if (code === CHAR_CODES.bracket || code === CHAR_CODES.brace) weight += EXTRA_WEIGHT.container;
  }
  return weight;
}

/** The index of the quote that closes the JSON string which opens at `start`. */
function endOfString(json: string, start: number): number {
  for (let end = json.indexOf('"', start + 1); end >= 0; end = json.indexOf('"', end + 1)) {
    let backslashes = 0;
    while (json.charCodeAt(end - 1 - backslashes) === CHAR_CODES.backslash) backslashes++;
    if (backslashes % 2 === 0) return end;
  }
  return json.length;
}
