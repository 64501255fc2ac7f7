/**
 * The members whose names have changed last, as far as this node has heard.
 * @module
 */

import { RECENT_CHANGES_MAX } from "./limits.ts";

/** Numbers the changes, so that each connection can remember up to which one its peer has been told. */
export class RecentChanges {
  /** The number of each member's last change, oldest first. */
  readonly #numbers: Map<string, number> = new Map();
  #last = 0;
  #lastId: string | undefined;

  /** The number of the last change; 0 before the first. */
  get last(): number {
    return this.#last;
  }

  /** Notes that the names of a member have changed. */
  add(id: string): void {
    if (id !== this.#lastId) this.#numbers.delete(id);
    this.#lastId = id;
    this.#numbers.set(id, ++this.#last);
    if (this.#numbers.size > RECENT_CHANGES_MAX) this.#numbers.delete(this.#numbers.keys().next().value!);
  }

  /** The members that have changed since the given number, newest first. */
  since(number: number): string[] {
    return [...this.#numbers].filter(([, changed]) => changed > number).map(([id]) => id).reverse();
  }
}
