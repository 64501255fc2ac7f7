// A shared store whose server can be restarted.

import type { Clock } from "../../../mod.ts";
import type { Store } from "../../../src/durable/mod.ts";
import type { SharedShard } from "../../../src/store/shared_store.ts";
import type { Claim } from "../../../src/store/store.ts";
import { AuditedStore } from "../../support/audited.ts";
import { onlyShared, sharedStoreOf } from "../durable/engines.ts";

/** Keeps all data through a restart, which only begins a new timeline. */
export class RestartingStore {
  readonly store: Store;
  #restarts = 0;

  constructor(clock: Clock, shards: number, forgets = false) {
    const store = sharedStoreOf(new AuditedStore({ shards, forgets }), clock);
    const [renewLease, shardAt] = [store.renewLease.bind(store), store.shard.bind(store)];
    let ownTimeline: string;
    store.renewLease = async (node) => {
      const lease = await renewLease(node);
      ownTimeline = lease.timeline;
      return { ...lease, timeline: this.#timeline };
    };
    store.shard = (kind, index) => {
      const shard = shardAt(kind, index);
      const { take, commit, moveCursor } = Object.getPrototypeOf(shard) as SharedShard;
      shard.take = async (node, conditions) => {
        const taken = await take.call(shard, node, conditions);
        return taken.claim ? { ...taken, claim: { ...taken.claim, timeline: this.#timeline } } : taken;
      };
      shard.commit = (claim: Claim, batch) =>
        claim.timeline === this.#timeline
          ? commit.call(shard, { ...claim, timeline: ownTimeline }, batch)
          : Promise.resolve({ kind: "went-back" });
      shard.moveCursor = (name, id, claim) => {
        const isCurrent = claim?.timeline === this.#timeline;
        return moveCursor.call(shard, name, id, isCurrent ? { ...claim, timeline: ownTimeline } : claim);
      };
      return shard;
    };
    this.store = onlyShared(store);
  }

  restart(): void {
    this.#restarts++;
  }

  get #timeline(): string {
    return `run ${this.#restarts}`;
  }
}
