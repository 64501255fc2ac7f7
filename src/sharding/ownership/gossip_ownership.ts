/**
 * Ownership by gossip: every node computes the same placement from the members, and that alone decides.
 *
 * Nothing records a claim, so a move starts as soon as the hosts change. While the nodes disagree about the members,
 * `../exclusive/exclusive_shards.ts` keeps two of them from opening the same shard.
 * @module
 */

import type { ShardLease } from "../in_memory/in_memory_shard.ts";
import type { LocalShard, OwnedElsewhere } from "../placement/own_shards.ts";
import type { PlacedKind } from "../placement/placed_kind.ts";
import type { Balancer } from "./balancer.ts";
import type { Ownership, RedirectRules, ShardOwners } from "./ownership.ts";
import type { Sharding } from "./sharding.ts";

/**
 * A redirect only reflects its sender's placement, which may be outdated. One from a node that is not thought to own
 * the shard predates the last change of the hosts, and nothing would correct it.
 */
export const GOSSIP_REDIRECTS: RedirectRules = { lifetimeMs: 1_000, isFromAnyNode: false, outlivesHosts: false };

const LEASE: ShardLease = { holds: () => true, release: () => Promise.resolve() };

/** Lets each node own the shards that are assigned to it. */
export class GossipOwnership implements Ownership {
  readonly name = "memory";
  readonly redirects: RedirectRules = GOSSIP_REDIRECTS;
  readonly claimWaitsFor = "a shard's move";
  readonly #sharding: Sharding;
  readonly #balancer: Balancer;

  constructor(sharding: Sharding, balancer: Balancer) {
    this.#sharding = sharding;
    this.#balancer = balancer;
  }

  admits(): boolean {
    return true;
  }

  async claim(name: string, index: number): Promise<LocalShard | OwnedElsewhere> {
    return await this.#balancer.exclusive.get(name)!.take(index, LEASE);
  }

  reserved(kind: PlacedKind): Iterable<number> {
    return kind.assignedNodes.keys().filter((index) => this.mayOpen(kind, index));
  }

  mayOpen({ assignedNodes }: PlacedKind, index: number): boolean {
    return assignedNodes[index] === this.#sharding.peers.self;
  }

  follow(names: readonly string[]): void {
    for (const name of names) {
      const kind = this.#sharding.kinds.get(name)!;
      for (const index of kind.own.open) if (!this.mayOpen(kind, index)) this.#balancer.giveUp(name, index);
    }
    for (const name of names) this.reclaim(name);
  }

  /** The placement may change during the drain. A node that it no longer names would reopen a shard that it gave up. */
  handOver(name: string, index: number): () => string | undefined {
    return () => this.#sharding.kinds.get(name)!.assignedNodes[index];
  }

  /** Opens all assigned shards. Opening one requires a reply from every host, which no message should wait for. */
  reclaim(name: string): void {
    this.#balancer.claimAssigned(name, this.#sharding.kinds.get(name)!.assignedNodes.keys());
  }

  readOwners(): Promise<readonly ShardOwners[]> {
    const { kinds, shards: length } = this.#sharding;
    return Promise.resolve([...kinds].map(([kind, { assignedNodes }]) => {
      return { kind, owners: Array.from({ length }, (_, index) => assignedNodes[index]) };
    }));
  }

  /** Suspends the actors whose keys may have run elsewhere, or discards them if this node `wasDown`. */
  woke(wasDown: boolean): void {
    for (const [name, shards] of this.#balancer.exclusive) {
      if (!this.#balancer.hasSuccessor(name)) continue;
      if (!wasDown) {
        shards.suspendUntilRecognized();
        continue;
      }
      shards.discard("its node was declared down during a pause");
      this.#sharding.kinds.get(name)!.own.suspendDoubtful();
      if (!this.#balancer.isLeaving) this.reclaim(name);
    }
  }

  end(): Promise<void> {
    return Promise.resolve(this.#sharding.context.eventLoop.close());
  }
}
