/**
 * Which node should own each shard. Every node computes the same result independently.
 * @module
 */

import { hash } from "../../internal/rendezvous.ts";

/** How much more than its share a node may get, so that a change of the nodes moves few shards. */
const SLACK = 1.25;

/**
 * Which host should have each shard of a kind, so that no shard goes to code that is older than its data. Such a shard
 * is placed among the hosts that are new enough or, if there is none, as after a rollback, among the newest ones.
 *
 * @param versions The version of each shard.
 * @param hosts The version of each host's code.
 */
export function placesByVersion(
  kind: string,
  versions: readonly number[],
  hosts: ReadonlyMap<string, number>,
): readonly string[] {
  const newest = Math.max(...hosts.values());
  const among = new Map<number, readonly string[]>();
  // Nodes that know no versions compute these first places, so they are kept wherever they fit.
  return placesOf(kind, versions.length, [...hosts.keys()]).map((place, index) => {
    const needed = Math.min(versions[index]!, newest);
    if (hosts.get(place)! >= needed) return place;
    if (!among.has(needed)) {
      among.set(
        needed,
        placesOf(kind, versions.length, [...hosts.keys()].filter((node) => hosts.get(node)! >= needed)),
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
export function placesOf(kind: string, shards: number, nodes: readonly string[]): readonly string[] {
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
