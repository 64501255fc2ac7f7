/**
 * Which node should own each shard, and so which shards a node gives up and takes. Every node computes the same
 * placement independently.
 * @module
 */

import { hash } from "../../internal/data/rendezvous.ts";
import type { OwnedShard } from "../store/shared_store.ts";
import { MOVING_SHARE, STABLE_MS } from "./limits.ts";

/** How much more than its share a node may get, so that a change of the nodes moves few shards. */
const SLACK = 1.25;

/**
 * Which host should have each shard of a kind, so that no shard goes to code that is older than its data. Such a shard
 * is placed among the hosts that are new enough or, if there is none, as after a rollback, among the newest ones.
 *
 * @param versions The version of each shard.
 * @param hosts The version of each host's code.
 */
export function assignByVersion(
  kind: string,
  versions: readonly number[],
  hosts: ReadonlyMap<string, number>,
): readonly string[] {
  const newest = Math.max(...hosts.values());
  const among = new Map<number, readonly string[]>();
  // Nodes that know no versions compute this first assignment, so it is kept wherever it fits.
  return assignShards(kind, versions.length, [...hosts.keys()]).map((assigned, index) => {
    const needed = Math.min(versions[index]!, newest);
    if (hosts.get(assigned)! >= needed) return assigned;
    if (!among.has(needed)) {
      among.set(
        needed,
        assignShards(kind, versions.length, [...hosts.keys()].filter((node) => hosts.get(node)! >= needed)),
      );
    }
    return among.get(needed)![index]!;
  });
}

/**
 * Which of some nodes should have each shard of a kind; empty where there is no node.
 *
 * Rendezvous hashing (Thaler and Ravishankar, 1998) with bounded loads: each shard goes to the node with the highest
 * score that has room for it. So a node that comes or goes moves little more than its own share.
 */
export function assignShards(kind: string, shards: number, nodes: readonly string[]): readonly string[] {
  if (nodes.length === 0) return [];
  const most = Math.ceil(SLACK * shards / nodes.length);
  const loads = new Map(nodes.map((node) => [node, 0]));
  return Array.from({ length: shards }, (_, index) => {
    let best = "";
    let bestScore = -1;
    for (const [node, load] of loads) {
      if (load === most) continue;
      const score = hash(`${node}\0${kind}/${index}`);
      if (score < bestScore || (score === bestScore && node < best)) continue;
      best = node;
      bestScore = score;
    }
    loads.set(best, loads.get(best)! + 1);
    return best;
  });
}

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
