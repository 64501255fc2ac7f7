/**
 * Decides which errors count as a `Rejection`, and converts rejections to and from their stored form. Histories store a
 * rejection in a field named `refusal`.
 * @module
 */

import { isRejection, Rejection } from "../../values/rejection.ts";
import { typeOfValue } from "../../values/classes.ts";
import { isError } from "../../values/errors.ts";
import { asJson } from "../../values/fallbacks.ts";
import { carriedError } from "../../values/thrown.ts";
import { trimmedError, trimmingRequests } from "../../values/trimmed_errors.ts";
import type { ErrorCode } from "../../keyed/error_codes.ts";
import { RESULT_LENGTH_MAX } from "../../store/limits.ts";
import {
  type ClassOfRejection,
  classOfRejection,
  isKnownClass,
  membersOf,
  restoreRejection,
} from "../../keyed/value/rejections.ts";
import { decode, uncheckedText } from "../../keyed/value/storable.ts";
import { decodeValue, encodeValue, LOSSLESS_ERROR_ENCODING } from "../../store/value/workflow_values.ts";
import { AgainError, CancelledError, StepGivenUpError } from "../api/errors.ts";
import { causesOf, describeWithCauses, isSuppressedError } from "../../durable/repair/causes.ts";
import { ERROR_FIELDS_LENGTH_MAX } from "../limits.ts";
import { lengthOfResult } from "./commands.ts";

export interface StoredRejection {
  readonly text: string;
  readonly detail?: string | undefined;
  /** The encoded `ClassOfRejection` of a subclass. Like `detail`, it comes from `encodeValue`. */
  readonly subclass?: string | undefined;
  /** The text of the rejection's cause. */
  readonly cause?: string | undefined;
  /** The cause with its name and fields, encoded by {@linkcode encodeCause}. */
  readonly thrown?: string | undefined;
  /** Marks a step that ran out of attempts. */
  readonly isGivenUp?: boolean;
  /** Marks a rejection by Cinema that other code must recognize. Read it with `codeOfRejection`. */
  readonly code?: ErrorCode | undefined;
  /** In a workflow's final outcome: the step whose rejection the code rethrew, directly or as a cause. */
  readonly step?: string | undefined;
}

/** A stored `Rejection` subclass. `lost` maps each field that could not be stored to the reason. */
interface StoredSubclass extends ClassOfRejection {
  readonly lost?: Readonly<Record<string, string>> | undefined;
  /** Only in stored data: the encoded fields whose values need type tags. They are also listed in `lost`. */
  readonly tagged?: Readonly<Record<string, string>> | undefined;
  /** The names of the subclass's getters and methods. */
  readonly members?: readonly string[] | undefined;
}

/**
 * Reading a member that was not stored normally throws. These members are exempt, because generic error handlers read
 * them on any error.
 */
const PROBED_MEMBERS = ["toJSON", "cause", "stack"];

const UNKNOWN_CLASS = "Only the name of its class is known here: test the rejection with instanceof first";

/** Remembers the unstorable fields of each restored rejection, in case it is stored again. */
const unstorableFields: WeakMap<object, StoredSubclass["lost"]> = new WeakMap();

/** Returns a thrown value as a `Rejection`, if it is one or aggregates only rejections, as from `Promise.any`. */
export function asRejection(error: unknown): Rejection<unknown> | undefined {
  if (isRejection(error)) return error;
  // A `SuppressedError` means that a disposer threw while another error was propagating. As in a `finally`, the
  // disposer's error takes the place of the earlier error, unless the earlier error is a bug.
  if (isSuppressedError(error)) return isBug(error.suppressed) ? undefined : asRejection(error.error);
  if (!(error instanceof AggregateError) || !Array.isArray(error.errors) || error.errors.length === 0) return undefined;
  const parts = error.errors.map(asRejection);
  if (!parts.every((part) => part !== undefined)) return undefined;
  const text = [...new Set(parts.map(({ message }) => message))].join("; ");
  return Object.assign(new Rejection<unknown>(text, parts), { name: error.name });
}

/**
 * A `Rejection` as it is stored.
 *
 * @throws {TypeError} If its detail is circular.
 * @throws {RangeError} If it is too large.
 */
export function toStoredRejection(error: Rejection<unknown>): StoredRejection {
  const text = `${error.message}`;
  const { cause = causeIn(error.detail) } = error;
  const causeText = cause === undefined ? undefined : describeWithCauses(cause);
  const refusal: StoredRejection = {
    text,
    cause: causeText,
    thrown: causeText === undefined ? undefined : encodeCause(cause, causeText),
    ...error instanceof StepGivenUpError ? { isGivenUp: true } : {
      detail: encodeDetail(error.detail),
      subclass: encodeSubclass(error),
    },
  };
  const length = lengthOfResult({ refusal });
  if (length <= RESULT_LENGTH_MAX) return refusal;
  const shorter = { ...refusal, thrown: undefined };
  if (lengthOfResult({ refusal: shorter }) <= RESULT_LENGTH_MAX) return shorter;
  throw new RangeError(`Cannot store a rejection of ${length} characters: the limit is ${RESULT_LENGTH_MAX}`);
}

/** Restores a `Rejection` from its stored form. */
export function rejectionFrom(
  { text, detail, subclass, cause, thrown, isGivenUp }: StoredRejection,
): Rejection<unknown> {
  const of = decodeSubclass(subclass);
  const error = isGivenUp ? new StepGivenUpError(text) : restoreRejection(text, decodeValue(detail), of);
  if (of?.lost !== undefined) unstorableFields.set(error, of.lost);
  const throwOnRead = (holder: object, name: string, why: string) => {
    const get = () => {
      throw new TypeError(`Cannot read "${name}" of the rejection "${text}". ${why}`);
    };
    Object.defineProperty(holder, name, { get, configurable: true });
  };
  for (const [name, why] of Object.entries(of?.lost ?? {})) throwOnRead(error, name, why);
  // These getters disappear when `instanceof` finds the class and replaces the prototype.
  if (of?.members !== undefined && !isKnownClass(of)) {
    for (const name of of.members) throwOnRead(Object.getPrototypeOf(error), name, UNKNOWN_CLASS);
  }
  if (cause !== undefined) error.cause = causeFrom(cause, thrown);
  return error;
}

/**
 * Encodes an error with the fields that can be stored, and with `message` as its message, because programs look there
 * for the texts of its causes. Undefined if the error has nothing beyond `message`. Never throws.
 */
export function encodeCause(thrown: unknown, message: string): string | undefined {
  const error = carriedError(asError(thrown), ERROR_FIELDS_LENGTH_MAX, message);
  if (error === undefined) return undefined;
  const text = uncheckedText(error);
  return text === uncheckedText(new Error(message)) ? undefined : text;
}

/**
 * Converts a thrown value to an `Error`, because some clients throw plain objects. Copies only the fields that programs
 * branch on, because other fields may contain secrets.
 */
function asError(thrown: unknown): unknown {
  try {
    if (isError(thrown)) return thrown;
    const { code, status, statusCode } = thrown as Record<string, unknown>;
    return Object.assign(new Error(), { code, status, statusCode });
  } catch {
    // Anything may have been thrown, even an object that cannot be read.
    return undefined;
  }
}

function causeFrom(message: string, thrown: string | undefined): Error {
  const error = decode<Error | undefined>(thrown);
  // Earlier releases update only `message` when another attempt fails, so `thrown` may be stale.
  return error !== undefined && (error.message === message || typeOfValue(error)!.hasCodec)
    ? error
    : new Error(message);
}

/** Returns the message of a rejection, followed by the message of its cause. */
export function textOfRejection({ text, cause }: StoredRejection): string {
  return cause === undefined || text.includes(cause) ? text : `${text}: ${cause}`;
}

/** Extracts the cause from a detail. Users write `new Rejection(text, { cause })`, as they do for other errors. */
export function causeIn(detail: unknown): Error | undefined {
  const cause = (detail as { readonly cause?: unknown } | null | undefined)?.cause;
  return isError(cause) ? cause : undefined;
}

function encodeDetail(detail: unknown): string | undefined {
  const what = "the detail of a rejection";
  try {
    return encodeValue(detail, what, LOSSLESS_ERROR_ENCODING);
  } catch {
    // Retry with a trimmed cause, so that a large HTTP response in it does not put the workflow on hold.
    const cause = causeIn(detail);
    const carried = cause &&
      (carriedError(trimmedError(cause), ERROR_FIELDS_LENGTH_MAX, describeWithCauses(cause)) ??
        new Error(describeWithCauses(cause)));
    return encodeValue(carried ? { ...detail as object, cause: carried } : detail, what, trimmingRequests(asJson));
  }
}

/**
 * Encodes the class and fields of a `Rejection` subclass. A field that cannot be stored, such as a `Response`, does not
 * block the rejection, but throws when it is read.
 */
function encodeSubclass(error: Rejection<unknown>): string | undefined {
  const subclass = classOfRejection(error);
  if (subclass === undefined) return undefined;
  let lost = unstorableFields.get(error);
  for (const [name, value] of Object.entries(subclass.fields)) {
    try {
      encodeValue(value, "it");
    } catch (why) {
      lost = { ...lost, [name]: describeWithCauses(why) };
    }
  }
  const fields = Object.fromEntries(
    Object.entries(subclass.fields).filter(([name]) => !Object.hasOwn(lost ?? {}, name)),
  );
  const members = membersOf(error).filter((name) => !PROBED_MEMBERS.includes(name));
  return encodeValue(
    { ...subclass, fields, lost, members: members.length > 0 ? members : undefined },
    "the fields of a rejection",
  );
}

function decodeSubclass(text: string | undefined): StoredSubclass | undefined {
  const subclass = decodeValue(text) as StoredSubclass | undefined;
  if (subclass?.tagged === undefined) return subclass;
  const { fields, lost = {}, tagged } = subclass;
  const decoded = Object.entries(tagged).map(([name, text]) => [name, decodeValue(text)]);
  const stillLost = Object.entries(lost).filter(([name]) => !Object.hasOwn(tagged, name));
  return {
    ...subclass,
    fields: { ...fields, ...Object.fromEntries(decoded) },
    lost: stillLost.length === 0 ? undefined : Object.fromEntries(stillLost),
  };
}

/** Whether an error of the code is a bug: neither a rejection, nor the result of a cancel or of `again`. */
export function isBug(error: unknown): boolean {
  if (isSuppressedError(error)) return isBug(error.error) || isBug(error.suppressed);
  // Test for `AgainError` first, because `instanceof CancelledError` would rethrow it.
  const isStop = (cause: unknown) => cause instanceof AgainError || cause instanceof CancelledError;
  return asRejection(error) === undefined && !causesOf(error).some(isStop);
}
