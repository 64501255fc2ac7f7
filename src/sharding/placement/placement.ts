/**
 * Assigns shards to nodes, and derives which shards a node should release and claim. Every node computes the same
 * placement independently.
 * @module
 */

import { hash } from "../../base/data/rendezvous.ts";
import { CONCURRENT_MOVES_SHARE, STABLE_MEMBERSHIP_MS } from "../limits.ts";

/** The factor by which a node may exceed an even share of shards, so that a membership change moves few of them. */
const IMBALANCE_FACTOR_MAX = 1.25;

/**
 * Assigns each shard of a kind to a host, so that no shard goes to code that is older than its data. A shard whose
 * usual host is too old is placed among the hosts that are new enough or, if there is none, as after a rollback, among
 * the newest ones.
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
  const assignmentsByVersion = new Map<number, readonly string[]>();
  // Start from the assignment that ignores versions. Keep it wherever the host is new enough, so that a deployment
  // moves as few shards as possible.
  return assignShards(kind, versions.length, [...hosts.keys()]).map((assigned, index) => {
    const needed = Math.min(versions[index]!, newest);
    if (hosts.get(assigned)! >= needed) return assigned;
    if (!assignmentsByVersion.has(needed)) {
      assignmentsByVersion.set(
        needed,
        assignShards(kind, versions.length, [...hosts.keys()].filter((node) => hosts.get(node)! >= needed)),
      );
    }
    return assignmentsByVersion.get(needed)![index]!;
  });
}

/**
 * Returns the node for each shard of a kind, or an empty array if there are no nodes.
 *
 * Rendezvous hashing (Thaler and Ravishankar, 1998) with bounded loads: each shard goes to the highest-scoring node
 * that has capacity. So a node that joins or leaves moves little more than its own share.
 */
export function assignShards(kind: string, shards: number, nodes: readonly string[]): readonly string[] {
  if (nodes.length === 0) return [];
  const shardsMax = Math.ceil(IMBALANCE_FACTOR_MAX * shards / nodes.length);
  const loads = new Map(nodes.map((node) => [node, 0]));
  return Array.from({ length: shards }, (_, index) => {
    let best = "";
    let bestScore = -1;
    for (const [node, load] of loads) {
      if (load === shardsMax) continue;
      const score = hash(`${node}\0${kind}/${index}`);
      if (score < bestScore || (score === bestScore && node < best)) continue;
      best = node;
      bestScore = score;
    }
    loads.set(best, loads.get(best)! + 1);
    return best;
  });
}

/** One node's view of the placement of a kind's shards. */
export interface PlacementView {
  /** The name of this node. */
  readonly self: string;
  /** The assigned node of each shard; empty while no node hosts the kind. */
  readonly assignedNodes: readonly string[];
}

/**
 * Selects the misplaced shards to move now. Only a few move at a time, so that few actors pause, and only after
 * membership has been stable for `STABLE_MEMBERSHIP_MS`.
 */
export function shardsToGiveUp(
  { self, assignedNodes }: PlacementView,
  { open, leaving, stableMs }: {
    readonly open: readonly number[];
    readonly leaving: number;
    readonly stableMs: number;
  },
): readonly number[] {
  if (stableMs < STABLE_MEMBERSHIP_MS) return [];
  const shardsMax = Math.max(1, Math.floor(assignedNodes.length * CONCURRENT_MOVES_SHARE));
  return open.filter((index) => assignedNodes[index] !== self).slice(0, Math.max(0, shardsMax - leaving));
}

/** A shard to claim. `over` is the epoch of a previous owner that is known to have ended. */
export interface OrphanedShard {
  readonly index: number;
  readonly over?: number | undefined;
}

/**
 * Returns the ownerless shards that this node should take, so that their timers and workflows continue. An owner that
 * is merely silent keeps its shards until its lease in the store expires.
 */
export function shardsToTake(
  { self, assignedNodes }: PlacementView,
  owned: readonly { readonly index: number; readonly epoch: number; readonly owner: string | undefined }[],
  { liveNodes, hasEnded }: {
    readonly liveNodes: ReadonlySet<string>;
    readonly hasEnded: (node: string) => boolean;
  },
): readonly OrphanedShard[] {
  return owned.flatMap(({ index, epoch, owner }): OrphanedShard[] => {
    // After a restart or a failed release, the store still lists this node as the owner. No other node can claim the
    // shard while this one is alive, so claim it here even if it is assigned elsewhere, and move it later.
    if (owner === self) return [{ index }];
    if (assignedNodes[index] !== self) return [];
    if (owner === undefined || !liveNodes.has(owner)) return [{ index }];
    return hasEnded(owner) ? [{ index, over: epoch }] : [];
  });
}
