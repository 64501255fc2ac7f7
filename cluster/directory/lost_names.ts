/**
 * The names that this node has lost to another node in a conflict.
 * @module
 */

import { type Location, wins } from "./entry.ts";
import type { Wanted } from "./fetches.ts";

/** How long the report of a lost name waits for the winner's latest entries. Meanwhile both actors run. */
const LOSS_HELD_MAX_MS = 500;

/** Winners whose node has answered. They may have ended, unless its entries are known up to the version `wanted`. */
interface HeldLosses {
  readonly wanted: Wanted;
  readonly until: number;
  readonly winners: readonly Location[];
}

/** Remembers the winner of each lost name, so that each loss is reported once, when its winner is known to run. */
export class LostNames {
  readonly #lostTo: Map<string, string> = new Map();
  /** The winners of the losses that are not reported yet, by name. */
  readonly #unconfirmed: Map<string, Location> = new Map();
  #held: HeldLosses[] = [];

  /** When the oldest loss that is held back must be reported. */
  get nextAt(): number {
    return this.#held[0]?.until ?? Infinity;
  }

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

  /** Notes that a node has answered, and holds the losses to it back until its entries are known up to `wanted`. */
  answered(wanted: Wanted, now: number): void {
    const winners = [...this.#unconfirmed.values()].filter((winner) => winner.node === wanted.id);
    if (winners.length > 0) this.#held.push({ wanted, until: now + LOSS_HELD_MAX_MS, winners });
  }

  /** Returns each winner once, when its node has answered, and its entries have been fetched or take too long. */
  confirm(isKnown: (wanted: Wanted) => boolean, now: number): Location[] {
    const due = this.#held.filter(({ wanted, until }) => until <= now || isKnown(wanted));
    this.#held = this.#held.filter((held) => !due.includes(held));
    const confirmed: Location[] = [];
    for (const winner of due.flatMap(({ winners }) => winners)) {
      // Meanwhile, the winner may have ended, or have lost the name to a third node.
      if (this.#unconfirmed.get(winner.name) !== winner) continue;
      this.#unconfirmed.delete(winner.name);
      confirmed.push(winner);
    }
    return confirmed;
  }

  /** The actor of this node has given the name up, or has it again. */
  forget(name: string): void {
    if (this.#lostTo.delete(name)) this.#unconfirmed.delete(name);
  }
}
