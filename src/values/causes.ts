/**
 * The cause of an error on its way to another process. It must not keep that error from arriving, so it travels as a
 * text of its own, and is never refused.
 * @module
 */

import { textOf } from "../internal/error_text.ts";
import { keepStart } from "../internal/short_text.ts";
import { CAUSE_LENGTH_MAX } from "../limits.ts";
import { valueOfText } from "./decode.ts";
import { textOfValue } from "./encode.ts";
import { asFields } from "./fallbacks.ts";
import { carriedError } from "./thrown.ts";

/** The text of a cause. An error keeps the fields that can be carried; any other value that cannot says why. */
export function textOfCause(cause: unknown): string | undefined {
  const carried = carriedError(cause, CAUSE_LENGTH_MAX, keepStart(textOf(cause), CAUSE_LENGTH_MAX));
  try {
    return textOfValue(carried ?? cause, { fallback: asFields, lengthMax: carried ? undefined : CAUSE_LENGTH_MAX });
  } catch (why) {
    return textOfValue(new TypeError(`Cannot send the cause: ${textOf(why)}`));
  }
}

/** Gives an error the cause that a text stands for. If this process cannot read that, the cause says why. */
export function withCause<E extends Error>(error: E, text: string | undefined): E {
  if (!text) return error;
  let value: unknown;
  try {
    value = valueOfText(text);
  } catch (why) {
    value = why;
  }
  return Object.defineProperty(error, "cause", { value, writable: true, configurable: true });
}
