/**
 * The mapping from keys to shards. Stored data depends on it, so it can never change.
 * @module
 */

import { hash } from "../base/data/rendezvous.ts";

/** Names the mapping from keys to shards. A store refuses to open with a different one. */
export const SHARD_HASH = "fnv1a-murmur3";

/** The shard of a key, from 0 to `shards` - 1. */
export function shardOf(key: string, shards: number): number {
  return hash(key) % shards;
}
