/**
 * Renews this node's lease in a shared store, and learns the living nodes and the time from the answer.
 * @module
 */

import type { Clock } from "../../clock.ts";
import { ignore } from "../../internal/ignore.ts";
import type { DurableEvent } from "../events.ts";
import { LEASE_MS } from "../limits.ts";
import type { Lease, SharedShard, SharedStore } from "../store/shared_store.ts";
import type { Claim } from "../store/store.ts";

/** This node's lease, and its view of the store's health. */
export class Heartbeat {
  readonly #store: SharedStore;
  readonly #node: string;
  readonly #clock: Clock;
  readonly #emit: (event: DurableEvent) => void;
  #living: ReadonlySet<string> = new Set();
  #renewedAt = -Infinity;
  #isBeating = false;
  #isSilent = false;
  /** The offset from the local clock to the store's time. */
  #ahead = 0;
  #latest = -Infinity;

  /** Sends nothing before {@linkcode Heartbeat.begin}. */
  constructor(store: SharedStore, node: string, clock: Clock, emit: (event: DurableEvent) => void) {
    this.#store = store;
    this.#node = node;
    this.#clock = clock;
    this.#emit = emit;
  }

  /** The nodes that had a lease at the last heartbeat. */
  get living(): ReadonlySet<string> {
    return this.#living;
  }

  /** Releases a shard. If the store does not answer, the lease expires or the balancer finds the shard later. */
  async release(shard: SharedShard, claim: Claim): Promise<void> {
    if (this.#isSilent) return;
    try {
      await shard.release(claim);
    } catch (error) {
      this.failed(error);
    }
  }

  /** Whether the store has not answered for so long that others may take the shards of this node. */
  get isLeaseExpired(): boolean {
    return this.#clock.now() - this.#renewedAt >= LEASE_MS;
  }

  /** Whether half of the lease has passed without an answer of the store. */
  get isLeaseExpiring(): boolean {
    return this.#clock.now() - this.#renewedAt >= LEASE_MS / 2;
  }

  /** The time of the store in ms since 1970. It never goes back. */
  now(): number {
    return this.#latest = Math.max(this.#latest, this.#ahead + this.#clock.now());
  }

  /** Sends the first heartbeat. It rejects where the store cannot be used. */
  async begin(): Promise<void> {
    const askedAt = this.#clock.now();
    this.#take(await this.#store.renewLease(this.#node), askedAt);
  }

  /** Sends a heartbeat, unless the previous one is still pending. */
  async beat(): Promise<void> {
    if (this.#isBeating) return;
    this.#isBeating = true;
    const startedAt = this.#clock.now();
    try {
      // Where statements arrive and answers do not, heartbeats would renew the lease of a node that cannot work.
      // So a read has to succeed first.
      if (this.isLeaseExpired) await this.#store.owned([]);
      this.#take(await this.#store.renewLease(this.#node), startedAt);
      this.answered();
    } catch (error) {
      this.failed(error);
    } finally {
      this.#isBeating = false;
    }
  }

  /** Records a failed call to the store; reported once per outage. */
  failed(error: unknown): void {
    if (this.#isSilent) return;
    this.#isSilent = true;
    this.#emit({ kind: "store-silent", error });
  }

  /** The store has answered. */
  answered(): void {
    if (!this.#isSilent) return;
    this.#isSilent = false;
    this.#emit({ kind: "store-answers" });
  }

  /** The node ends: others can take its shards at once. */
  async end(): Promise<void> {
    await this.#store.endLease(this.#node).catch(ignore("The lease expires anyway"));
  }

  /** The lease counts from when the store was asked: it cannot have begun earlier. */
  #take({ now, nodes }: Lease, askedAt: number): void {
    this.#renewedAt = askedAt;
    this.#ahead = now - this.#clock.now();
    this.#living = new Set(nodes);
  }
}
