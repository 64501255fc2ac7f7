/**
 * The stored form of the rejections of steps and workflows.
 * @module
 */

import { Rejection } from "../../errors.ts";
import { brand } from "../../internal/brand.ts";
import { decode, encode } from "../actor/state.ts";

/** A stored `Rejection`. `detail` is JSON. `isGivenUp` marks a step that ran out of tries. */
export interface Refusal {
  readonly text: string;
  readonly detail?: string | undefined;
  readonly isGivenUp?: boolean;
}

/**
 * A step failed on all of its `tries`. Its effect is unknown, and its `undo` has run.
 *
 * @example
 * ```ts
 * import { Rejection } from "@cinema/cinema";
 * import { StepGivenUpError } from "@cinema/cinema/durable";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(new StepGivenUpError("charge") instanceof Rejection, true); // it takes back what was done before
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
 * A `Rejection` as it is stored.
 *
 * @throws {TypeError} When JSON cannot carry its detail.
 */
export function refusalOf(error: Rejection<unknown>): Refusal {
  const text = `${error.message}`;
  if (error instanceof StepGivenUpError) return { text, isGivenUp: true };
  return { text, detail: encode(error.detail, `the detail of the rejection "${text}"`) };
}

/** The `Rejection` that was stored. */
export function rejectionFrom({ text, detail, isGivenUp }: Refusal): Rejection<unknown> {
  return isGivenUp ? new StepGivenUpError(text) : new Rejection<unknown>(text, decode(detail));
}
