/**
 * Converts an attempt's return value or error into an outcome, a hold, or a retry after a backoff.
 *
 * @module
 */

import { backoffMs } from "../../base/waiting/backoff.ts";
import { isKeyConflict } from "../../durable/actor/messages/turn_result.ts";
import { codeOf } from "../../keyed/error_codes.ts";
import { RETRY } from "../../keyed/limits.ts";
import { encodeValue } from "../../store/value/workflow_values.ts";
import type { StepOptions } from "../api/code.ts";
import { HeldError } from "../api/errors.ts";
import { describeWithCauses } from "../../durable/repair/causes.ts";
import type { StepResult } from "../history/commands.ts";
import { asRejection, toStoredRejection } from "../history/refusal.ts";
import { conflictError } from "./sends.ts";

/**
 * How an attempt has ended. A `Rejection` is an outcome, a `HeldError` holds the task, and any other error is retried.
 */
export type AttemptResult = StepResult | { readonly error: unknown };

type Encode = (value: unknown, what: string) => string | undefined;

/** The step or the undo that was tried. */
interface AttemptedTask {
  readonly step: string;
  readonly isUndo: boolean;
}

/**
 * The outcome of an attempt that has returned.
 *
 * @throws {HeldError} If the value cannot be stored.
 */
export function resultOf({ step, isUndo }: AttemptedTask, value: unknown, encode: Encode = encodeValue): StepResult {
  // The return value of an undo is discarded.
  return isUndo ? {} : encodeOrHold(() => ({ value: encode(value, `the result of "${step}"`) }));
}

/**
 * The result of an attempt that has thrown. Only a rejection by the step's own code or by an actor's handler means that
 * the step had no effect.
 *
 * @throws {HeldError} If a rejection cannot be stored.
 */
export function resultOfError({ step, isUndo }: AttemptedTask, error: unknown): AttemptResult {
  const rejection = asRejection(error);
  if (rejection === undefined || codeOf(rejection) === "inbox-full") return { error };
  if (isKeyConflict(rejection)) return { error: conflictError(step, "a message") };
  if (isUndo) return { error: new HeldError(`"${step}" cannot be undone`, rejection) };
  return encodeOrHold(() => ({ refusal: toStoredRejection(rejection) }), `"${step}" was refused. `);
}

/** Returns the delay in ms after a failed attempt, or a `HeldError` if the user's `backoff` throws or is invalid. */
export function backoffAfter(
  { step, backoff }: { readonly step: string; readonly backoff: StepOptions<unknown>["backoff"] },
  attempt: number,
  error: unknown,
): number | HeldError {
  try {
    const ms: unknown = backoff?.(attempt, error) ?? backoffMs(attempt, RETRY);
    // A negative delay, caused by a past time or a wrong unit, must not lead to a tight retry loop.
    if (typeof ms === "number" && ms < 0) return backoffMs(attempt, RETRY);
    if (typeof ms === "number" && ms <= Number.MAX_SAFE_INTEGER) return ms;
    const given = typeof ms === "number" ? ms : `a value of type ${typeof ms}`;
    const rule = Number.isFinite(ms) ? "less than 2 ** 53 ms; limit it with Math.min" : "a finite number of ms";
    return new HeldError(`the backoff of "${step}" has returned ${given}: it must be ${rule}`);
  } catch (cause) {
    return new HeldError(`the backoff of "${step}" has failed`, cause);
  }
}

/** Encodes an outcome. If it cannot be stored, the workflow is held: a retry would repeat the step's effect. */
function encodeOrHold(encode: () => StepResult, prefix = ""): StepResult {
  try {
    return encode();
  } catch (error) {
    throw new HeldError(`${prefix}${describeWithCauses(error)}`);
  }
}
