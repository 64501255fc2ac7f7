/**
 * The errors of workflows, and helpers that describe thrown values for histories and reports.
 * @module
 */

import { CinemaError, Rejection } from "../../actor/errors/errors.ts";
import { brand } from "../../base/platform/brand.ts";
import { textOf } from "../../base/data/error_text.ts";
import { keepStart } from "../../base/data/short_text.ts";
import { ERROR_LENGTH_MAX } from "../limits.ts";

/**
 * Thrown by a step that has failed on all of its `tries`. The step's effect is unknown, and its `undo` has run. `cause`
 * describes the last failure. This is a `Rejection`, so it undoes the workflow unless it is caught.
 *
 * @example
 * ```ts
 * import { Rejection } from "@cinema/cinema";
 * import { StepGivenUpError } from "@cinema/cinema/durable";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(new StepGivenUpError("charge") instanceof Rejection, true); // it undoes the earlier steps
 * ```
 */
export class StepGivenUpError extends Rejection {
  static {
    brand(this, "StepGivenUpError");
  }

  /** The name of the class. */
  override name = "StepGivenUpError";
}

/**
 * Thrown by calls of a workflow's context outside a `shield`, once the workflow is cancelled or has ended, or once
 * `race` or `map` cancels their branch. It is not a `Rejection`, so code that handles only rejections lets it
 * propagate. Cancelled work is undone even if the code catches this error.
 *
 * Begin a catch-all block with `if (error instanceof CancelledError) throw error`. That test also rethrows what
 * `again()` throws, so the rest of the `catch` does not run for it.
 *
 * @example
 * ```ts
 * import { Rejection } from "@cinema/cinema";
 * import { CancelledError } from "@cinema/cinema/durable";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(new CancelledError("Ordered by mistake") instanceof Rejection, false);
 * ```
 */
export class CancelledError extends CinemaError {
  static {
    brand(this, "CancelledError", (error) => {
      if (error instanceof AgainError) throw error;
    });
  }

  /** The name of the class. */
  override name = "CancelledError";
}

/**
 * Thrown by `again`, so that `finally` blocks run. It is neither a cancellation nor a failure, so
 * either result of `instanceof CancelledError` would run the wrong part of a `catch`. That test therefore rethrows it.
 */
export class AgainError extends Error {
  /** The name of the class. */
  override name = "AgainError";
}

/** A workflow cannot continue without other code or manual intervention. The message includes that of `cause`. */
export class HeldError extends Error {
  /** The name of the class. */
  override name = "HeldError";

  constructor(reason: string, cause?: unknown) {
    const text = cause === undefined ? reason : `${reason}: ${describeWithCauses(cause)}`;
    super(keepStart(text, ERROR_LENGTH_MAX), cause === undefined ? {} : { cause });
  }
}

/** The prefix of a hold's reason when the code throws an ordinary error outside a step. */
export const CODE_FAILED = "its code has failed";

/** A nondeterminism error: the commands that the code issues in a replay differ from those in its history. */
export class MismatchError<R = unknown> extends HeldError {
  /** Private, so that a log of the error does not print it. */
  readonly #replay: R;

  constructor({ message, cause }: HeldError, replay: R) {
    super(message);
    if (cause !== undefined) this.cause = cause;
    this.#replay = replay;
  }

  /** The replay, as far as it got. */
  get replay(): R {
    return this.#replay;
  }
}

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

/** The stack of an error, or of what has caused a hold. */
export function stackOf(error: unknown): string | undefined {
  try {
    const stack = causesOf(error).filter((one) => one instanceof Error).find((one) => !(one instanceof HeldError))
      ?.stack;
    return typeof stack === "string" ? keepStart(stack, ERROR_LENGTH_MAX) : undefined;
  } catch {
    // Anything may have been thrown, even an object that cannot be read.
    return undefined;
  }
}
