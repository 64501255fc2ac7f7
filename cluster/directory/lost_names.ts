/**
 * The names that this node has lost to another node in a conflict.
 * @module
 */

import { type Location, wins } from "./entry.ts";

/** Remembers the winner of each lost name, so that each loss is reported once, when its winner is known to run. */
export class LostNames {
  readonly #lostTo: Map<string, string> = new Map();
  /** The winners of the losses that are not reported yet, by name. */
  readonly #unconfirmed: Map<string, Location> = new Map();

  /**
   * Whether the name of `own`, an actor of this node, has just been lost to `winner`, the highest claim of any other
   * node.
   */
  isNews(own: Location, winner: Location | undefined): boolean {
    const { name, entryUid } = own;
    // Actors of a group share their name, so that nobody loses it.
    if (entryUid === 0 || winner === undefined || !wins(winner, own)) {
      this.forget(name);
      return false;
    }
    const key = `${winner.node} ${winner.entryUid}`;
    if (this.#lostTo.get(name) === key) return false;
    this.#lostTo.set(name, key);
    this.#unconfirmed.set(name, winner);
    return true;
  }

  /** A node has answered. Returns its entries that have won a name, unless they were returned before. */
  confirm(node: string): Location[] {
    const winners = [...this.#unconfirmed.values()].filter((winner) => winner.node === node);
    for (const { name } of winners) this.#unconfirmed.delete(name);
    return winners;
  }

  /** The actor of this node has given the name up, or has it again. */
  forget(name: string): void {
    if (this.#lostTo.delete(name)) this.#unconfirmed.delete(name);
  }
}
