/**
 * Describes a thrown value with its causes, for histories and reports.
 * @module
 */

import { textOf } from "../../base/data/error_text.ts";
import { keepStart } from "../../base/data/short_text.ts";
import { ERROR_LENGTH_MAX } from "../limits.ts";

/** Lists a thrown value and its nested causes, aggregated and suppressed errors, outermost first. Never throws. */
export function causesOf(error: unknown): unknown[] {
  const found = new Set([error]);
  try {
    for (const one of found) {
      if (!(one instanceof Error) || found.size > CAUSES_MAX) continue;
      if (one.cause !== undefined) found.add(one.cause);
      if (one instanceof AggregateError) { for (const part of one.errors) found.add(part); }
      if (isSuppressedError(one)) found.add(one.error).add(one.suppressed);
    }
  } catch {
    // Anything may have been thrown, even an object that cannot be read.
  }
  return [...found];
}

/**
 * Whether this is a `SuppressedError`: a disposer threw `error` while `suppressed` was propagating. The check is
 * structural, because compilers emit a plain error with these fields where the runtime lacks the class.
 */
export function isSuppressedError(error: unknown): error is Error & { error: unknown; suppressed: unknown } {
  return error instanceof Error && "suppressed" in error && "error" in error;
}

/** Bounds the walk through causes, because a getter could produce an endless chain. */
const CAUSES_MAX = 100;

/** The messages of an error and its causes, as in `fetch failed: connection refused`. */
export function describeWithCauses(error: unknown): string {
  let text = "";
  for (const part of causesOf(error).map((one) => messageOf(one))) {
    if (!text.includes(part)) text += text === "" ? part : `: ${part}`;
  }
  return keepStart(text, ERROR_LENGTH_MAX);
}

/** The fields in which APIs usually describe an error. Others may hold secrets, which cannot be redacted from text. */
const TELLING_FIELDS: readonly string[] = [
  ...["status", "statusCode", "statusText", "code"],
  ...["error", "errors", "error_description", "message"],
];

/** The maximum nesting depth, and the maximum number of items or field names, in an error's description. */
const DEPTH_MAX = 3;

const ITEMS_MAX = 10;

/** Like `textOf`, but also describes an object that has no message. */
function messageOf(thrown: unknown, depth = 0): string {
  const text = textOf(thrown);
  try {
    if (typeof thrown !== "object" || thrown === null || thrown instanceof Error || depth > DEPTH_MAX) return text;
    if (!text.includes("[object ") && Object.getPrototypeOf(thrown) !== null) return text;
    if (Array.isArray(thrown)) return thrown.slice(0, ITEMS_MAX).map((item) => messageOf(item, depth + 1)).join("; ");
    const told = TELLING_FIELDS.flatMap((name) => {
      const value: unknown = Reflect.get(thrown, name) ?? "";
      return value === "" || typeof value === "function" ? [] : `${name}: ${messageOf(value, depth + 1)}`;
    });
    const names = Object.keys(thrown).slice(0, ITEMS_MAX);
    return told.join(", ") || (names.length === 0 ? text : `an object with the fields ${names.join(", ")}`);
  } catch {
    // Anything may have been thrown, even an object that cannot be read.
    return text;
  }
}
