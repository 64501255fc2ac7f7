/**
 * Checks the integer fields of protobufjs reflection types. protobufjs itself encodes `NaN` as 0 and cuts off the high
 * bits of a number that is too large, so the receiver would get a different number from the one that was sent.
 * @module
 */

import { keepEnd, keepStart, warnOnce } from "../src/spi.ts";

/** The part of a protobufjs `Type` that is used here. */
interface ReflectedType {
  readonly fieldsArray: readonly ReflectedField[];
}

interface ReflectedField {
  readonly name: string;
  readonly fullName: string;
  readonly type: string;
  /** Only a map has one. */
  readonly keyType?: string;
  readonly repeated: boolean;
  /** A message type or an enum; `null` for a scalar. Set by `resolve()`. */
  readonly resolvedType: object | null;
  resolve(): unknown;
}

/** The values of an integer type: from `min` up to, but not including, `end`. Both are exact as numbers. */
interface Range {
  readonly min: number;
  readonly end: number;
}

const INT32: Range = { min: -(2 ** 31), end: 2 ** 31 };
const UINT32: Range = { min: 0, end: 2 ** 32 };
const INT64: Range = { min: -(2 ** 63), end: 2 ** 63 };
const UINT64: Range = { min: 0, end: 2 ** 64 };

const RANGES: ReadonlyMap<string | undefined, Range> = new Map(Object.entries({
  int32: INT32,
  sint32: INT32,
  sfixed32: INT32,
  uint32: UINT32,
  fixed32: UINT32,
  int64: INT64,
  sint64: INT64,
  sfixed64: INT64,
  uint64: UINT64,
  fixed64: UINT64,
}));

/** The maximum length of the path and of the value in an error. */
const SHOWN_CHARS_MAX = 300;

/** Returns what is wrong with a value, as in `.items[2].n is NaN, but ...`, or undefined if nothing is. */
type Check = (value: unknown) => string | undefined;

interface FieldCheck {
  readonly name: string;
  readonly check: Check;
}

/**
 * Returns a function that throws a `RangeError` if an integer field of a value does not fit its type. Returns undefined
 * if the codec is not a reflection type. A fraction only gets a warning: protobufjs drops it, and programs rely on
 * that.
 */
export function integerCheckOf(codec: unknown): ((value: unknown) => void) | undefined {
  if (!isReflected(codec)) return undefined;
  const check = messageCheck(codec);
  return (value) => {
    const problem = check(value);
    if (problem === undefined) return;
    throw new RangeError(`Cannot encode the value as protobuf: ${keepEnd(problem.slice(1), SHOWN_CHARS_MAX)}`);
  };
}

function isReflected(type: unknown): type is ReflectedType {
  return Array.isArray((type as Partial<ReflectedType> | null | undefined)?.fieldsArray);
}

/** The checks of each type's fields. They are made on first use, because a type may contain itself. */
const fieldChecks = new WeakMap<ReflectedType, readonly FieldCheck[]>();

function messageCheck(type: ReflectedType): Check {
  let fields: readonly FieldCheck[] | undefined;
  return (message) => {
    if (typeof message !== "object" || message === null) return undefined;
    fields ??= fieldChecksOf(type);
    for (const { name, check } of fields) {
      const problem = check((message as Record<string, unknown>)[name]);
      if (problem !== undefined) return `.${name}${problem}`;
    }
    return undefined;
  };
}

function fieldChecksOf(type: ReflectedType): readonly FieldCheck[] {
  const checks = fieldChecks.get(type) ?? type.fieldsArray.flatMap((field) => {
    const check = fieldCheck(field);
    return check === undefined ? [] : [{ name: field.name, check }];
  });
  fieldChecks.set(type, checks);
  return checks;
}

/** Returns undefined for a field that cannot hold an integer. */
function fieldCheck(field: ReflectedField): Check | undefined {
  field.resolve();
  const { type, resolvedType, keyType, repeated } = field;
  const scalarType = resolvedType === null ? type : "int32"; // An enum is an int32.
  const check = isReflected(resolvedType) ? messageCheck(resolvedType) : integerCheck(scalarType, field);
  if (keyType !== undefined) return mapCheck(field, check);
  return repeated && check !== undefined ? listCheck(check) : check;
}

function integerCheck(type: string, field: ReflectedField): Check | undefined {
  const range = RANGES.get(type);
  if (range === undefined) return undefined;
  const { min, end } = range;
  return (value) => {
    if (typeof value !== "number" && typeof value !== "bigint") return undefined;
    const whole = typeof value === "number" ? Math.trunc(value) : value;
    const fits = whole >= min && whole < end;
    if (!fits) return ` is ${value}, but ${type} holds only ${BigInt(min)} to ${BigInt(end) - 1n}`;
    if (whole !== value) warnOfFraction(field, value);
    return undefined;
  };
}

function warnOfFraction(field: ReflectedField, value: number | bigint): void {
  const name = field.fullName.slice(1);
  warnOnce(
    "lost-fraction",
    name,
    `The protobuf field ${name} holds integers, so ${value} loses its fraction. ` +
      "Round such values before you send them, or make the field a double",
  );
}

function listCheck(check: Check): Check {
  return (list) => {
    const items = (list ?? []) as ArrayLike<unknown>;
    for (let index = 0; index < items.length; index++) {
      const problem = check(items[index]);
      if (problem !== undefined) return `[${index}]${problem}`;
    }
    return undefined;
  };
}

function mapCheck(field: ReflectedField, checkValue: Check | undefined): Check | undefined {
  const keyType = field.keyType!;
  // A 64-bit key is a string, because a number could not hold it.
  const checkKey = keyType.endsWith("32") ? integerCheck(keyType, field) : undefined;
  if (checkKey === undefined && checkValue === undefined) return undefined;
  return (map) => {
    for (const [key, value] of Object.entries(map ?? {})) {
      const keyProblem = checkKey?.(Number(key));
      if (keyProblem !== undefined) return ` has a key that${keyProblem}`;
      const problem = checkValue?.(value);
      if (problem !== undefined) return `[${JSON.stringify(keepStart(key, SHOWN_CHARS_MAX))}]${problem}`;
    }
    return undefined;
  };
}
