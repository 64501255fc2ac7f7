/**
 * Failures and dead letters by their cause, so that a frequent one does not push a rare one out of sight.
 * @module
 */

import { CAUSES_MAX } from "./limits.ts";
import type { CauseState } from "./state.ts";

/** Counts by cause. Beyond the limit, the cause that has not occurred for the longest time is forgotten. */
export class Causes<T extends { readonly at: number }> {
  /** Ordered by latest occurrence, oldest first. */
  readonly #causes: Map<string, CauseState<T>> = new Map();

  /** Counts one occurrence. */
  add(cause: string, latest: T): void {
    const { count = 0, firstAt = latest.at } = this.#causes.get(cause) ?? {};
    this.#causes.delete(cause);
    this.#causes.set(cause, { cause, count: count + 1, firstAt, latest });
    if (this.#causes.size > CAUSES_MAX) this.#causes.delete(this.#causes.keys().next().value!);
  }

  /** The newest cause first. A repeated cause keeps its position, so that rows stay still while they are read. */
  list(): CauseState<T>[] {
    return [...this.#causes.values()].sort((a, b) => b.firstAt - a.firstAt || (a.cause < b.cause ? -1 : 1));
  }
}

/** Matches HTTP statuses and other error codes, which are recognized by the word before the number. */
const STATUS = /(?<=^|\b(?:http(?:\/\d\.?\d?)?|status|(?:status_?)?code|error|returned)\W{1,3})[45]\d\d(?![\w-]|\.\d)/;
const OTHER_CODE = /(?<=\b(?:errno|sqlstate|(?:error|exit) code)\W{1,3})\w{1,5}\b/;
const CODE = new RegExp(`(${STATUS.source}|${OTHER_CODE.source})`, "i");

/**
 * The text of an error without the words that contain digits, except for error codes. Such words are mostly ids,
 * addresses and times.
 */
export function causeOf(error: string): string {
  const masked = (text: string) => text.replaceAll(/[\w-]+/g, (word) => /\d/.test(word) ? "#" : word);
  return error.split(CODE).map((part, at) => at % 2 === 0 ? masked(part) : part).join("");
}
