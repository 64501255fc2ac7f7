/**
 * Which shard has a key, and which node should have a shard. Every node comes to the same result by itself.
 * @module
 */

/** Names the mapping from keys to shards. A store refuses to open with a different one. */
export const SHARD_HASH = "fnv1a-murmur3";

/** How much more than its share a node may get, so that a change of the nodes moves few shards. */
const SLACK = 1.25;

/** The shard of a key, from 0 to `shards` - 1. Stores rely on it: it can never change. */
export function shardOf(key: string, shards: number): number {
  return hash(key) % shards;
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

/**
 * 32 bits that depend on every character: FNV-1a, then the finalizer of MurmurHash3, without which similar texts come
 * to similar numbers.
 */
function hash(text: string): number {
  let h = 0x811C9DC5;
  for (let i = 0; i < text.length; i++) h = Math.imul(h ^ text.charCodeAt(i), 0x01000193);
  h = Math.imul(h ^ (h >>> 16), 0x85EBCA6B);
  h = Math.imul(h ^ (h >>> 13), 0xC2B2AE35);
  return (h ^ (h >>> 16)) >>> 0;
}
