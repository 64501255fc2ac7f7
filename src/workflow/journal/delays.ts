/**
 * Validates and evaluates the `delay` option of a workflow kind.
 *
 * @module
 */

import { checkNumber } from "../../base/options/check_number.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import { shown } from "../../keyed/kind.ts";
import { DELAY_MAX_MS } from "../limits.ts";
import { HeldError } from "../api/errors.ts";
import type { WorkflowOptions } from "../api/kind.ts";

/** Returns the delay for an input. Its result has yet to be checked. */
export type DelayFunction = (input: unknown) => unknown;

/**
 * The option as a function; undefined if the kind has none.
 *
 * @throws {TypeError | RangeError} If it is invalid.
 */
export function checkDelay(kind: string, delay: WorkflowOptions<unknown, unknown>["delay"]): DelayFunction | undefined {
  if (delay === undefined || typeof delay === "function") return delay;
  checkNumber(`the delay of "${kind}"`, delay, { min: 0 });
  if (delay > DELAY_MAX_MS) throw new RangeError(`Cannot host "${kind}": its delay of ${delay} ms exceeds ten years`);
  return () => delay;
}

/** Converts the result of the `delay` option to a Unix time in ms, or returns an error if it is invalid. */
export function endOfDelay(delay: unknown, startedAt: number): number | HeldError {
  if (delay === undefined || delay === null) return startedAt;
  if (delay instanceof Date && !Number.isNaN(delay.getTime())) return delay.getTime();
  if (typeof delay === "number" && delay <= DELAY_MAX_MS) return Math.ceil(startedAt + delay);
  if (delay instanceof Promise) delay.catch(ignore("The promise itself is reported"));
  const got = delay instanceof Date ? "an invalid Date" : delay instanceof Promise ? "a promise" : shown(delay);
  return new HeldError(
    `the delay function of its kind must return a Date, or at most ten years in ms, but has returned ${got}`,
  );
}
