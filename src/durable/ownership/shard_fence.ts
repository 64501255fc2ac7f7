/**
 * Fencing: ends the work of shards that other nodes may have taken.
 * @module
 */

import { ShardLostError, STORE_RESTARTED } from "../../keyed/errors.ts";
import type { Claim } from "../../store/store.ts";
import { HANDLER_ABORT_DELAY_MS } from "../leases/limits.ts";
import type { LeasedSharding } from "../leases/leased_sharding.ts";
import { claimHolder, runningShard } from "./local_shards.ts";

/** Stops this node's shards when its lease expires, or when the store may have lost commits in a failover. */
export class ShardFence {
  readonly #options: LeasedSharding;
  /** When this node was first found to have neither a lease nor an outage grace period. */
  #unprotectedSince: number | undefined;

  constructor(options: LeasedSharding) {
    this.#options = options;
  }

  /** Suspends in-memory actors before the lease expires, because other nodes may start them from then on. */
  suspendInMemory(): void {
    for (const { own } of this.#options.kinds.values()) own.suspendDoubtful();
  }

  /**
   * Drops the shards whose claims are affected, after the store may have lost commits. Even a shard whose own commits
   * survived may depend on lost ones, such as the commit in which another shard handled its tell. Once it is claimed
   * again, a shard reloads everything from the store.
   */
  loseAll(isAffected: (claim: Claim) => boolean): void {
    let error: ShardLostError | undefined;
    for (const { own } of this.#options.kinds.values()) {
      for (const index of own.open) {
        const holder = claimHolder(own.get(index));
        if (holder !== undefined && isAffected(holder.claim)) {
          holder.lose(error ??= new ShardLostError(STORE_RESTARTED));
        }
      }
    }
  }

  /**
   * Aborts the running async handlers once other nodes may claim their shards. A handler would otherwise notice the
   * loss only at its commit, and could overlap with the next owner's.
   */
  abortHandlers(): void {
    const { context: { clock }, kinds, grace } = this.#options;
    if (!grace.isExposed) return this.#unprotectedSince = undefined;
    if (clock.now() - (this.#unprotectedSince ??= clock.now()) < HANDLER_ABORT_DELAY_MS) return;
    for (const { own } of kinds.values()) {
      for (const shard of own.shards.map(runningShard)) {
        if (shard?.isBusy) shard.gate.lose(new ShardLostError("The lease of this node has run out"));
      }
    }
  }
}
