/**
 * What the parts of ownership by leases share.
 * @module
 */

import type { RouterContext } from "../shard/entity_router.ts";
import type { Hosting } from "../shard/features.ts";
import type { InMemoryKind } from "../../keyed/actors/in_memory_kind.ts";
import type { SharedStore } from "../../store/shared_store.ts";
import type { Balancer } from "../../sharding/ownership/balancer.ts";
import type { Sharding } from "../../sharding/ownership/sharding.ts";
import type { Heartbeat } from "./heartbeat.ts";
import type { OutageGrace } from "./outage_grace.ts";

/** A node's sharding, with the store, and the heartbeat and the outage grace period that protect its claims. */
export interface LeasedSharding extends Sharding {
  readonly context: RouterContext;
  readonly hosted: ReadonlyMap<string, Hosting | InMemoryKind>;
  readonly balancer: Balancer;
  readonly store: SharedStore;
  readonly heartbeat: Heartbeat;
  readonly grace: OutageGrace;
}
