/**
 * Moves shards to where they should be, as nodes come and go.
 * @module
 */

import type { ClockTimer } from "../../clock.ts";
import { ignore } from "../../internal/ignore.ts";
import { Semaphore } from "../../internal/semaphore.ts";
import { ShardLostError } from "../host/gate.ts";
import type { HomeContext } from "../host/home.ts";
import { KeyedKind } from "../host/keyed_actors.ts";
import { type Hosting, Shard } from "../host/shard.ts";
import { BEAT_MS, BEATS_PER_SEARCH, LEASE_MS, MOVING_SHARE, TAKES_MAX } from "../limits.ts";
import { shardOf } from "../store/shard_of.ts";
import type { Stored } from "./claims.ts";
import { InMemoryShard } from "./in_memory_shard.ts";
import { shardsToGiveUp, shardsToTake } from "./moves.ts";
import type { LocalShard } from "./own_shards.ts";
import type { Peers } from "./peers.ts";
import type { ShardedKind } from "./sharded_kind.ts";

/** What a {@linkcode Balancer} needs. */
export interface BalancerOptions {
  readonly context: HomeContext;
  readonly peers: Peers;
  /** Undefined without a store; shards then move to their assigned nodes at once. */
  readonly stored: Stored | undefined;
  /** Into how many shards each kind is divided. */
  readonly shards: number;
  /** All kinds that are known here, by name. */
  readonly kinds: ReadonlyMap<string, ShardedKind>;
  /** Those that this node hosts. */
  readonly hosted: ReadonlyMap<string, Hosting | KeyedKind>;
}

/** Takes and gives up this node's shards to match the placement. */
export class Balancer {
  readonly #options: BalancerOptions;
  readonly #takes: Semaphore = new Semaphore(TAKES_MAX);
  #timer: ClockTimer | undefined;
  #beats = 0;
  /** Whether owners may have changed since the shards were last compared with the store. */
  #needsReconcile = true;
  #isLeaving = false;
  /** Since when non-members have been using the store; `Infinity` once that was reported. */
  #strangersSince: number | undefined;

  /** Does nothing before {@linkcode Balancer.begin}. */
  constructor(options: BalancerOptions) {
    this.#options = options;
  }

  /** Sends a heartbeat and rebalances once a second from now on. */
  begin(): void {
    const { context: { clock }, stored } = this.#options;
    if (stored === undefined) return;
    this.#timer = clock.schedule(BEAT_MS, () => {
      this.begin();
      // Other nodes may have taken shards while this node's heartbeats were failing.
      if (stored.heartbeat.isLeaseExpiring) this.#needsReconcile = true;
      stored.heartbeat.beat().then(() => this.#balance());
    });
  }

  /** The nodes that can own shards of a kind. A node without a lease is excluded, because it cannot serve actors. */
  hostsOf(kind: string): readonly string[] {
    const { peers, stored } = this.#options;
    const { isLeaseExpired = false, living } = stored?.heartbeat ?? {};
    return peers.hosts(kind).filter((node) => {
      if (node === peers.self) return !this.#isLeaving && !isLeaseExpired;
      // If this node cannot reach the store, its list of living nodes is stale.
      return isLeaseExpired || living === undefined || living.has(node);
    });
  }

  /** A node has come or gone. */
  nodesChanged(): void {
    const { peers, stored, hosted } = this.#options;
    this.updatePlaces();
    if (stored === undefined || this.#isLeaving) return;
    const { living } = stored.heartbeat;
    const isNew = [...hosted.keys()].some((kind) => peers.hosts(kind).some((node) => !living.has(node)));
    // A new node counts as a host only once the store lists it, so ask the store now.
    if (isNew) stored.heartbeat.beat().then(() => this.#balance());
  }

  /** Recomputes which node should own each shard. */
  updatePlaces(): void {
    for (const [name, kind] of this.#options.kinds) {
      const { places } = kind;
      kind.setHosts(this.hostsOf(name));
      if (kind.places !== places) this.#needsReconcile = true;
    }
    if (this.#isLeaving) return;
    if (this.#options.stored === undefined) this.#followPlaces();
    this.#startAlways();
  }

  /** Gives all shards to other nodes. Heartbeats go on meanwhile, or others would start actors that still run here. */
  async leave(): Promise<void> {
    this.#isLeaving = true;
    this.updatePlaces();
    const { kinds, shards } = this.#options;
    const few = new Semaphore(Math.ceil(shards * MOVING_SHARE));
    const moves = [...kinds].flatMap(([name, { own }]) =>
      own.held.map((index) =>
        few.run(async () => {
          await own.take(index).catch(ignore("A shard that we could not claim needs no handover"));
          await this.#giveUp(name, index);
        })
      )
    );
    try {
      await Promise.all(moves);
      await Promise.all(kinds.values().map(({ own }) => own.ended()));
    } finally {
      this.#timer?.cancel();
    }
  }

  #balance(): void {
    const { peers: { self }, kinds, stored } = this.#options;
    this.updatePlaces();
    if (stored!.heartbeat.isLeaseExpiring) this.#stopInMemory();
    if (this.#isLeaving) return;
    this.#lookForStrangers();
    for (const [name, { own, places, stableMs }] of kinds) {
      const { open, leaving } = own;
      for (const index of shardsToGiveUp({ self, places }, { open, leaving, stableMs })) {
        this.#giveUp(name, index).catch(ignore("A later round retries"));
      }
    }
    if (!this.#needsReconcile && ++this.#beats % BEATS_PER_SEARCH !== 0) return;
    this.#needsReconcile = false;
    this.#reconcile().catch(() => {
      this.#needsReconcile = true;
    });
  }

  /** The lease is running out, and ordinary actors must have ended here before others may start them. */
  #stopInMemory(): void {
    for (const { own } of this.#options.kinds.values()) {
      for (const index of own.open) {
        const shard = own.get(index);
        if (shard instanceof InMemoryShard) own.lost(index, shard);
      }
    }
  }

  /** Reports, once, nodes that use the store but are not cluster members. Their actors are unreachable. */
  #lookForStrangers(): void {
    const { context: { clock, emit }, peers, stored } = this.#options;
    const nodes = [...stored!.heartbeat.living].filter((node) => !peers.isMember(node));
    if (nodes.length === 0) this.#strangersSince = undefined;
    else {
      // A new node may appear in the store before it appears in the membership.
      const since = this.#strangersSince ??= clock.now();
      if (clock.now() - since < LEASE_MS) return;
      this.#strangersSince = Infinity;
      emit({ kind: "strangers", nodes });
    }
  }

  /**
   * Compares the shards of this node with what the store says: drops those that were taken from it, and takes those
   * that nobody runs. A message would find out the same, but timers and workflows must go on without one.
   */
  async #reconcile(): Promise<void> {
    const { peers, kinds, hosted, stored } = this.#options;
    const { store, heartbeat: { living } } = stored!;
    // The answer may be outdated for a shard that is taken or given up while the store is asked.
    const before = [...kinds].map(([name, kind]) => {
      return { name, kind, held: new Map(kind.own.held.map((index) => [index, kind.own.get(index)])) };
    });
    const owned = await store.owned([...hosted.keys()]);
    const hasEnded = (node: string) => peers.hasEnded(node);
    for (const { name, kind: { own, places }, held } of before) {
      const rows = owned.filter(({ kind }) => kind === name);
      for (const { index, owner } of rows) {
        const shard = held.get(index);
        if (owner !== peers.self && shard !== undefined && shard === own.get(index)) this.#drop(name, index, shard);
      }
      // Processes without a cluster share one name. If the older one left a shard unused, it would later take that from
      // its successor, which would then close. So each of them takes all shards.
      const wanted = peers.isAlone
        ? places.map((owner, index) => ({ kind: name, index, epoch: 0, owner, version: 0 }))
        : rows;
      const free = wanted.filter(({ index }) => !held.has(index) && !own.has(index));
      for (const { index, over } of shardsToTake({ self: peers.self, places }, free, { living, hasEnded })) {
        this.#takes.run(() => own.take(index, over)).catch(ignore("A later round retries"));
      }
    }
  }

  /** Ends the actors of a shard that is open here, although the store does not name this node as its owner. */
  #drop(name: string, index: number, shard: LocalShard): void {
    const { context: { emit }, kinds } = this.#options;
    const error = new ShardLostError("The store no longer names this node as the owner of the shard", false);
    this.#needsReconcile = true;
    // A gate that closes reports the loss itself.
    if (shard instanceof Shard) return shard.gate.close(error);
    emit({ kind: "shard-lost", entity: name, shard: index, error });
    kinds.get(name)!.own.lost(index, shard);
  }

  /** Without a store: immediately gives up the shards that are assigned to other nodes. */
  #followPlaces(): void {
    const { peers: { self }, kinds } = this.#options;
    for (const [name, { own, places }] of kinds) {
      for (const index of own.open) {
        if (places[index] !== self) this.#giveUp(name, index).catch(ignore("A later round retries"));
      }
    }
  }

  /** Starts the actors that always run and should be here. */
  #startAlways(): void {
    const { peers: { self }, kinds, hosted, shards } = this.#options;
    for (const [name, hosting] of hosted) {
      if (!(hosting instanceof KeyedKind)) continue;
      const { own, places } = kinds.get(name)!;
      for (const index of hosting.always.map((key) => shardOf(key, shards))) {
        if (places[index] === self && !own.has(index)) own.take(index).catch(ignore("A later round retries"));
      }
    }
  }

  async #giveUp(name: string, index: number): Promise<void> {
    const { context: { emit }, peers, kinds } = this.#options;
    const { own, places } = kinds.get(name)!;
    const to = places[index];
    await own.giveUp(index, to);
    emit({ kind: "shard-given-up", entity: name, shard: index, to });
    // Notify the next owner, so that timers and workflows continue without waiting for a message.
    if (to !== undefined) peers.trySend(to, { type: "released", kind: name, index });
  }
}
