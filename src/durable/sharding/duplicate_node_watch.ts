/**
 * Notices another process that has this node's id. The store cannot tell the two apart, so they take each other's
 * shards. No data is lost by that, but every step that is running starts again.
 * @module
 */

import type { Clock } from "../../clock.ts";
import type { Semaphore } from "../../internal/waiting/semaphore.ts";
import type { DurableEvent } from "../common/events.ts";
import { LEASE_MS } from "../common/limits.ts";
import type { Lease } from "../store/shared_store.ts";
import { DUPLICATE_BEATS_MIN } from "./limits.ts";

/** A time in which heartbeats that this process has not sent renew its lease. */
interface Overlap {
  beats: number;
  lastBeatAt: number;
  readonly over: PromiseWithResolvers<void>;
}

/**
 * Watches the heartbeats for another process with this node's id. Each heartbeat learns which one came before it under
 * the same id. If that is not this process's previous heartbeat, another process has sent one in between. A restart
 * needs no wait for this, and the other process may be of any release.
 */
export class DuplicateNodeWatch {
  readonly #node: string;
  readonly #clock: Clock;
  readonly #emit: (event: DurableEvent) => void;
  #previous: Lease | undefined;
  #overlap: Overlap | undefined;
  #quarantine: Semaphore | undefined;
  #ended = 0;

  constructor(node: string, clock: Clock, emit: (event: DurableEvent) => void) {
    this.#node = node;
    this.#clock = clock;
    this.#emit = emit;
  }

  /**
   * How many times another process with this id has stopped. It may have left shards that this process mistakes for its
   * own.
   */
  get ended(): number {
    return this.#ended;
  }

  /**
   * Keeps the quarantine of workflow steps occupied for as long as there is a duplicate. A step that has been
   * interrupted several times then waits, instead of being run again and again, and blamed for crashes.
   */
  guard(quarantine: Semaphore): void {
    if (this.#quarantine !== undefined) return;
    this.#quarantine = quarantine;
    this.#occupyQuarantine();
  }

  /** Takes the answer to a heartbeat, or undefined if there was none: that heartbeat may still have been stored. */
  heard(lease: Lease | undefined): void {
    const previous = this.#previous;
    this.#previous = lease;
    if (lease === undefined || previous?.timeline !== lease.timeline) return;
    if (lease.beatBefore !== undefined && lease.beatBefore !== previous.beat) this.#sawForeignBeat();
    else if (this.#clock.now() - (this.#overlap?.lastBeatAt ?? Infinity) >= LEASE_MS) this.#endOverlap();
  }

  #sawForeignBeat(): void {
    if (this.#overlap === undefined) {
      this.#overlap = { beats: 0, lastBeatAt: 0, over: Promise.withResolvers() };
      this.#occupyQuarantine();
    }
    this.#overlap.lastBeatAt = this.#clock.now();
    if (++this.#overlap.beats !== DUPLICATE_BEATS_MIN) return;
    this.#emit({ kind: "strangers", nodes: [this.#node], hasSameId: true });
  }

  #occupyQuarantine(): void {
    const overlap = this.#overlap;
    if (overlap !== undefined) this.#quarantine?.run(() => overlap.over.promise);
  }

  #endOverlap(): void {
    this.#overlap?.over.resolve();
    this.#overlap = undefined;
    this.#ended++;
  }
}
