/**
 * Makes a shard depend on its node's lease. Without a lease, nothing is committed or replied to, and no step starts.
 * @module
 */

import type { Clock } from "../../base/clock.ts";
import { sleep } from "../../base/waiting/delay.ts";
import type { CommitWriter } from "../actor/gate.ts";
import { ShardLostError } from "../../keyed/errors.ts";
import { HEARTBEAT_MS } from "../../keyed/limits.ts";
import type { Shard } from "../shard/shard.ts";
import type { Batch } from "../../store/batch.ts";
import type { SharedShard } from "../../store/shared_store.ts";
import type { Claim, Commit } from "../../store/store.ts";
import type { Heartbeat } from "./heartbeat.ts";
import type { OutageGrace } from "./outage_grace.ts";

export interface LeasedWriterOptions {
  readonly store: SharedShard;
  readonly heartbeat: Heartbeat;
  readonly grace: OutageGrace;
  readonly clock: Clock;
  /** Whether the lease has been held continuously since the shard was claimed. By default, since construction. */
  readonly hasLeaseHeld?: () => boolean;
  /** Returns the shard whose commits this writer performs. */
  readonly shard: () => Shard;
}

/** Writes one shard for as long as this node has its lease. */
export class LeasedWriter implements CommitWriter {
  readonly #options: LeasedWriterOptions;
  /** Whether the lease has been held continuously since the store last confirmed the shard's claim. */
  #isLeaseUnbroken: () => boolean;
  #pendingConfirmation: Promise<void> | undefined;

  constructor(options: LeasedWriterOptions) {
    this.#options = options;
    this.#isLeaseUnbroken = options.hasLeaseHeld ?? options.heartbeat.watchLease();
  }

  commit(claim: Claim, batch: Batch): Promise<Commit> {
    const { store, heartbeat } = this.#options;
    return heartbeat.isLeaseExpired ? this.#renewAndCommit(claim, batch) : store.commit(claim, batch);
  }

  /**
   * Finds out whether a commit with an unknown outcome was stored. An error from this method closes the shard, which
   * would abort its workflows and async handlers. So a shard with such work retries through a store outage, for as long
   * as no other node may claim it.
   */
  async settle(claim: Claim): ReturnType<CommitWriter["settle"]> {
    const { store, heartbeat, grace, clock, shard } = this.#options;
    while (true) {
      try {
        return await store.settle(claim);
      } catch (error) {
        const { isOpen, workflows, asyncTurns, ended } = shard();
        const hasWork = isOpen && (workflows.size > 0 || asyncTurns.size > 0);
        if (!hasWork || !heartbeat.isFailing || grace.isExposed) throw error;
        await sleep(clock, HEARTBEAT_MS, ended);
      }
    }
  }

  /**
   * Returns undefined while the lease guarantees that this node owns the shard. After a lapse of the lease, another
   * node may have taken the shard, so it returns a promise that resolves when the store has confirmed the claim, or the
   * shard has closed.
   */
  unconfirmed(): Promise<void> | undefined {
    if (this.#isLeaseUnbroken() || !this.#options.shard().isOpen) return undefined;
    return this.#pendingConfirmation ??= this.#confirmClaim().finally(() => this.#pendingConfirmation = undefined);
  }

  async #confirmClaim(): Promise<void> {
    const { heartbeat, clock, shard } = this.#options;
    while (shard().isOpen) {
      const hasLease = await heartbeat.checkLease().then(() => true, () => false);
      const hasLeaseHeld = heartbeat.watchLease();
      if (hasLease && await shard().gate.confirmClaim()) return void (this.#isLeaseUnbroken = hasLeaseHeld);
      if (shard().isOpen) await sleep(clock, HEARTBEAT_MS, shard().ended);
    }
  }

  async #renewAndCommit(claim: Claim, batch: Batch): Promise<Commit> {
    const { store, heartbeat, grace, shard } = this.#options;
    try {
      await heartbeat.checkLease();
    } catch (cause) {
      // Other nodes may now claim the shard, so close it and let its messages go to the next owner.
      if (grace.isExposed) shard().gate.lose(new ShardLostError("The lease of this node has run out", { cause }));
      return { kind: "failed", error: cause };
    }
    return await store.commit(claim, batch);
  }
}
