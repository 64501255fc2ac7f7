/**
 * Ties the work of a shard to the lease of its node. Without a lease nothing is stored or answered, and no step begins.
 * @module
 */

import type { Clock } from "../../clock.ts";
import { Delay } from "../../internal/waiting/delay.ts";
import { type CommitWriter, ShardLostError } from "../actor/gate.ts";
import { BEAT_MS } from "../common/limits.ts";
import type { Shard } from "../host/shard.ts";
import type { Batch } from "../store/batch.ts";
import type { SharedShard } from "../store/shared_store.ts";
import type { Claim, Commit } from "../store/store.ts";
import type { Heartbeat } from "./heartbeat.ts";
import type { OutageGrace } from "./outage_grace.ts";

/** What a {@linkcode LeasedWriter} needs. */
export interface LeasedWriterOptions {
  readonly store: SharedShard;
  readonly heartbeat: Heartbeat;
  readonly truce: OutageGrace;
  readonly clock: Clock;
  /** Whether the lease has held since the shard was claimed. The default counts from now. */
  readonly hasLeaseHeld?: () => boolean;
  /** The shard that writes through it. */
  readonly shard: () => Shard;
}

/** Writes one shard for as long as this node has its lease. */
export class LeasedWriter implements CommitWriter {
  readonly #options: LeasedWriterOptions;
  /** Whether the lease has held since the store last confirmed the claim. */
  #hasLeaseHeld: () => boolean;
  #confirming: Promise<void> | undefined;

  constructor(options: LeasedWriterOptions) {
    this.#options = options;
    this.#hasLeaseHeld = options.hasLeaseHeld ?? options.heartbeat.watchLease();
  }

  commit(claim: Claim, batch: Batch): Promise<Commit> {
    const { store, heartbeat } = this.#options;
    return heartbeat.isLeaseExpired ? this.#renewAndCommit(claim, batch) : store.commit(claim, batch);
  }

  /** A gate that cannot settle a commit closes. If that would abort work, this waits for the end of an outage. */
  async settle(claim: Claim): ReturnType<CommitWriter["settle"]> {
    const { store, heartbeat, truce, clock, shard } = this.#options;
    while (true) {
      try {
        return await store.settle(claim);
      } catch (error) {
        const { isOpen, workflows, asyncTurns } = shard();
        const hasWork = isOpen && (workflows.size > 0 || asyncTurns.size > 0);
        if (!hasWork || !heartbeat.isFailing || truce.isExposed) throw error;
        await new Delay(clock, BEAT_MS).over;
      }
    }
  }

  /** See `SharedShardHost.unconfirmed`. A new lease is not enough: another node may have taken the shard meanwhile. */
  unconfirmed(): Promise<void> | undefined {
    if (this.#hasLeaseHeld() || !this.#options.shard().isOpen) return undefined;
    return this.#confirming ??= this.#confirm().finally(() => this.#confirming = undefined);
  }

  async #confirm(): Promise<void> {
    const { heartbeat, clock, shard } = this.#options;
    while (shard().isOpen) {
      const hasLease = await heartbeat.checkLease().then(() => true, () => false);
      const hasLeaseHeld = heartbeat.watchLease();
      if (hasLease && await shard().gate.confirmClaim()) return void (this.#hasLeaseHeld = hasLeaseHeld);
      if (shard().isOpen) await new Delay(clock, BEAT_MS).over;
    }
  }

  async #renewAndCommit(claim: Claim, batch: Batch): Promise<Commit> {
    const { store, heartbeat, truce, shard } = this.#options;
    try {
      await heartbeat.checkLease();
    } catch (cause) {
      // Other nodes take the shard now, and get its messages.
      if (truce.isExposed) shard().gate.lose(new ShardLostError("The lease of this node has run out", { cause }));
      return { kind: "failed", error: cause };
    }
    return await store.commit(claim, batch);
  }
}
