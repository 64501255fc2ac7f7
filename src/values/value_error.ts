/**
 * The errors of the codec, and the paths in them.
 * @module
 */

import { stepTo } from "./json_loss.ts";

/** Of a path with more steps, only the first few and the last are shown. */
const STEPS_MAX = 20;
const FIRST_STEPS = 5;

/** A part of a value cannot be written or read. The message is its path and the reason: `items[2].total is NaN`. */
export class ValueError extends TypeError {
  /** The part that cannot be written. */
  readonly part: unknown;
  readonly #reason: string;
  /** The path, innermost step first. Each level adds its step as the error propagates, so valid values pay nothing. */
  readonly #steps: string[] = [];

  /** `reason` continues a sentence that begins with the path, as in `is NaN`. */
  constructor(reason: string, options: ErrorOptions & { readonly part?: unknown } = {}) {
    super(`it ${reason}`, options);
    this.#reason = reason;
    Object.defineProperty(this, "part", { value: options.part, enumerable: false });
  }

  /** The path with which the message begins: `items[2].total`, or `it` for the whole value. */
  get path(): string {
    return this.#shownSteps().replace(/^\./, "") || "it";
  }

  /** The path and the reason, to follow the name of a field: `.total is NaN`, or ` is NaN`. */
  get loss(): string {
    return `${this.#shownSteps()} ${this.#reason}`;
  }

  #shownSteps(): string {
    const steps = this.#steps;
    const shown = steps.length > STEPS_MAX ? [steps[0], "…", ...steps.slice(-FIRST_STEPS)] : steps;
    return shown.toReversed().join("");
  }

  /** Puts a step before the path of `error`, if that is a `ValueError`. Returns `error`. */
  static within(error: unknown, step: string): unknown {
    if (!(error instanceof ValueError)) return error;
    error.#steps.push(step);
    error.message = error.loss.replace(/^\./, "");
    return error;
  }
}

/** A value is too long, so its text is not made. */
export class ValueTooLongError extends RangeError {
  /** A lower bound of the length of its text. */
  readonly length: number;

  /** Creates the error. */
  constructor(length: number, lengthMax: number) {
    super(`it has at least ${length} characters, and the limit is ${lengthMax}`);
    this.length = length;
  }
}

/** The step of a path that leads to a field or an item. */
export function stepOf(name: string | number): string {
  return typeof name === "number" ? `[${name}]` : stepTo(name);
}

/** The step of a path that leads to the key or the value of a map's entry. */
export function stepOfEntry(key: unknown, at: number, isKey: boolean): string {
  const isShown = !isKey && (typeof key === "string" || typeof key === "number");
  return isShown ? `.get(${JSON.stringify(key)})` : `.${isKey ? "keys" : "values"}()[${at}]`;
}
