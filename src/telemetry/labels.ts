/**
 * Limits the length and cardinality of attribute values that come from user code.
 * @module
 */

import { keepDistinct, keepStart } from "../actor/spi.ts";

/** The maximum length of an id, class name or message type, as in the observer. */
export const NAME_CHARS_MAX = 500;

/** The label shared by all values beyond the cardinality limit. */
const OTHER = "other";

/** Keeps one value for each of the first `max` labels, and one shared value for all later labels. */
export class Labels<T> {
  readonly #max: number;
  readonly #make: (label: string) => T;
  readonly #known: Map<string, T> = new Map();
  #other: T | undefined;

  constructor(max: number, make: (label: string) => T) {
    this.#max = max;
    this.#make = make;
  }

  /** Returns the value for a label, creating it on first use. */
  of(label: string): T {
    const known = this.#known.get(label);
    if (known !== undefined) return known;
    // A real label "other" shares the overflow value, because two series with equal attributes would collide.
    if (label === OTHER || this.#known.size >= this.#max) return this.#other ??= this.#make(OTHER);
    const made = this.#make(label);
    this.#known.set(label, made);
    return made;
  }

  /** All values, including the shared one. */
  *all(): Generator<T, void> {
    yield* this.#known.values();
    if (this.#other !== undefined) yield this.#other;
  }
}

/** Truncates a message type or class name, keeping its start. */
export function nameText(name: string): string {
  return keepStart(name, NAME_CHARS_MAX);
}

/** Shortens an id, keeping different ids distinct. */
export function idText(id: string): string {
  return keepDistinct(id, NAME_CHARS_MAX);
}
