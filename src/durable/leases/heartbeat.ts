/**
 * Renews this node's lease in a shared store. Each reply lists the live nodes, and gives the store's time.
 *
 * The reply also names the store's timeline, which changes with a failover. A change invalidates all shard claims, so
 * that all data is read again from one consistent point in time.
 * @module
 */

import type { Clock } from "../../base/clock.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import { StoreError } from "../../keyed/errors.ts";
import type { DurableEvent } from "../../keyed/events.ts";
import { LEASE_MS } from "../../keyed/limits.ts";
import type { Lease, SharedShard, SharedStore } from "../../store/shared_store.ts";
import type { Claim } from "../../store/store.ts";
import { warnIfSetBack } from "../../store/store_time.ts";
import { DuplicateNodeWatch } from "./duplicate_node_watch.ts";
import { Housekeeper } from "./housekeeper.ts";
import { DATABASE_RESTART_WINDOW_MS } from "./limits.ts";
import type { Peers } from "../../sharding/protocol/peers.ts";
import { type MemberUids, UnlistedMembers } from "./unlisted_members.ts";

/** This node's lease, and its view of the store's health. */
export class Heartbeat {
  /** Called after each heartbeat and its events, whether or not it has succeeded. */
  onBeat: (() => void) | undefined;
  readonly duplicates: DuplicateNodeWatch;
  readonly #store: SharedStore;
  readonly #node: string;
  readonly #clock: Clock;
  readonly #emit: (event: DurableEvent) => void;
  readonly #housekeeper: Housekeeper;
  readonly #unlistedMembers: UnlistedMembers;
  #liveNodes: ReadonlySet<string> = new Set();
  /** For each node without a lease, the time at which `silentMs` first noticed that. */
  readonly #silentSince: Map<string, number> = new Map();
  #renewedAt = -Infinity;
  #recoveredAt = -Infinity;
  /** Counts how often the lease was renewed after it had run out. */
  #leaseLapseCount = 0;
  #timeline = "";
  #restartedAt = -Infinity;
  readonly #pastTimelines: Set<string | undefined> = new Set();
  #pendingBeat: Promise<void> | undefined;
  #hasEnded = false;
  #pendingLossReport: Promise<void> | undefined;
  /** Set from a failed call to the store until the next heartbeat succeeds. */
  #outage: { readonly error: unknown } | undefined;
  readonly #outageListeners: Set<() => void> = new Set();
  /** The shard releases that the store has not confirmed yet, by shard id. */
  readonly #unconfirmedReleases: Map<string, { readonly shard: SharedShard; readonly claim: Claim }> = new Map();
  /** The offset from the local clock to the store's time. */
  #storeClockOffset = 0;
  #latestReturnedTime = -Infinity;
  /** The store's time at the last heartbeat. */
  #storeTimeAtLastBeat = -Infinity;

  constructor(
    store: SharedStore,
    peers: Pick<Peers, "self" | "members" | "runOf">,
    clock: Clock,
    emit: (event: DurableEvent) => void,
  ) {
    const node = peers.self;
    this.#store = store;
    this.#node = node;
    this.#clock = clock;
    this.#emit = emit;
    this.duplicates = new DuplicateNodeWatch(node, clock, emit);
    this.#housekeeper = new Housekeeper(store, node, emit);
    this.#unlistedMembers = new UnlistedMembers(peers);
  }

  /** The nodes that had a lease at the last heartbeat. */
  get liveNodes(): ReadonlySet<string> {
    return this.#liveNodes;
  }

  /**
   * Whether another node may have a lease. While this node's own lease is expired, as in a store outage, its list of
   * live nodes is stale, so members that have joined since then count too.
   */
  mayHaveLease(node: string): boolean {
    return this.#liveNodes.has(node) || (this.isLeaseExpired && !this.#unlistedMembers.has(node));
  }

  /** Returns how long another node has had no lease, counted from the first call that noticed it. */
  silentMs(node: string): number {
    if (this.#liveNodes.has(node)) return 0;
    const since = this.#silentSince.get(node) ?? this.#clock.now();
    this.#silentSince.set(node, since);
    return this.#clock.now() - since;
  }

  /** Releases a shard. If the store does not respond, the release is retried after the next successful heartbeat. */
  async release(shard: SharedShard, claim: Claim): Promise<void> {
    const release = { shard, claim };
    this.#unconfirmedReleases.set(shard.id, release);
    if (this.#outage !== undefined) return;
    try {
      await shard.release(claim);
      if (this.#unconfirmedReleases.get(shard.id) === release) this.#unconfirmedReleases.delete(shard.id);
    } catch (error) {
      this.#recordFailure(error);
    }
  }

  /** Whether the lease has gone unrenewed for so long that other nodes may claim this node's shards. */
  get isLeaseExpired(): boolean {
    return this.#clock.now() - this.#renewedAt >= LEASE_MS;
  }

  /** Whether half of the lease period has passed without a renewal. */
  get isLeaseExpiring(): boolean {
    return this.#clock.now() - this.#renewedAt >= LEASE_MS / 2;
  }

  /** Whether heartbeats fail, or have long been unanswered. */
  get isFailing(): boolean {
    return this.#outage !== undefined || this.isLeaseExpiring;
  }

  /**
   * During a store outage, registers a listener for its end, and returns a function that removes the listener. Returns
   * undefined if there is no outage. See `AfterOutage` in `durable/delivery/delivery_retries.ts`.
   */
  afterOutage(listener: () => void): (() => void) | undefined {
    if (!this.isFailing) return undefined;
    this.#outageListeners.add(listener);
    return () => this.#outageListeners.delete(listener);
  }

  /** Whether heartbeats succeed while other statements fail or get no response, as when a table is locked. */
  get isStoreBlocked(): boolean {
    return !this.isFailing && this.#store.trouble?.() !== undefined;
  }

  /** The time since the last store outage ended, that is, since an expiring lease was last renewed. */
  get msSinceRecovery(): number {
    return this.#clock.now() - this.#recoveredAt;
  }

  /**
   * Resolves when this node has a lease, renewing it if necessary. Without a lease the node must not serve requests: it
   * may be connected to a former primary, while other nodes run its shards on the new one.
   */
  async checkLease(): Promise<void> {
    // A heartbeat in flight may be too old to renew the lease, so wait for it and then send another if needed.
    if (this.isLeaseExpired) await this.#pendingBeat;
    if (this.isLeaseExpired) await this.#startOrJoinBeat();
    if (!this.isLeaseExpired) return;
    const text = `Cannot use ${this.#store.name}: it did not renew the lease of this node within ${LEASE_MS} ms`;
    throw this.#outage?.error ?? new StoreError("unreachable", text);
  }

  /** Returns a function that tells whether this node has held its lease continuously since this call. */
  watchLease(): () => boolean {
    const lapses = this.#leaseLapseCount;
    return () => this.#leaseLapseCount === lapses && !this.isLeaseExpired;
  }

  /** Like `watchLease`, but the function also returns false while the lease is expiring. */
  watchFreshLease(): () => boolean {
    const lapses = this.#leaseLapseCount;
    return () => this.#leaseLapseCount === lapses && !this.isLeaseExpiring;
  }

  /** Whether a claim predates a restart or failover of the database, and is therefore invalid. */
  isOutdated({ timeline }: Claim): boolean {
    return this.#pastTimelines.has(timeline);
  }

  /** Whether a new claim was made within `DATABASE_RESTART_WINDOW_MS` of a restart or failover of the database. */
  followsRestart({ timeline = this.#timeline }: Claim): boolean {
    return timeline !== this.#timeline || this.#clock.now() - this.#restartedAt < DATABASE_RESTART_WINDOW_MS;
  }

  /** Identifies the run of the database server as of the last heartbeat. It changes with a restart or failover. */
  get timeline(): string {
    return this.#timeline;
  }

  /** Returns the store's time in Unix milliseconds. The result never decreases. */
  now(): number {
    return this.#latestReturnedTime = Math.max(this.#latestReturnedTime, this.#storeClockOffset + this.#clock.now());
  }

  /** Sends the first heartbeat. Rejects if the store cannot be used. */
  async begin(): Promise<void> {
    const askedAt = this.#clock.now();
    const members = this.#unlistedMembers.members();
    this.#recordRenewal(await this.#store.renewLease(this.#node), askedAt, members);
  }

  /** Sends a heartbeat, unless the previous one is still pending. */
  async beat(): Promise<void> {
    if (this.#pendingBeat === undefined) await this.#startOrJoinBeat();
  }

  /** Resolves after a heartbeat that was sent after this call. A pending one may miss a lease that has just begun. */
  async refresh(): Promise<void> {
    await this.#pendingBeat;
    if (!this.#hasEnded) await this.#startOrJoinBeat();
  }

  /** Ends the lease, so that other nodes can take this node's shards at once. */
  async end(): Promise<void> {
    this.#hasEnded = true;
    this.#housekeeper.close();
    const ended = this.#store.endLease(this.#node).catch(ignore("The lease expires anyway"));
    await Promise.all([ended, this.#reportLostCommits()]);
  }

  /** Emits `changes-lost` if the store has lost commits that it had acknowledged to this node. */
  #reportLostCommits(): Promise<void> | undefined {
    return this.#pendingLossReport ??= this.#store.lostChanges?.().then((lost) => {
      const shards = lost.map(({ kind, index }) => ({ entity: kind, shard: index }));
      if (shards.length > 0) this.#emit({ kind: "changes-lost", shards });
    }, ignore("The next heartbeat asks again")).finally(() => this.#pendingLossReport = undefined);
  }

  #startOrJoinBeat(): Promise<void> {
    return this.#pendingBeat ??= this.#renew().finally(() => this.#pendingBeat = undefined);
  }

  async #renew(): Promise<void> {
    const startedAt = this.#clock.now();
    const members = this.#unlistedMembers.members();
    try {
      // After the lease has expired, a read must succeed before the next renewal. If requests reach the store but
      // replies are lost, heartbeats alone would keep renewing the lease of a node that cannot work.
      if (this.isLeaseExpired) await this.#store.owned([]);
      this.#recordRenewal(await this.#store.renewLease(this.#node), startedAt, members);
      this.#reportLostCommits();
      if (this.#outage !== undefined) this.#recordRecovery();
      // Notify the listeners only if the outage is really over. A reply that the outage has delayed may be too old to
      // renew the lease.
      if (!this.isFailing) this.#notifyOutageListeners();
    } catch (error) {
      this.duplicates.recordHeartbeat(undefined);
      this.#recordFailure(error);
    }
    this.onBeat?.();
  }

  #recordRecovery(): void {
    this.#outage = undefined;
    this.#emit({ kind: "store-answers" });
    for (const { shard, claim } of [...this.#unconfirmedReleases.values()]) this.release(shard, claim);
  }

  #notifyOutageListeners(): void {
    const listeners = [...this.#outageListeners];
    this.#outageListeners.clear();
    for (const listener of listeners) listener();
  }

  /** Records a failed call to the store, and reports the first one of an outage. */
  #recordFailure(error: unknown): void {
    if (this.#outage === undefined) this.#emit({ kind: "store-silent", error });
    this.#outage = { error };
  }

  /** Records a renewal. The lease is timed from the request, which is the earliest that it can have started. */
  #recordRenewal(lease: Lease, askedAt: number, members: MemberUids): void {
    const { now, nodes, timeline } = lease;
    this.duplicates.recordHeartbeat(lease);
    if (this.isLeaseExpired) this.#leaseLapseCount++;
    if (this.isLeaseExpiring && this.#renewedAt > -Infinity) this.#recoveredAt = this.#clock.now();
    this.#renewedAt = askedAt;
    this.#storeClockOffset = now - this.#clock.now();
    warnIfSetBack("the database server", this.#storeTimeAtLastBeat - now);
    this.#storeTimeAtLastBeat = now;
    this.#liveNodes = new Set(nodes);
    this.#unlistedMembers.recordLeaseHolders(members, this.#liveNodes);
    for (const node of nodes) this.#silentSince.delete(node);
    if (timeline !== this.#timeline && this.#timeline !== "") this.#restartedAt = this.#clock.now();
    if (timeline !== this.#timeline) this.#pastTimelines.add(this.#timeline);
    this.#pastTimelines.delete(timeline);
    this.#timeline = timeline;
    this.#housekeeper.recordHeartbeat(lease);
  }
}
