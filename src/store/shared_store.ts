/**
 * The internal interface of a store that several nodes use concurrently.
 * @module
 */

import type { Inbox } from "./inbox.ts";
import type { RunStore } from "./runs.ts";
import type { Claim, CodeVersionStore, ProjectionStore, ShardStore } from "./store.ts";
import type { KeyRange } from "../keyed/key_range.ts";

/**
 * A store that several nodes share. Each kind of actor has the same number of shards, so that a kind can live on the
 * nodes that host it, and each shard has one owner at a time. A node has the same name after a restart: its address.
 *
 * A node is alive if it has not left and its last heartbeat is within `LEASE_MS`, by the store's clock. The lease only
 * keeps nodes from taking shards back and forth. Safety does not depend on it: the claim (a fencing token) alone
 * decides which node may write.
 */
export interface SharedStore extends ProjectionStore, CodeVersionStore, RunStore {
  /** The display name. */
  readonly name: string;
  /** The number of shards per kind, which is fixed when the store is created. */
  readonly shards: number;
  /** If set, the reason why actors must not run on this store. The store can still be exported. */
  readonly defect?: Error | undefined;
  /** The table of requests from outside the cluster. Only databases that other programs can reach have one. */
  readonly inbox?: Inbox;
  /** A handle for a shard, from 0 to `shards` - 1. The shard is only created in the store when a node takes it. */
  shard(kind: string, index: number): SharedShard;
  /** Records a heartbeat of this node, and returns the live nodes. */
  renewLease(node: string): Promise<Lease>;
  /** Records that this node has left, so that others can take its shards at once. */
  endLease(node: string): Promise<void>;
  /** Purges deleted data, and data that has expired at `now`, from all shards. The caller need not own them. */
  tidy(now: number, signal?: AbortSignal): Promise<void>;
  /** The reason why calls are waiting or have just failed, if any. It is added to their callers' timeout errors. */
  trouble?(): Error | undefined;
  /** Lists the shards that have lost commits acknowledged to this process. Each loss is returned once. */
  lostChanges?(): Promise<readonly ShardName[]>;
  /** Lists the shards of `kinds` that have ever been claimed, with their current owners. */
  owned(kinds: readonly string[]): Promise<readonly OwnedShard[]>;
  /** Returns the sorted ids of the shards with pending tells to `target`. May scan all tells. */
  sendersTo(target: string): Promise<readonly string[]>;
  /** The next page of the keys of a kind over all of its shards, in their order. */
  keys(kind: string, range: KeyRange): Promise<readonly string[]>;
}

/** The store's response to a heartbeat. */
export interface Lease {
  /** The store's clock, as Unix time in milliseconds. The nodes' own clocks may be hours apart. */
  readonly now: number;
  /** The live nodes, including the caller. */
  readonly nodes: readonly string[];
  /**
   * An id that changes whenever the store may have lost acknowledged commits, as in a failover. Data that a node cached
   * earlier may be gone, so a claim is valid only in the timeline in which it was made.
   */
  readonly timeline: string;
  /** Identifies this heartbeat among those of its node. */
  readonly beat: string;
  /** The id of this node's previous heartbeat. Undefined if there was none, or it is unknown. */
  readonly beatBefore: string | undefined;
}

/** Identifies a shard. */
export interface ShardName {
  readonly kind: string;
  readonly index: number;
}

/** The ownership record of a shard that has been claimed at least once. */
export interface OwnedShard extends ShardName {
  readonly epoch: number;
  /** The owner, alive or not; undefined if the shard was released. */
  readonly owner: string | undefined;
  /** The highest code version among the shard's owners so far, any of which may have written its data. */
  readonly version: number;
}

/**
 * One shard of a {@linkcode SharedStore}.
 *
 * - `commit` of an empty batch only checks that the claim is valid, because even a read-only reply must not come from a
 *   node that has lost the shard. Commits of several shards may share a round trip.
 * - A batch may handle tells sent from other shards (see `TellId.shard`). The same commit deletes their rows.
 * - A commit under a claim from an earlier timeline returns `went-back`. `settle` keeps the claim's timeline.
 * - After a response from a later timeline, the store ignores responses from earlier ones, and sends them no commits.
 */
export interface SharedShard extends ShardStore {
  /** Unique within the store. Used as `TellId.shard` for the messages that this shard's actors send. */
  readonly id: string;
  /**
   * Claims the shard under a new epoch if it is free, or its owner is dead or is `node` itself, and the conditions
   * allow it. Otherwise returns the current owner. Each claim raises the epoch by exactly one. The option `handover`
   * relies on that to tell whether a state comes from the previous owner.
   */
  take(node: string, conditions?: TakeConditions): Promise<TakeResult>;
  /** Advances a projection's cursor, never backwards. A given `claim` must be valid, at its position or later. */
  moveCursor(projection: string, id: number, claim?: Claim): Promise<void>;
  /** Releases the shard, unless another node has taken it. The epoch stays. */
  release(claim: Claim): Promise<void>;
}

/** The conditions of {@linkcode SharedShard.take}. */
export interface TakeConditions {
  /** An epoch whose owner is known to be dead, so that the shard can be taken before the lease expires. */
  readonly over?: number | undefined;
  /**
   * The node's code version, 0 by default. The claim fails if the shard has a higher version, and otherwise raises the
   * shard's version.
   */
  readonly version?: number;
  /** Whether no host has newer code, as after a rollback. The node then takes a shard of any version. */
  readonly isNewest?: boolean;
  /** Whether the kind is in memory. Its actors never commit, so only the lease stops two nodes from running them. */
  readonly isInMemory?: boolean;
  /** For a kind in memory, a number that changes when the node restarts. Other nodes get it as `ownerRun`. */
  readonly run?: number | undefined;
}

/**
 * The result of {@linkcode SharedShard.take}, with the shard's version. If the claim failed, `owner` is the live owner,
 * if any.
 */
export type TakeResult =
  | { readonly claim: Claim; readonly owner?: undefined; readonly version: number }
  | {
    readonly claim?: undefined;
    readonly owner: string | undefined;
    /** The `run` of the shard's latest claim, if it has one. */
    readonly ownerRun?: number;
    readonly epoch: number;
    readonly version: number;
  };
