/**
 * Decides which shards a node gives up, and which it takes without waiting for a message to them.
 * @module
 */

import { MOVING_SHARE, STABLE_MS } from "../limits.ts";
import type { OwnedShard } from "../store/shared_store.ts";

/** What a node knows about the shards of a kind. */
export interface Situation {
  /** What this node is called. */
  readonly self: string;
  /** Which node should have each shard; empty while there is none. */
  readonly places: readonly string[];
}

/**
 * The shards that a node gives up now, because others should have them: few at a time, so that few actors pause, and
 * only when no node has come or gone for a while.
 */
export function shardsToGiveUp(
  { self, places }: Situation,
  { open, leaving, stableMs }: {
    readonly open: readonly number[];
    readonly leaving: number;
    readonly stableMs: number;
  },
): readonly number[] {
  if (stableMs < STABLE_MS) return [];
  const most = Math.max(1, Math.floor(places.length * MOVING_SHARE));
  return open.filter((index) => places[index] !== self).slice(0, Math.max(0, most - leaving));
}

/** A shard to take; `over` is the epoch of an owner that has ended. */
export interface Orphan {
  readonly index: number;
  readonly over?: number | undefined;
}

/**
 * The ownerless shards that this node should take, so that their timers and workflows continue. An owner that is merely
 * silent keeps its shards until its lease in the store expires.
 */
export function shardsToTake(
  { self, places }: Situation,
  owned: readonly OwnedShard[],
  { living, hasEnded }: {
    readonly living: ReadonlySet<string>;
    readonly hasEnded: (node: string) => boolean;
  },
): readonly Orphan[] {
  return owned.flatMap(({ index, epoch, owner }): Orphan[] => {
    // The store names this node after a restart, or after a release that failed. While the node lives no other one can
    // take the shard, so it does that itself, and hands the shard over later.
    if (owner === self) return [{ index }];
    if (places[index] !== self) return [];
    if (owner === undefined || !living.has(owner)) return [{ index }];
    return hasEnded(owner) ? [{ index, over: epoch }] : [];
  });
}
