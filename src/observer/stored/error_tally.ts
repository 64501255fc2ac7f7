/**
 * Counts the distinct errors of a group. A cause is only a guess, so the operator must see what it has merged.
 * @module
 */

import { errorIdOf, listedErrorOf, withoutAdvice, withoutIds } from "../../entities/spi.ts";
import type { DistinctErrors, ErrorCount } from "./documents.ts";

/** How many errors are listed. */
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
    const error = listedErrorOf(withoutAdvice(text));
    // One workflow's address must not be shown as that of all.
    const isShared = count === 1 || this.#listed.some((one) => one.error === error);
    const all = [...others, { errorId, error: isShared ? error : withoutIds(error), count }];
    this.#listed = all.sort((a, b) => b.count - a.count).slice(0, ERRORS_LISTED_MAX);
  }

  get result(): DistinctErrors {
    return { errors: this.#listed, distinctErrors: this.#counts.size };
  }
}
