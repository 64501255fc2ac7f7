/**
 * What a node has only if its cluster has a store.
 * @module
 */

import type { SharedStore } from "../../store/shared_store.ts";
import type { Heartbeat } from "./heartbeat.ts";
import type { OutageGrace } from "./outage_grace.ts";

/** The shared store, with the heartbeat and the outage grace period that protect this node's shard ownership. */
export interface StoreAccess {
  readonly store: SharedStore;
  readonly heartbeat: Heartbeat;
  readonly grace: OutageGrace;
}
