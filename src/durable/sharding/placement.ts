/**
 * Which node should own each shard. Every node computes the same result independently.
 * @module
 */

import { hash } from "../../internal/rendezvous.ts";

/** How much more than its share a node may get, so that a change of the nodes moves few shards. */
const SLACK = 1.25;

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
