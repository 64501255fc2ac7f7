/**
 * The dependencies that the parts of an in-memory kind share.
 * @module
 */

import type { KeyedContext } from "../../keyed/router.ts";
import type { Ownership } from "../ownership/ownership.ts";
import type { PlacedKind } from "../placement/placed_kind.ts";
import type { Peers } from "../protocol/peers.ts";

export interface ExclusiveOptions {
  readonly context: KeyedContext;
  readonly peers: Peers;
  readonly ownership: Ownership;
  /** The number of shards per kind. */
  readonly shards: number;
  /** All kinds that are known here, by name. */
  readonly kinds: ReadonlyMap<string, PlacedKind>;
}
