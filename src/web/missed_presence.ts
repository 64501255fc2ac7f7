/**
 * Lets a slow client catch up with a presence list. Resending the whole list would fill its link again, so that it
 * would miss the next change too.
 *
 * @module
 */

import { PRESENCE_ENTRIES_MAX, type PresenceChange } from "../entities/spi.ts";

/** Merges the presence changes that occur while a client's outlet is full. */
export class MissedPresence {
  readonly #set: Map<string, string> = new Map();
  readonly #gone: Set<string> = new Set();
  #count = 0;
  #needsWhole = false;

  add({ isWhole, set, gone, count }: PresenceChange): void {
    // The list's own limit bounds `#set`, but any number of visitors can come and go.
    this.#needsWhole ||= isWhole || this.#gone.size > PRESENCE_ENTRIES_MAX;
    if (this.#needsWhole) return;
    for (const id of gone) {
      this.#set.delete(id);
      this.#gone.add(id);
    }
    for (const [id, text] of set) this.#set.set(id, text);
    this.#count = count;
  }

  /** Returns one change with the effect of all, or `undefined` if the client needs the whole list. */
  merged(): PresenceChange | undefined {
    if (this.#needsWhole) return undefined;
    return { isWhole: false, set: [...this.#set], gone: [...this.#gone], count: this.#count };
  }
}
