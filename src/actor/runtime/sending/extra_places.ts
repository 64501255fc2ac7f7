/**
 * Keeps a flood from refusing the actors that await one tell at a time, however many they are.
 * @module
 */

import { WAITING_MAX } from "../../../base/limits.ts";
import type { Cell } from "../life/cell.ts";
import type { Waiter } from "./waiter.ts";

/** The places above the bound on the waiting senders of one mailbox: one for each sending actor. */
export class ExtraPlaces {
  readonly #places: Map<Cell, { readonly waiter: Waiter; readonly forgetEnd: () => void }> = new Map();
  /** The places of actors that have ended. The number of living actors does not bound those. */
  #leftBehind = 0;

  /** Gives an actor's waiter the place of that actor, if it is free. */
  take(waiter: Waiter): boolean {
    const from = waiter.from!;
    if (this.#places.has(from) || this.#leftBehind >= WAITING_MAX) return false;
    this.#places.set(from, { waiter, forgetEnd: from.onClosed(() => this.#leftBehind++) });
    return true;
  }

  /** Frees the place of a waiter that no longer waits, if it has one. */
  free(waiter: Waiter): void {
    const from = waiter.from!;
    const place = this.#places.get(from);
    if (place?.waiter !== waiter) return;
    this.#places.delete(from);
    place.forgetEnd();
    if (from.terminated !== undefined) this.#leftBehind--;
  }
}
