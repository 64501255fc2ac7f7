/**
 * Reconciles the shards that this node runs with the ownership records in the store.
 * @module
 */

import { ShardLostError } from "../../keyed/errors.ts";
import { isHostedWorkflow } from "../shard/features.ts";
import { INBOX_KIND } from "../../store/inbox.ts";
import type { OwnedShard } from "../../store/shared_store.ts";
import { HEARTBEATS_PER_RECONCILE } from "../leases/limits.ts";
import { InMemoryShard } from "../../sharding/in_memory/in_memory_shard.ts";
import type { LocalShard } from "../../sharding/placement/own_shards.ts";
import { shardsToTake } from "../../sharding/placement/placement.ts";
import type { ShardedKind } from "../../sharding/routing/sharded_kind.ts";
import type { LeasedSharding } from "../leases/leased_sharding.ts";
import { claimHolder } from "./local_shards.ts";

/** The shards of a kind that this node had when it queried the store, and the ownership rows that came back. */
interface OwnershipSnapshot {
  readonly name: string;
  readonly kind: ShardedKind;
  /** The local shards by index. The value is undefined for a shard that was being claimed or moving away. */
  readonly local: ReadonlyMap<number, LocalShard | undefined>;
  readonly rows: readonly OwnedShard[];
}

/** Drops the shards that another node has taken over, and claims those without a live owner. */
export class ShardReconciler {
  readonly #options: LeasedSharding;
  #heartbeatCount = 0;
  /** Whether owners may have changed since the shards were last compared with the store. */
  #needsReconcile = true;
  #isReconciling = false;
  #hadCompetitor = false;
  /** The store's timeline in the previous round, to detect a database restart or failover. */
  #timeline = "";
  /** The value of `DuplicateNodeWatch.ended` when the shards were last compared with the store. */
  #duplicatesEnded = 0;

  constructor(options: LeasedSharding) {
    this.#options = options;
  }

  /** Makes the next round query the store, because shard owners may have changed. */
  request(): void {
    this.#needsReconcile = true;
  }

  /** Compares the shards with the store, if that is due. It is called after each heartbeat. */
  round(): void {
    const { peers, heartbeat } = this.#options;
    // Without a cluster, polling the store is the only way to learn quickly that another process has taken over.
    // One more round after that process has ended takes the shards back.
    const hasCompetitor = peers.isAlone && heartbeat.liveNodes.size > 1;
    const isDue = ++this.#heartbeatCount % HEARTBEATS_PER_RECONCILE === 0 || hasCompetitor || this.#hadCompetitor ||
      heartbeat.timeline !== this.#timeline;
    this.#timeline = heartbeat.timeline;
    this.#hadCompetitor = hasCompetitor;
    if (isDue || heartbeat.duplicates.ended > this.#duplicatesEnded) this.#needsReconcile = true;
    if (!this.#needsReconcile || this.#isReconciling) return;
    this.#needsReconcile = false;
    this.#isReconciling = true;
    this.#reconcile().catch(() => this.#needsReconcile = true).finally(() => this.#isReconciling = false);
  }

  /**
   * Drops the shards that were taken over, and claims those without a live owner. An incoming message would also
   * trigger a claim, but timers and workflows must continue without one.
   */
  async #reconcile(): Promise<void> {
    const { context: { builtIns }, kinds, hosted, balancer, store, heartbeat } = this.#options;
    const { liveNodes, duplicates: { ended } } = heartbeat;
    // Take a snapshot first: the result may be stale for a shard that is claimed or released during the query.
    const snapshots = [...kinds].map(([name, kind]) => {
      return { name, kind, local: new Map(kind.own.indexes.map((index) => [index, kind.own.get(index)])) };
    });
    // Also ask for the shards of built-in kinds that are not hosted here, because they must keep running after the node
    // that first hosted them has left. Most built-in kinds are needed only if workflows are hosted, but the inbox
    // forwarders also serve actors.
    const hasWorkflows = hosted.values().some(isHostedWorkflow);
    const hasInbox = store.inbox !== undefined && hosted.size > 0;
    const unhostedBuiltIns = builtIns.missing.filter((name) => name === INBOX_KIND ? hasInbox : hasWorkflows);
    const owned = Map.groupBy(await store.owned([...hosted.keys(), ...unhostedBuiltIns]), ({ kind }) => kind);
    for (const name of unhostedBuiltIns) if (owned.has(name) && !balancer.isLeaving) builtIns.found(name);
    const hasDuplicateEnded = ended > this.#duplicatesEnded;
    this.#duplicatesEnded = ended;
    for (const { name, kind, local } of snapshots) {
      const rows = owned.get(name) ?? [];
      kind.setVersions(rows.filter(({ index }) => !kind.own.has(index)));
      const snapshot = { name, kind, local, rows };
      this.#dropTakenOverShards(snapshot, hasDuplicateEnded);
      this.#claimOrphanedShards(snapshot, liveNodes);
    }
  }

  /** Drops the shards that the store has given to another process. */
  #dropTakenOverShards({ name, kind: { own }, local, rows }: OwnershipSnapshot, hasDuplicateEnded: boolean): void {
    const ownRows = rows.filter(({ owner }) => owner === this.#options.peers.self);
    const epochs = new Map(ownRows.map(({ index, epoch }) => [index, epoch]));
    for (const [index, shard] of local) {
      if (shard === undefined || shard !== own.get(index)) continue;
      const epoch = epochs.get(index);
      // Compare epochs, because the store also lists this node for shards that a process with the same id claimed.
      const wasTaken = hasDuplicateEnded && epoch !== (claimHolder(shard)?.claim.epoch ?? epoch);
      if (epoch === undefined || wasTaken) this.#drop(name, index, shard);
    }
  }

  /** Claims the shards that are assigned to this node and have no live owner. */
  #claimOrphanedShards(
    { name, kind: { own, assignedNodes }, local, rows }: OwnershipSnapshot,
    liveNodes: ReadonlySet<string>,
  ): void {
    const { peers, balancer } = this.#options;
    // A process without a cluster claims every shard, even one that the store does not list, so that a process that it
    // replaces keeps none.
    const wanted = peers.isAlone
      ? assignedNodes.map((owner, index) => ({ kind: name, index, epoch: 0, owner, version: 0 }))
      : rows;
    const free = wanted.filter(({ index }) => !local.has(index) && !own.has(index));
    const hasEnded = (node: string) => peers.hasEnded(node);
    for (
      const { index, over } of shardsToTake({ self: peers.self, assignedNodes }, free, { liveNodes, hasEnded })
    ) {
      balancer.claimInBackground(name, index, over);
    }
  }

  /** Ends the actors of a shard that is open here, although the store does not name this node as its owner. */
  #drop(name: string, index: number, shard: LocalShard): void {
    const { context: { emit }, kinds } = this.#options;
    const error = new ShardLostError("The store no longer names this node as the owner of the shard");
    this.#needsReconcile = true;
    // A durable shard emits `shard-lost` itself.
    if (!(shard instanceof InMemoryShard)) return claimHolder(shard)!.lose(error);
    emit({ kind: "shard-lost", entity: name, shard: index, error });
    kinds.get(name)!.own.lost(index, shard);
  }
}
