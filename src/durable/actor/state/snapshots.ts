/**
 * Encodes the snapshot of an event-sourced state, with or without checking that no data is lost.
 * @module
 */

import { VALUE_LENGTH_MAX } from "../../../keyed/limits.ts";
import { isFields } from "../../../keyed/value/storable.ts";
import { type EncodedState, encodeSnapshot, textOfState } from "./state_codec.ts";

/** The result of trying to make a snapshot. */
export interface Snapshot {
  /** Undefined if the state is too large, or encoding would lose data. */
  readonly encoded: EncodedState | undefined;
  /** About how many characters the state has. */
  readonly length: number;
}

/** Makes a snapshot, and checks that encoding loses no data. */
export function checkedSnapshot(state: object): Snapshot {
  const encoded = encodeSnapshot(state);
  return { encoded, length: (encoded?.text ?? textOfState(state)).length };
}

/**
 * The snapshot of a built-in actor, whose values were all checked. For a workflow with 100,000 steps another check
 * would take more memory than the state, so it is skipped. For the same reason, an oversized state is detected before
 * it is encoded.
 */
export function uncheckedSnapshot(state: object): Snapshot {
  const lengthLowerBound = jsonLengthLowerBound(state);
  if (lengthLowerBound > VALUE_LENGTH_MAX) return { encoded: undefined, length: lengthLowerBound };
  const text = textOfState(state);
  return { encoded: text.length > VALUE_LENGTH_MAX ? undefined : { text, links: undefined }, length: text.length };
}

/** A lower bound for the JSON length of a value. The traversal stops once the bound exceeds the limit. */
function jsonLengthLowerBound(value: unknown): number {
  if (typeof value === "string") return value.length + '""'.length;
  if (typeof value !== "object" || value === null) return 1;
  if (ArrayBuffer.isView(value)) return value.byteLength;
  let length = 1;
  if (Array.isArray(value)) {
    for (const item of value) length += jsonLengthLowerBound(item) + ",".length;
    return length;
  }
  if (!isFields(value)) return length;
  for (const name of Object.keys(value)) {
    if (length > VALUE_LENGTH_MAX) break;
    const field = value[name];
    if (field !== undefined) length += name.length + '"":,'.length + jsonLengthLowerBound(field);
  }
  return length;
}
