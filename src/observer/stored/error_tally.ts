/**
 * Counts the distinct errors of a group. A cause is only a guess, so the operator must see what it has merged.
 * @module
 */

import { errorIdOf } from "../../entities/spi.ts";
import { keepStart } from "../../actor/spi.ts";
import { ERROR_CHARS_MAX } from "../limits.ts";
import type { DistinctErrors, ErrorCount } from "./documents.ts";

/** How many errors are listed. Errors that quote an id are all distinct. */
const ERRORS_LISTED_MAX = 5;

/** Counts errors by their text. It keeps the texts of only the most frequent ones. */
export class ErrorTally {
  readonly #counts: Map<string, number> = new Map();
  /** The most frequent first. */
  #listed: readonly ErrorCount[] = [];

  add(text: string): void {
    const errorId = errorIdOf(text);
    const count = (this.#counts.get(errorId) ?? 0) + 1;
    this.#counts.set(errorId, count);
    if (count <= (this.#listed[ERRORS_LISTED_MAX - 1]?.count ?? 0)) return;
    const others = this.#listed.filter((other) => other.errorId !== errorId);
    const all = [...others, { errorId, error: keepStart(text, ERROR_CHARS_MAX), count }];
    this.#listed = all.sort((a, b) => b.count - a.count).slice(0, ERRORS_LISTED_MAX);
  }

  get result(): DistinctErrors {
    return { errors: this.#listed, distinctErrors: this.#counts.size };
  }
}
