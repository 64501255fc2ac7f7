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

/** The graph of which actors of this node wait for which of its handovers. */
export class HandoverWaits {
  readonly #leaving: (stream: string) => LocalShard | undefined;
  /**
   * For each shard, the actors that have sent it a tell during its handover, with the turn of their first tell. An
   * actor that has reached a later turn does not await its tells, and so is not waiting.
   */
  readonly #senders: WeakMap<LocalShard, Map<Cell, number>> = new WeakMap();

  /** `leaving` returns the shard of a stream, if this node is handing it over. */
  constructor(leaving: (stream: string) => LocalShard | undefined) {
    this.#leaving = leaving;
  }

  /** Records that `sender` waits for the shard of `stream`, unless that shard cannot move before `sender` goes on. */
  addWait(sender: Cell, stream: string): "waits" | "deadlock" {
    const shard = this.#leaving(stream);
    if (!(shard instanceof InMemoryShard)) return "waits";
    if (this.#holdsUp(sender, shard)) return "deadlock";
    const senders = this.#senders.get(shard) ?? new Map<Cell, number>();
    this.#senders.set(shard, senders);
    if (!senders.has(sender)) senders.set(sender, sender.mailbox.taken);
    return "waits";
  }

  /** Whether the handover of `shard` waits for `actor`, directly or through the handovers of other shards. */
  #holdsUp(actor: Cell, shard: LocalShard): boolean {
    // The loop also visits the shards that it adds.
    const heldUp = new Set([this.#leavingShardOf(actor)]);
    for (const held of heldUp) {
      if (held === shard) return true;
      if (held === undefined) continue;
      for (const [sender, turn] of this.#senders.get(held) ?? []) {
        if (sender.mailbox.taken === turn) heldUp.add(this.#leavingShardOf(sender));
      }
    }
    return false;
  }

  /** The shard of an actor, or of its top-level ancestor, if that shard is being handed over. */
  #leavingShardOf(cell: Cell): LocalShard | undefined {
    while (cell.parent !== undefined) cell = cell.parent;
    const shard = this.#leaving(cell.label);
    return shard instanceof InMemoryShard && shard.actors.has(cell.label, cell.addr) ? shard : undefined;
  }
}
