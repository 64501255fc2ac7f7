/**
 * Finds the tells that would deadlock a handover. An in-memory shard moves only when its actors have drained, and a
 * tell to that shard waits for the move. So an actor must not wait for its own shard, nor shards of a node in a cycle.
 *
 * All other tells keep waiting: that slows their senders down, and keeps them ahead of those of the key's next actor.
 * @module
 */

import type { Cell } from "../../internal/life/cell.ts";
import { InMemoryShard } from "./in_memory_shard.ts";
import type { LocalShard } from "./own_shards.ts";

/** The actors of this node that wait for its handovers. */
export class HandoverWaits {
  readonly #leaving: (stream: string) => LocalShard | undefined;
  /** For each shard, its senders with the turn of their first tell. One that is in a later turn does not await them. */
  readonly #senders: WeakMap<LocalShard, Map<Cell, number>> = new WeakMap();

  /** `leaving` returns the shard of a stream, if this node is handing it over. */
  constructor(leaving: (stream: string) => LocalShard | undefined) {
    this.#leaving = leaving;
  }

  /** Whether the shard of `stream` cannot move before `sender` goes on. If it can, notes that the sender waits. */
  closesCycle(sender: Cell, stream: string): boolean {
    const shard = this.#leaving(stream);
    if (!(shard instanceof InMemoryShard)) return false;
    const heldUp = new Set([this.#heldUpBy(sender)]);
    for (const held of heldUp) {
      if (held === shard) return true;
      for (const [cell, turn] of (held && this.#senders.get(held)) ?? []) {
        if (cell.mailbox.taken === turn) heldUp.add(this.#heldUpBy(cell));
      }
    }
    let senders = this.#senders.get(shard);
    if (senders === undefined) this.#senders.set(shard, senders = new Map());
    if (!senders.has(sender)) senders.set(sender, sender.mailbox.taken);
    return false;
  }

  /** The shard whose handover waits for an actor, or for its top-level ancestor. */
  #heldUpBy(cell: Cell): LocalShard | undefined {
    while (cell.parent !== undefined) cell = cell.parent;
    const shard = this.#leaving(cell.label);
    return shard instanceof InMemoryShard && shard.actors.has(cell.label, cell.addr) ? shard : undefined;
  }
}
