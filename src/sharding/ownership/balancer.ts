/**
 * Places the shards as nodes join and leave, and gives all of them up when this node closes. Its `Ownership` says when
 * a shard follows its placement.
 * @module
 */

import { ignore } from "../../base/waiting/ignore.ts";
import { Semaphore } from "../../base/waiting/semaphore.ts";
import type { InMemoryKind } from "../../keyed/actors/in_memory_kind.ts";
import type { ExclusiveActors } from "../../keyed/actors/exclusive_actors.ts";
import type { Retirement } from "../../keyed/actors/retiring.ts";
import { ExclusiveShards } from "../exclusive/exclusive_shards.ts";
import { InMemoryShard } from "../in_memory/in_memory_shard.ts";
import { BACKGROUND_MOVES_MAX } from "../limits.ts";
import type { Ownership } from "./ownership.ts";
import type { Sharding } from "./sharding.ts";
import { ShardMoves } from "./shard_moves.ts";

/** Claims and releases shards, so that this node owns those that the placement assigns to it. */
export class Balancer<O extends Ownership = Ownership> {
  readonly ownership: O;
  readonly moves: ShardMoves;
  /** The kinds that this node no longer advertises to the cluster, because it is about to close. */
  readonly retired: Set<string> = new Set();
  /** The shards of each in-memory kind, by name. */
  readonly exclusive: Map<string, ExclusiveShards> = new Map();
  /** The in-memory kinds that a closing node runs for its own actors, because no other node can take them. */
  readonly retiring: Set<string> = new Set();
  readonly #options: Sharding;
  readonly #claimPermits: Semaphore = new Semaphore(BACKGROUND_MOVES_MAX);
  #isLeaving = false;

  constructor(options: Sharding, createOwnership: (balancer: Balancer) => O) {
    this.#options = options;
    this.moves = new ShardMoves(options, this);
    this.ownership = createOwnership(this);
  }

  /** Whether this node has started to give up all its shards. */
  get isLeaving(): boolean {
    return this.#isLeaving;
  }

  /** Hands an open shard to its assigned node. */
  giveUp(name: string, index: number): void {
    this.moves.giveUp(name, index).catch(ignore("The next change of the hosts retries"));
  }

  /** The nodes that can own a kind's shards, with the versions of their code. */
  hostsOf(kind: string): ReadonlyMap<string, number> {
    const { peers } = this.#options;
    const takesShards = (!this.#isLeaving || this.retiring.has(kind)) && !this.retired.has(kind);
    const canOwn = (node: string) => (node !== peers.self || takesShards) && this.ownership.admits(node);
    return new Map([...peers.hosts(kind)].filter(([node]) => canOwn(node)));
  }

  /** Whether another node can take the shards of a kind. */
  hasSuccessor(kind: string): boolean {
    return this.hostsOf(kind).keys().some((node) => node !== this.#options.peers.self);
  }

  /** Makes the shards of a kind wait for their earlier owners. */
  hostExclusive(kind: InMemoryKind): void {
    const options = { ...this.#options, ownership: this.ownership };
    this.exclusive.set(kind.name, new ExclusiveShards(options, kind, (index) => this.giveUp(kind.name, index)));
  }

  /** Claims those of some shards of an in-memory kind that are assigned to this node, without waiting for a message. */
  claimAssigned(name: string, indexes: Iterable<number>): void {
    if (!this.exclusive.has(name) || this.retiring.has(name)) return;
    const { peers: { self }, kinds } = this.#options;
    const { own, assignedNodes } = kinds.get(name)!;
    for (const index of indexes) {
      if (assignedNodes[index] === self && !own.has(index)) own.take(index).catch(ignore("A later round retries"));
    }
  }

  /** Claims a shard in the background, so that its timers and workflows continue without an incoming message. */
  claimInBackground(name: string, index: number, over?: number): void {
    this.#claimPermits.run(async () => {
      const shard = await this.#options.kinds.get(name)!.own.take(index, { over, isBackground: true });
      if (shard.isOpen) await shard.checked;
    }).catch(ignore("A later round retries"));
  }

  /** Stops advertising a kind, and claiming its shards. */
  withdraw(name: string): void {
    this.retired.add(name);
    this.#options.peers.withdraw(name);
    this.updatePlacement(name);
  }

  /** Recomputes which node should own each shard, of all kinds or `onlyKind` of one. */
  updatePlacement(onlyKind?: string): void {
    const { kinds } = this.#options;
    const names = onlyKind === undefined ? [...kinds.keys()] : kinds.has(onlyKind) ? [onlyKind] : [];
    for (const name of names) {
      const kind = kinds.get(name)!;
      const { assignedNodes } = kind;
      kind.setHosts(this.hostsOf(name));
      const hasChanged = kind.assignedNodes !== assignedNodes;
      if (hasChanged) this.exclusive.get(name)?.hostsChanged();
      this.ownership.placed?.(name, hasChanged);
    }
    for (const name of this.retiring) if (this.hasSuccessor(name)) this.#moveAway(name);
    if (!this.#isLeaving) this.ownership.follow(names);
  }

  /**
   * Begins to move the actors by key, while the durable actors are still open for their saves; see
   * `keyed/actors/retiring.ts`. Returns undefined if there is nothing to wait for.
   */
  beginRetiring(shutOut: () => Promise<unknown>): Retirement | undefined {
    const { hosted } = this.#options;
    for (const [name, shards] of this.exclusive) {
      if (!this.hasSuccessor(name)) this.retiring.add(name);
      shards.suspended?.close();
    }
    // If all kinds are in memory and move, no actor stays that needs to wait for them.
    if (this.retiring.size === 0 && this.exclusive.size === hosted.size) return undefined;
    const moving = [...this.exclusive.keys()].filter((name) => !this.retiring.has(name));
    const moves = moving.flatMap((name) => this.#actorsOf(name)).filter(({ isAnyRunning }) => isAnyRunning)
      .map(({ drained }) => drained);
    for (const name of moving) this.#moveAway(name);
    const actors = () => [...this.retiring].flatMap((name) => this.#actorsOf(name));
    const staying = this.#stayingKinds();
    return { actors, stays: (name) => staying.has(name), moves, shutOut };
  }

  /** Moves the shards of all kinds that another node can take. */
  moveWhatCan(): Promise<void> {
    const staying = this.#stayingKinds();
    for (const name of this.#options.hosted.keys()) if (!staying.has(name)) this.withdraw(name);
    return this.moves.giveUpAll(staying);
  }

  /** Moves all shards. The ownership ends only afterwards, or other nodes would start actors that still run here. */
  async leave(): Promise<void> {
    this.#isLeaving = true;
    this.updatePlacement();
    if (this.retiring.size > 0) {
      // The handlers of the durable actors may still call these kinds.
      await this.moves.giveUpAll(this.retiring);
      const names = [...this.retiring];
      this.retiring.clear();
      for (const name of names) this.withdraw(name);
    }
    await this.moves.giveUpAll();
  }

  /** Stops responding to requests about in-memory kinds. */
  end(): void {
    this.ownership.left?.();
    for (const shards of this.exclusive.values()) shards.close("entities.close() has timed out");
  }

  #stayingKinds(): Set<string> {
    return new Set(this.#options.hosted.keys().filter((name) => !this.hasSuccessor(name)));
  }

  #actorsOf(name: string): ExclusiveActors[] {
    const { all } = this.#options.kinds.get(name)!.own;
    return all.filter((shard) => shard instanceof InMemoryShard).map(({ actors }) => actors);
  }

  /** Moves an in-memory kind of a closing node to the other hosts. */
  #moveAway(name: string): void {
    this.retiring.delete(name);
    this.withdraw(name);
    for (const index of this.#options.kinds.get(name)!.own.open) this.giveUp(name, index);
  }
}
