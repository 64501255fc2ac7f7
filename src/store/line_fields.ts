/**
 * Reads the fields on one line of an export, with errors that name the line and the field.
 * @module
 */

import { VALUE_LENGTH_MAX } from "../keyed/limits.ts";
import { encodeKey } from "./row_keys.ts";
import { META_LENGTH_MAX } from "../base/limits.ts";

/** The length limit for names derived from a message type or a key, such as timer names. */
export const NAME_LENGTH_MAX = 10_000;

/** Creates the error for an imported line. `name` identifies it, because its class would be lost between threads. */
export function lineError(line: number, why: string, name: "Invalid" | "Exists" = "Invalid"): Error {
  return Object.assign(new Error(`Line ${line}: ${why}`), { name });
}

/** The object on a line of an export, with checked access to its fields. */
export class LineFields {
  readonly line: number;
  readonly values: Readonly<Record<string, unknown>>;

  constructor(line: number, values: object) {
    this.line = line;
    this.values = values as Record<string, unknown>;
  }

  has(name: string): boolean {
    return name in this.values;
  }

  string(name: string, lengthMax: number): string {
    const text = this.values[name];
    if (typeof text !== "string") throw this.error(name, "a string");
    if (text.length > lengthMax) throw this.error(name, `at most ${lengthMax} characters long`);
    if (text.includes("\0") || !text.isWellFormed()) throw this.error(name, "free of \\0 and of lone surrogates");
    return text;
  }

  integer(name: string, min: number = Number.MIN_SAFE_INTEGER, max: number = Number.MAX_SAFE_INTEGER): number {
    const value = this.values[name];
    if (typeof value !== "number" || !Number.isInteger(value)) throw this.error(name, "an integer");
    if (value < min) throw this.error(name, `at least ${min}`);
    if (value > max) throw this.error(name, `at most ${max}`);
    return value;
  }

  /** Like `integer`, but returns 0 if the field is absent. */
  optionalInteger(name: string, min?: number, max?: number): number {
    return this.has(name) ? this.integer(name, min, max) : 0;
  }

  json(name: string, lengthMax: number = VALUE_LENGTH_MAX): string {
    if (!isObject(this.values[name])) throw this.error(name, "an object");
    return this.anyJson(name, lengthMax);
  }

  anyJson(name: string, lengthMax: number): string {
    if (!this.has(name)) throw this.error(name, "a JSON value");
    const text = JSON.stringify(this.values[name]);
    if (text.length <= lengthMax) return text;
    throw lineError(this.line, `"${name}" has ${text.length} characters: the limit is ${lengthMax}`);
  }

  rowKey(name: string): string {
    try {
      return encodeKey(this.values[name]);
    } catch (error) {
      throw lineError(this.line, `"${name}" is invalid. ${(error as Error).message}`);
    }
  }

  message(name: string): string {
    const text = this.json(name);
    new LineFields(this.line, this.values[name] as object).string("type", NAME_LENGTH_MAX);
    return text;
  }

  meta(name: string): string {
    const text = this.json(name, META_LENGTH_MAX);
    if (Object.values(this.values[name] as object).every((value) => typeof value === "string")) return text;
    throw this.error(name, "an object whose values are strings");
  }

  error(name: string, rule: string): Error {
    const found = this.has(name) ? excerpt(JSON.stringify(this.values[name])) : "missing";
    return lineError(this.line, `"${name}" must be ${rule}, but is ${found}`);
  }
}

/** Whether a value is a JSON object. */
export function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** The beginning of a text, for an error. */
export function excerpt(text: string): string {
  return text.length > 40 ? `${text.slice(0, 40).toWellFormed()}...` : text;
}

/** The byte that ends a line. */
export const LINE_FEED = 10;
