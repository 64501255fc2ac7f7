/**
 * The errors of workflows, and helpers that describe thrown values for histories and reports.
 * @module
 */

import { CinemaError } from "../../base/cinema_error.ts";
import { Rejection } from "../../values/rejection.ts";
import { brand } from "../../base/platform/brand.ts";
import { keepStart } from "../../base/data/short_text.ts";
import { ERROR_LENGTH_MAX } from "../../durable/limits.ts";
import { causesOf, describeWithCauses } from "../../durable/repair/causes.ts";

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

/** The prefix of a hold's reason when the code throws an ordinary error outside a step. */
export const CODE_FAILED = "its code has failed";
