/**
 * Finds the tells that would deadlock a shard move. An in-memory shard moves only when its actors have drained, and a
 * tell to that shard waits for the move. So the move never ends if an actor awaits a tell to its own shard, or if
 * several shards of this node await tells to each other in a cycle. The sender of such a tell is released: it continues
 * as if the tell had been sent.
 *
 * The senders of all other tells keep waiting. That slows them down, and keeps their tells ahead of those that the
 * key's next actor sends.
 *
 * A move cannot see whether a handler awaits its tell. So one long handler that sends tells without awaiting them can
 * look like a part of a cycle.
 *
 * @module
 */

import type { Cell } from "../../actor/runtime/life/cell.ts";
import { InMemoryShard } from "../in_memory/in_memory_shard.ts";
import type { LocalShard } from "../placement/own_shards.ts";

/** The actors of one shard that have sent tells to another shard during its move. */
class TellSenders {
  /** The turn in which each sender has sent its first tell. */
  readonly #firstTurns: Map<Cell, number> = new Map();
  /** The senders that have reached a later turn, and so do not await their tells. */
  readonly #notWaiting: Set<Cell> = new Set();

  add(sender: Cell): void {
    if (this.#firstTurns.has(sender) || this.#notWaiting.has(sender)) return;
    this.#firstTurns.set(sender, sender.mailbox.taken);
  }

  /**
   * Whether any sender still waits. Senders that have moved on are removed, so that no later call checks them again.
   */
  isAnyWaiting(): boolean {
    for (const [sender, turn] of this.#firstTurns) {
      if (sender.mailbox.taken === turn) return true;
      this.#firstTurns.delete(sender);
      this.#notWaiting.add(sender);
    }
    return false;
  }
}

/** The graph of which in-memory shards of this node wait for the moves of which others. */
export class MoveWaits {
  readonly #localShard: (entityId: string) => LocalShard | undefined;
  /** For each shard that is moving away, the senders of its tells, by their own shard. */
  readonly #senders: WeakMap<LocalShard, Map<LocalShard, TellSenders>> = new WeakMap();

  /** `localShard` returns the shard of an entity id, if it is open on this node or is moving away. */
  constructor(localShard: (entityId: string) => LocalShard | undefined) {
    this.#localShard = localShard;
  }

  /**
   * Records that `sender` waits for the move of the shard of `entityId`. Returns `"deadlock"`, and records nothing, if
   * that move is itself waiting for `sender`.
   */
  addWait(sender: Cell, entityId: string): "waits" | "deadlock" {
    const target = this.#localShard(entityId);
    if (!(target instanceof InMemoryShard && target.actors.isClosed)) return "waits";
    const senderShard = this.#shardOf(sender);
    if (senderShard === undefined) return "waits";
    if (this.#blocks(senderShard, target)) return "deadlock";
    const byShard = this.#senders.get(target) ?? new Map<LocalShard, TellSenders>();
    const senders = byShard.get(senderShard) ?? new TellSenders();
    senders.add(sender);
    this.#senders.set(target, byShard.set(senderShard, senders));
    return "waits";
  }

  /** Whether `target` is `shard`, or waits for its move, directly or through other shards. */
  #blocks(shard: LocalShard, target: LocalShard): boolean {
    // The loop also visits the shards that it adds.
    const blocked = new Set([shard]);
    for (const blocker of blocked) {
      if (blocker === target) return true;
      for (const [waiting, senders] of this.#senders.get(blocker) ?? []) {
        if (senders.isAnyWaiting()) blocked.add(waiting);
      }
    }
    return false;
  }

  /** The in-memory shard of an actor, or of its top-level ancestor. */
  #shardOf(cell: Cell): LocalShard | undefined {
    while (cell.parent !== undefined) cell = cell.parent;
    const shard = this.#localShard(cell.label);
    // An ordinary actor, or the actor of a shard that was lost, may have the same label.
    return shard instanceof InMemoryShard && shard.actors.has(cell.label, cell.addr) ? shard : undefined;
  }
}
