/**
 * Keeps the actors of an in-memory kind through an outage of the store. While this node's lease is in doubt, a shard is
 * _suspended_: its actors keep their state and handle nothing. Each claim raises the shard's epoch, so the epoch shows
 * whether another node has had the shard meanwhile.
 *
 * | what this node learns                                      | the shard                              |
 * | ---------------------------------------------------------- | -------------------------------------- |
 * | its lease was renewed in time, or the epoch is unchanged   | resumes                                |
 * | the next claim's node still waits for these actors to end  | moves, with `stopped` and its states   |
 * | the shard has run, or may have run, on another node        | is discarded, without `stopped`        |
 * @module
 */

import { ignore } from "../../base/waiting/ignore.ts";
import type { ShardLease } from "../../sharding/in_memory/in_memory_shard.ts";
import type { OwnedShard } from "../../store/shared_store.ts";
import type { LeasedSharding } from "./leased_sharding.ts";
import type { Suspensions } from "../../sharding/exclusive/exclusive_options.ts";
import { lastUsedEpoch } from "../../sharding/exclusive/exclusive_shards.ts";
import type { OwnershipPeriod } from "../../sharding/exclusive/ownership_period.ts";
import type { PeriodPeers } from "../../sharding/exclusive/period_peers.ts";

/** A shard whose lease is in doubt. */
interface SuspendedShard {
  readonly period: OwnershipPeriod;
  readonly lease: ShardLease;
  /** Ends the suspension. The shard closes unless its lease holds. */
  readonly settle: () => void;
}

/** The suspended shards of one in-memory kind. */
export class SuspendedShards implements Suspensions {
  readonly #options: LeasedSharding;
  readonly #kind: string;
  readonly #members: PeriodPeers;
  readonly #shards: Set<SuspendedShard> = new Set();
  /** The checks that are in flight. A silent store must not hold up the poll of the members. */
  #storeCheck: Promise<void> | undefined;
  #memberCheck: Promise<void> | undefined;
  #isClosed = false;

  constructor(options: LeasedSharding, kind: string, members: PeriodPeers) {
    this.#options = options;
    this.#kind = kind;
    this.#members = members;
  }

  add(period: OwnershipPeriod, lease: ShardLease): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    period.actors.suspend();
    this.#shards.add({ period, lease, settle: resolve });
    if (this.#isClosed) this.close();
    return promise;
  }

  /** Ends the suspensions that can be decided. Call it after each heartbeat. */
  review(): void {
    const { heartbeat, grace } = this.#options;
    for (const shard of this.#shards) if (shard.lease.holds()) this.#resume(shard, shard.lease.holds);
    if (this.#shards.size === 0) return;
    if (!heartbeat.isFailing) {
      this.#storeCheck ??= this.#checkStore().catch(ignore("The next heartbeat retries"))
        .finally(() => this.#storeCheck = undefined);
    } else if (grace.isExposed) {
      this.#memberCheck ??= this.#checkMembers([...this.#shards], false).finally(() => this.#memberCheck = undefined);
    }
  }

  /** Lets the shards close with this node. Their actors drain, unless other nodes may be running their keys. */
  close(): void {
    this.#isClosed = true;
    for (const shard of this.#shards) {
      const isExposed = this.#options.grace.isExposed;
      if (isExposed) this.#discard(shard, "its node has closed without a lease in the store");
      else this.#release(shard);
    }
  }

  async #checkStore(): Promise<void> {
    const { peers, store, heartbeat } = this.#options;
    const shards = [...this.#shards];
    // No node can claim a shard while the lease holds, so the rows stay true for as long.
    const holds = heartbeat.watchFreshLease();
    const rows = new Map<number, OwnedShard>((await store.owned([this.#kind])).map((row) => [row.index, row]));
    if (!holds()) return;
    for (const shard of shards) {
      const row = rows.get(shard.period.ref.index);
      if (row?.owner === peers.self && row.epoch === shard.lease.epoch) this.#resume(shard, holds);
    }
    const taken = shards.filter((shard) => this.#shards.has(shard));
    if (taken.length > 0) await this.#checkMembers(taken, true);
  }

  /** Asks the other hosts whether they have claimed the shards. With `areTaken`, the store has said that one has. */
  async #checkMembers(shards: readonly SuspendedShard[], areTaken: boolean): Promise<void> {
    const poll = await this.#members.pollOwnership();
    if (poll.kind === "incomplete" && !areTaken) return;
    const hosts = poll.kind === "complete" ? [...poll.hosts] : [];
    const others = hosts.filter(([node]) => node !== this.#options.peers.self).map(([, owned]) => owned);
    for (const shard of shards.filter((shard) => this.#shards.has(shard))) {
      const { index } = shard.period.ref;
      const later = others.flatMap(({ opening }) => opening)
        .filter((claim) => claim.index === index && claim.epoch > shard.lease.epoch!);
      if (later.some(({ epoch }) => lastUsedEpoch(index, epoch, others) === shard.lease.epoch)) this.#move(shard);
      else if (areTaken || later.length > 0 || others.some(({ claimed }) => claimed.includes(index))) {
        this.#discard(shard, "another node has taken its shard while this one had no lease in the store");
      }
    }
  }

  #resume(shard: SuspendedShard, holds: () => boolean): void {
    if (!this.#shards.delete(shard)) return;
    shard.lease.holds = holds;
    shard.settle();
    shard.period.actors.resume();
  }

  #move(shard: SuspendedShard): void {
    shard.period.logUncarriedStates("its shard has moved while this node had no lease in the store");
    this.#release(shard);
  }

  #discard(shard: SuspendedShard, why: string): void {
    shard.period.discard(why);
    this.#release(shard);
  }

  #release(shard: SuspendedShard): void {
    this.#shards.delete(shard);
    shard.lease.holds = () => false;
    shard.settle();
  }
}
