/**
 * Rebalances shards as nodes join and leave. One round runs after each heartbeat.
 *
 * In each round, `shard_fence.ts` stops shards that other nodes may have claimed, `non_member_detector.ts` reports
 * nodes outside the cluster, `shard_moves.ts` moves shards, and `shard_reconciler.ts` claims shards.
 * @module
 */

import type { ClockTimer } from "../../base/clock.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import type { ShardLostError } from "../../durable/actor/gate.ts";
import { HEARTBEAT_MS } from "../../durable/common/limits.ts";
import { type HostedWorkflow, isHostedWorkflow } from "../../durable/host/features.ts";
import { InMemoryKind } from "../../durable/host/in_memory_kind.ts";
import type { ExclusiveActors } from "../../durable/host/exclusive_actors.ts";
import { retire } from "../../durable/host/retiring.ts";
import { shardOf } from "../../store/shard_of.ts";
import type { Claim } from "../../store/store.ts";
import { versionOf } from "./claims.ts";
import { ExclusiveShards } from "../exclusive/exclusive_shards.ts";
import { InMemoryShard } from "../in_memory/in_memory_shard.ts";
import type { PostponedMoves } from "./postponed_moves.ts";
import type { ShardLoans } from "../work_stealing/shard_loans.ts";
import type { BalancerOptions } from "./balancer_options.ts";
import { ShardFence } from "./shard_fence.ts";
import { ShardMoves } from "./shard_moves.ts";
import { ShardReconciler } from "./shard_reconciler.ts";
import { createShardLoans } from "./shard_lending.ts";
import { NonMemberDetector } from "./non_member_detector.ts";

/** Claims and releases shards, so that this node owns those that the placement assigns to it. */
export class Balancer {
  /** The work-stealing state of each workflow kind, by name. */
  readonly loans: Map<string, ShardLoans> = new Map();
  /** The kinds that this node no longer advertises to the cluster, because it is about to close. */
  readonly retired: Set<string> = new Set();
  /** The shards of each in-memory kind, by name. */
  readonly exclusive: Map<string, ExclusiveShards> = new Map();
  /** The in-memory kinds that a closing node runs for its own actors, because no other node can take them. */
  readonly retiring: Set<string> = new Set();
  readonly #options: BalancerOptions;
  readonly #moves: ShardMoves;
  readonly #reconciler: ShardReconciler;
  readonly #fence: ShardFence;
  readonly #nonMembers: NonMemberDetector;
  #timer: ClockTimer | undefined;
  #isLeaving = false;

  constructor(options: BalancerOptions) {
    this.#options = options;
    this.#reconciler = new ShardReconciler(options, () => this.#isLeaving);
    this.#moves = new ShardMoves(options, {
      hostsOf: (kind) => this.hostsOf(kind),
      // Without a store, no periodic reconciliation would claim the shard, so start its singletons directly.
      released: (kind) => options.stored === undefined ? this.#startSingletons(kind) : this.#reconciler.request(),
    });
    this.#fence = new ShardFence(options);
    this.#nonMembers = new NonMemberDetector(options);
  }

  /** The shard moves that are waiting for running steps to finish. */
  get postponedMoves(): PostponedMoves {
    return this.#moves.postponedMoves;
  }

  /** Hands an open shard to its assigned node. */
  giveUp(name: string, index: number): void {
    this.#moves.giveUp(name, index).catch(ignore("The next change of the hosts retries"));
  }

  /** Sends a heartbeat and rebalances once a second from now on. */
  begin(): void {
    const { context: { clock }, stored } = this.#options;
    if (stored === undefined) return;
    this.#timer = clock.schedule(HEARTBEAT_MS, () => {
      this.begin();
      // Other nodes may have taken shards while this node's heartbeats were failing.
      if (stored.heartbeat.isLeaseExpiring) this.#reconciler.request();
      // After a pause, the actors' overdue timers would run before the store has replied.
      this.#fence.suspendInMemory();
      stored.grace.renew();
      this.#tickLazyShards(stored.heartbeat.now());
      stored.heartbeat.beat().then(() => this.#balance());
    });
  }

  /**
   * The nodes that can own a kind's shards, with the versions of their code. With a store, a node needs a lease to be
   * included. This node also stays included without a lease during an outage grace period.
   */
  hostsOf(kind: string): ReadonlyMap<string, number> {
    const { peers, stored } = this.#options;
    const takesShards = !this.#isLeaving || this.retiring.has(kind);
    return new Map([...peers.hosts(kind)].filter(([node]) => {
      if (node === peers.self) return takesShards && !stored?.grace.isExposed && !this.retired.has(kind);
      return stored === undefined || stored.heartbeat.mayHaveLease(node);
    }));
  }

  /** Whether another node can take the shards of a kind. */
  hasSuccessor(kind: string): boolean {
    return this.hostsOf(kind).keys().some((node) => node !== this.#options.peers.self);
  }

  /** Enables work stealing between nodes for a workflow kind; see `shard_loans.ts`. */
  enableWorkStealing(hosted: HostedWorkflow): void {
    this.loans.set(hosted.name, createShardLoans(hosted, this.#options, this.#moves));
  }

  /** Makes the shards of a kind wait for their earlier owners. */
  hostExclusive(kind: InMemoryKind): void {
    this.exclusive.set(kind.name, new ExclusiveShards(this.#options, kind, (index) => this.giveUp(kind.name, index)));
  }

  claimInBackground(name: string, index: number): void {
    this.#reconciler.claimInBackground(name, index);
  }

  /** Handles the loss of a shard. If the store was rolled back, drops all shards claimed on the same timeline. */
  lost(claim: Claim, { isWentBack }: ShardLostError): void {
    this.#reconciler.request();
    if (isWentBack) this.#fence.loseAll(({ timeline }) => timeline === claim.timeline);
    // A process with the same node id may have taken the shard. Send a heartbeat now to detect that early.
    else if (!this.#isLeaving) this.#options.stored?.heartbeat.beat();
  }

  /** Updates the placement after a node has joined or left, or has started or stopped hosting the kind `onlyKind`. */
  nodesChanged(onlyKind?: string): void {
    const { peers, stored, hosted } = this.#options;
    this.updatePlacement(onlyKind);
    if (stored === undefined || this.#isLeaving) return;
    const { heartbeat, heartbeat: { liveNodes } } = stored;
    const names = onlyKind === undefined ? [...hosted.keys()] : hosted.has(onlyKind) ? [onlyKind] : [];
    const hasUnlistedHost = names.some((kind) => peers.hosts(kind).keys().some((node) => !liveNodes.has(node)));
    // A new node counts as a host only once the store lists its lease, so send a heartbeat now instead of waiting for
    // the next one. This method is called for each kind that the node offers, but only the first call sends a
    // heartbeat.
    if (hasUnlistedHost) heartbeat.beat().then(() => heartbeat.liveNodes !== liveNodes && this.updatePlacement());
  }

  /** Recomputes which node should own each shard, of all kinds or `onlyKind` of one. */
  updatePlacement(onlyKind?: string): void {
    const { kinds, stored } = this.#options;
    const names = onlyKind === undefined ? [...kinds.keys()] : kinds.has(onlyKind) ? [onlyKind] : [];
    for (const name of names) {
      const kind = kinds.get(name)!;
      const { assignedNodes } = kind;
      kind.setHosts(this.hostsOf(name));
      if (kind.assignedNodes !== assignedNodes) {
        this.#reconciler.request();
        this.exclusive.get(name)?.hostsChanged();
      }
      this.loans.get(name)?.refresh();
    }
    for (const name of this.retiring) if (this.hasSuccessor(name)) this.#moveAway(name);
    if (this.#isLeaving) return;
    if (stored === undefined) names.forEach((name) => this.#moves.followAssignment(name));
    names.forEach((name) => this.#startSingletons(name));
  }

  /**
   * Prepares this node to close: moves each workflow shard to another node once its running steps have ended. Actor
   * shards stay, because those steps may call their actors.
   */
  retire(): void {
    const { kinds, hosted } = this.#options;
    for (const [name, hosting] of hosted) {
      if (!isHostedWorkflow(hosting) || !this.hasSuccessor(name)) continue;
      this.#withdraw(name);
      for (const index of kinds.get(name)!.own.open) {
        this.#moves.move(name, index).catch(ignore("A later round retries"));
      }
    }
  }

  /**
   * Moves the actors by key to other nodes, or stops them, while the durable actors are still open for their saves; see
   * `host/retiring.ts`. Returns undefined if there is nothing to wait for.
   */
  retireInMemory(shutOut: () => Promise<unknown>): Promise<void> | undefined {
    const { context, hosted } = this.#options;
    for (const [name, shards] of this.exclusive) {
      if (!this.hasSuccessor(name)) this.retiring.add(name);
      shards.suspended.close();
    }
    // If all kinds are in memory and move, no actor stays that needs to wait for them.
    if (this.retiring.size === 0 && this.exclusive.size === hosted.size) return undefined;
    const moving = [...this.exclusive.keys()].filter((name) => !this.retiring.has(name));
    const moves = moving.flatMap((name) => this.#actorsOf(name)).filter(({ isAnyRunning }) => isAnyRunning)
      .map(({ drained }) => drained);
    for (const name of moving) this.#moveAway(name);
    const actors = () => [...this.retiring].flatMap((name) => this.#actorsOf(name));
    return retire(context, { actors, moves, shutOut });
  }

  /** After a pause, suspends the actors whose keys may have run elsewhere, or discards them if this node `wasDown`. */
  woke(wasDown: boolean): void {
    for (const [name, shards] of this.exclusive) {
      if (!this.hasSuccessor(name)) continue;
      if (!wasDown) {
        shards.suspendUntilRecognized();
        continue;
      }
      shards.discard("its node was declared down during a pause");
      this.#options.kinds.get(name)!.own.suspendDoubtful();
      if (!this.#isLeaving) this.#startSingletons(name);
    }
  }

  /** Moves all shards. Heartbeats continue meanwhile, or other nodes would start actors that still run here. */
  async leave(): Promise<void> {
    this.#isLeaving = true;
    this.updatePlacement();
    if (this.retiring.size > 0) {
      // The handlers of the durable actors may still call these kinds.
      await this.#moves.giveUpAll(this.retiring);
      const names = [...this.retiring];
      this.retiring.clear();
      for (const name of names) this.#withdraw(name);
    }
    await this.#moves.giveUpAll();
  }

  /** Stops the heartbeats, and stops responding to requests about in-memory kinds. */
  end(): void {
    this.#timer?.cancel();
    for (const shards of this.exclusive.values()) shards.close("entities.close() has timed out");
  }

  #actorsOf(name: string): ExclusiveActors[] {
    const { all } = this.#options.kinds.get(name)!.own;
    return all.filter((shard) => shard instanceof InMemoryShard).map(({ actors }) => actors);
  }

  /** Moves an in-memory kind of a closing node to the other hosts. */
  #moveAway(name: string): void {
    this.retiring.delete(name);
    this.#withdraw(name);
    for (const index of this.#options.kinds.get(name)!.own.open) this.giveUp(name, index);
  }

  #balance(): void {
    const { heartbeat, grace } = this.#options.stored!;
    this.updatePlacement();
    this.#fence.suspendInMemory();
    for (const { suspended } of this.exclusive.values()) suspended.review();
    this.#fence.loseAll((claim) => heartbeat.isOutdated(claim));
    this.#fence.abortHandlers();
    if (this.#isLeaving) return;
    this.#readvertiseRetiredKinds();
    this.#nonMembers.check();
    // Move nothing during an outage grace period: the store is down, so no node could claim the shard.
    if (grace.leaseStatus !== "spared") this.#moves.moveMisplaced();
    this.#reconciler.round();
  }

  #tickLazyShards(now: number): void {
    for (const { own } of this.#options.kinds.values()) {
      for (const index of own.indexes) own.get(index)?.tick?.(now);
    }
  }

  /** Stops advertising a kind, and claiming its shards. */
  #withdraw(name: string): void {
    this.retired.add(name);
    this.#options.peers.withdraw(name);
    this.updatePlacement(name);
  }

  /**
   * Advertises a retired workflow kind again if no other host remains. The steps that are still running here may start
   * workflows of that kind, which would otherwise have no host.
   */
  #readvertiseRetiredKinds(): void {
    const { peers, hosted } = this.#options;
    for (const name of this.retired) {
      if (this.hasSuccessor(name) || hosted.get(name) instanceof InMemoryKind) continue;
      this.retired.delete(name);
      peers.offer(name, versionOf(hosted.get(name)!));
      this.updatePlacement(name);
    }
  }

  /** Claims this node's shards that contain `always` actors, which must run even without a message. */
  #startSingletons(name: string): void {
    const { peers: { self }, kinds, hosted, shards, stored } = this.#options;
    const hosting = hosted.get(name);
    if (!(hosting instanceof InMemoryKind) || this.retiring.has(name)) return;
    const { own, assignedNodes } = kinds.get(name)!;
    // Without a store, a kind opens all its assigned shards in advance. Opening one requires a reply from
    // every host, and a first message should not have to wait for that.
    const claimsAllShards = stored === undefined;
    for (const index of claimsAllShards ? assignedNodes.keys() : hosting.always.map((key) => shardOf(key, shards))) {
      if (assignedNodes[index] === self && !own.has(index)) own.take(index).catch(ignore("A later round retries"));
    }
  }
}
