/**
 * The cause of an error on its way to another process. A bad cause must not stop the error from arriving, so it is
 * encoded separately and is never refused.
 * @module
 */

import { textOf } from "../base/data/error_text.ts";
import { keepStart } from "../base/data/short_text.ts";
import { CAUSE_LENGTH_MAX } from "../base/limits.ts";
import { valueOfText } from "./decode.ts";
import { textOfValue } from "./encode.ts";
import { asFields } from "./fallbacks.ts";
import { carriedError } from "./thrown.ts";

/** Encodes a cause. An error keeps its encodable fields; any other unencodable value is replaced by the reason. */
export function textOfCause(cause: unknown): string | undefined {
  const carried = carriedError(cause, CAUSE_LENGTH_MAX, keepStart(textOf(cause), CAUSE_LENGTH_MAX));
  try {
    return textOfValue(carried ?? cause, { fallback: asFields, lengthMax: carried ? undefined : CAUSE_LENGTH_MAX });
  } catch (why) {
    return textOfValue(new TypeError(`Cannot send the cause: ${textOf(why)}`));
  }
}

/** Decodes a cause. If decoding fails, that failure is the cause. */
export function causeOfText(text: string | undefined): unknown {
  try {
    return text ? valueOfText(text) : undefined;
  } catch (why) {
    return why;
  }
}

/** Decodes a cause, and attaches it to an error. */
export function withCause<E extends Error>(error: E, text: string | undefined): E {
  if (!text) return error;
  return Object.defineProperty(error, "cause", { value: causeOfText(text), writable: true, configurable: true });
}
