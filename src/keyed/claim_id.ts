/**
 * The random id by which one owner of a shard or a store differs from every other.
 * @module
 */

import { systemRandom } from "../base/random.ts";

/**
 * Creates a random id, so that claims differ even between two copies of a file. It avoids `Math.random()`, which a
 * program may have seeded.
 */
export function newClaimId(): string {
  return systemRandom.bytes(16).toHex();
}
