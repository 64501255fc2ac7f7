/**
 * Which errors are refusals, and how they are stored.
 * @module
 */

import { isRejection, Rejection } from "../../errors.ts";
import { type ClassOfRejection, classOfRejection, restoreRejection } from "../actor/rejections.ts";
import { RESULT_LENGTH_MAX } from "../limits.ts";
import { lengthOf } from "./commands.ts";
import { describe, StepGivenUpError } from "./errors.ts";
import { decodeValue, encodeValue } from "./values.ts";

/** A stored `Rejection`. */
export interface Refusal {
  readonly text: string;
  readonly detail?: string | undefined;
  /** What a subclass adds: a `ClassOfRejection`. It and `detail` are texts of `encodeValue`. */
  readonly subclass?: string | undefined;
  /** The text of its cause. */
  readonly cause?: string | undefined;
  /** Marks a step that ran out of tries. */
  readonly isGivenUp?: boolean;
}

/** The refusal that a thrown value stands for: a `Rejection`, or nothing but refusals gathered by `Promise.any`. */
export function asRejection(error: unknown): Rejection<unknown> | undefined {
  if (isRejection(error)) return error;
  if (!(error instanceof AggregateError) || !Array.isArray(error.errors) || error.errors.length === 0) return undefined;
  const parts = error.errors.map(asRejection);
  if (!parts.every((part) => part !== undefined)) return undefined;
  const text = [...new Set(parts.map(({ message }) => message))].join("; ");
  return Object.assign(new Rejection<unknown>(text, parts), { name: error.name });
}

/**
 * A `Rejection` as it is stored.
 *
 * @throws {TypeError} If its detail cannot be stored.
 * @throws {RangeError} If it is too large.
 */
export function refusalOf(error: Rejection<unknown>): Refusal {
  const text = `${error.message}`;
  const { cause = causeIn(error.detail) } = error;
  const refusal: Refusal = {
    text,
    cause: cause === undefined ? undefined : describe(cause),
    ...error instanceof StepGivenUpError ? { isGivenUp: true } : {
      detail: encodeDetail(error.detail),
      subclass: encodeSubclass(error),
    },
  };
  const length = lengthOf({ refusal });
  if (length <= RESULT_LENGTH_MAX) return refusal;
  throw new RangeError(`Cannot store a rejection of ${length} characters: the limit is ${RESULT_LENGTH_MAX}`);
}

/** The `Rejection` that was stored. */
export function rejectionFrom({ text, detail, subclass, cause, isGivenUp }: Refusal): Rejection<unknown> {
  const error = isGivenUp
    ? new StepGivenUpError(text)
    : restoreRejection(text, decodeValue(detail), decodeValue(subclass) as ClassOfRejection | undefined);
  if (cause !== undefined) error.cause = new Error(cause);
  return error;
}

/** The text of a refusal with that of its cause. */
export function textOfRefusal({ text, cause }: Refusal): string {
  return cause === undefined || text.includes(cause) ? text : `${text}: ${cause}`;
}

/** People write `new Rejection(text, { cause })` as they do for other errors, which makes it a part of the detail. */
function causeIn(detail: unknown): unknown {
  const cause = (detail as { readonly cause?: unknown } | null | undefined)?.cause;
  return cause instanceof Error ? cause : undefined;
}

function encodeDetail(detail: unknown): string | undefined {
  const what = "the detail of a rejection";
  try {
    return encodeValue(detail, what);
  } catch (error) {
    const cause = causeIn(detail);
    if (cause === undefined) throw error;
    // The errors of HTTP clients carry sockets and circles. Their text is enough.
    return encodeValue({ ...detail as object, cause: new Error(describe(cause)) }, what);
  }
}

/** Only the detail is promised, and a refusal must not be held up by another field, such as a `Response`. */
function encodeSubclass(error: Rejection<unknown>): string | undefined {
  const subclass = classOfRejection(error);
  if (subclass === undefined) return undefined;
  const fields = Object.fromEntries(Object.entries(subclass.fields).filter(([, value]) => isStorable(value)));
  return encodeValue({ ...subclass, fields }, "the fields of a rejection");
}

function isStorable(value: unknown): boolean {
  try {
    encodeValue(value, "it");
    return true;
  } catch {
    return false;
  }
}
