/**
 * Encodes the inputs and results of workflows and steps. A result that cannot be stored would put the workflow on hold
 * after the step's side effect has happened, so this encoding also accepts `NaN`, and instances of classes that have
 * only fields.
 * @module
 */

import { warnOfArrayLoss } from "../../values/array_fields.ts";
import { type EncodeOptions, textOfValue } from "../../values/encode.ts";
import { asFields } from "../../values/fallbacks.ts";
import { inOlderForm, OLDER_FORM, valueOfOlderForm } from "../../values/older_form.ts";
import { trimmingErrors } from "../../values/trimmed_errors.ts";
import { ValueTooLongError } from "../../values/value_error.ts";
import { RESULT_LENGTH_MAX } from "../limits.ts";
import { VALUE_LENGTH_MAX } from "../../keyed/limits.ts";
import { decode, storeError } from "../../keyed/value/storable.ts";

export { isEqual } from "../../keyed/value/storable.ts";

const DEFAULT_ENCODE_OPTIONS: EncodeOptions = trimmingErrors(asFieldsOrQueryResult);

/** Options for {@linkcode encodeValue} that refuse an error which would lose a field. */
export const LOSSLESS_ERROR_ENCODING: EncodeOptions = { fallback: asFieldsOrQueryResult };

/**
 * Encodes an input or a result; `undefined` stays `undefined`. `what` names it in errors.
 *
 * @throws {TypeError} If the value cannot be stored.
 * @throws {RangeError} If it is too large.
 */
export function encodeValue(
  value: unknown,
  what: string,
  options: EncodeOptions = DEFAULT_ENCODE_OPTIONS,
): string | undefined {
  return storedForm(value, what, { ...options, onArrayLoss: (loss) => warnOfArrayLoss(loss, what) });
}

/** Like {@linkcode encodeValue}, but it refuses an array that would lose its class or its named fields. */
export function encodeWholeValue(value: unknown, what: string): string | undefined {
  return storedForm(value, what, {
    ...DEFAULT_ENCODE_OPTIONS,
    onArrayLoss: ({ text }) => {
      throw new TypeError(`Cannot store ${what}: it has ${text}`);
    },
  });
}

/**
 * Like `asFields`, but also accepts a query result of `npm:pg`, and keeps its public fields. That class has methods,
 * but its declared type has none, so the compiler accepts `(tx) => tx.query("insert ...")`.
 */
function asFieldsOrQueryResult(part: unknown): unknown {
  const result = (part ?? {}) as Record<string, unknown>;
  if (typeof result["addCommandComplete"] !== "function") return asFields(part);
  const { command, rowCount, oid, rows, fields } = result;
  return { command, rowCount, oid, rows, fields };
}

function storedForm(value: unknown, what: string, options: EncodeOptions): string | undefined {
  let text: string | undefined;
  try {
    // The codec gives up only far above the limit, so that most errors can name the exact size.
    text = textOfValue(value, { lengthMax: VALUE_LENGTH_MAX, ...options });
  } catch (error) {
    throw error instanceof ValueTooLongError ? sizeError(what, `at least ${error.length}`) : storeError(error, what);
  }
  return checkSize(text && inOlderForm(text), what);
}

/** Returns the text, or throws a `RangeError` if it is too long for a history. */
export function checkSize<T extends string | undefined>(text: T, what: string): T {
  if (text === undefined || text.length <= RESULT_LENGTH_MAX) return text;
  throw sizeError(what, `${text.length}`);
}

function sizeError(what: string, length: string): RangeError {
  const remedy = "Store the data elsewhere, and pass its id";
  return new RangeError(`Cannot store ${what} of ${length} characters: the limit is ${RESULT_LENGTH_MAX}. ${remedy}`);
}

/** The reason to store for a cancel or a termination. */
export function reasonOf(given: string | undefined, action: "cancelled" | "terminated"): string {
  return checkSize(`${given ?? `The workflow was ${action}`}`, "the reason");
}

/** The inverse of {@linkcode encodeValue}. */
export function decodeValue(text: string | undefined): unknown {
  return text?.[0] === OLDER_FORM ? valueOfOlderForm(text) : decode(text);
}
