/**
 * Keeps an overdue timer from overtaking the tells that were stored before it was due.
 * @module
 */

import type { EarlierTellTracker } from "../actor/entity_host.ts";
import { kindOf } from "../../keyed/entity_id.ts";
import type { TellId } from "../../keyed/tell_id.ts";
import type { Outbox } from "./outbox.ts";

/** The receivers of a shard's stored tells: the entity ids of actors, and the names of whole kinds. */
export type TellReceivers = ReadonlySet<string>;

/** A lost shard, or all shards of a newly hosted kind. */
interface UnopenedShards {
  readonly open: () => Promise<unknown>;
  /** Undefined if any actor may be a receiver. */
  readonly receivers: TellReceivers | undefined;
  opening: Promise<void> | undefined;
}

/**
 * Finds the tells that an overdue timer must wait for, in the outboxes of a process that has the whole store: one with
 * SQLite, and one for each shard with PostgreSQL.
 */
export class EarlierTells implements EarlierTellTracker {
  /** The outboxes that may have tells. */
  readonly busy: Set<Outbox> = new Set();
  /** The newly hosted kinds and the lost shards, by id. They have no outbox until they are opened. */
  readonly #unopened: Map<string, UnopenedShards> = new Map();

  /**
   * Registers a kind or a shard that may have unread tells, for `receivers` or else for any actor. The next due timer
   * calls `open`, which must not reject.
   */
  expect(id: string, open: () => Promise<unknown>, receivers?: TellReceivers): void {
    this.#unopened.set(id, { open, receivers, opening: undefined });
  }

  /**
   * See {@linkcode EarlierTellTracker.exist}. As a side effect, it starts to open the shards that were registered with
   * `expect`, because a due timer needs to know their tells.
   */
  exist(target: string, time: number, except?: TellId): boolean {
    return this.#openShardsFor(target) !== undefined ||
      this.#findOutboxWithEarlierTell(target, time, except) !== undefined;
  }

  async handled(target: string, time: number, except?: TellId): Promise<void> {
    while (this.exist(target, time, except)) {
      await (this.#openShardsFor(target) ??
        this.#findOutboxWithEarlierTell(target, time, except)!.progress(target, time));
    }
  }

  /** Starts to open all unopened shards. Returns an opening that `target` must wait for, if there is one. */
  #openShardsFor(target: string): Promise<void> | undefined {
    if (this.#unopened.size === 0) return undefined;
    const kind = kindOf(target);
    let awaited: Promise<void> | undefined;
    for (const [id, shards] of this.#unopened) {
      const { receivers } = shards;
      shards.opening ??= this.#open(id, shards);
      if (receivers === undefined || receivers.has(target) || receivers.has(kind)) awaited ??= shards.opening;
    }
    return awaited;
  }

  async #open(id: string, shards: UnopenedShards): Promise<void> {
    await shards.open();
    // The shard may have been lost again meanwhile.
    if (this.#unopened.get(id) === shards) this.#unopened.delete(id);
  }

  #findOutboxWithEarlierTell(target: string, time: number, except: TellId | undefined): Outbox | undefined {
    for (const outbox of this.busy) {
      if ((except === undefined || except.shard !== outbox.shard) && outbox.hasEarlier(target, time)) return outbox;
    }
    return undefined;
  }
}
