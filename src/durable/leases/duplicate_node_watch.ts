/**
 * Detects another process that has this node's id. The store cannot tell the two apart, so they take each other's
 * shards. No data is lost, but every step that is running starts again.
 * @module
 */

import type { Clock } from "../../base/clock.ts";
import type { Semaphore } from "../../base/waiting/semaphore.ts";
import type { DurableEvent } from "../../keyed/events.ts";
import { LEASE_MS } from "../../keyed/limits.ts";
import type { Lease } from "../../store/shared_store.ts";
import { DUPLICATE_BEATS_MIN } from "./limits.ts";

/** A period during which another process sends heartbeats under this node's id. */
interface DuplicatePeriod {
  beats: number;
  lastBeatAt: number;
  readonly over: PromiseWithResolvers<void>;
}

/**
 * Detects another process with this node's id. The reply to each heartbeat identifies the previous heartbeat under the
 * same id. If this process did not send that one, another process did. This method adds no delay to a restart, and
 * works whichever release the other process runs.
 */
export class DuplicateNodeWatch {
  readonly #node: string;
  readonly #clock: Clock;
  readonly #emit: (event: DurableEvent) => void;
  #previousLease: Lease | undefined;
  #duplicatePeriod: DuplicatePeriod | undefined;
  #quarantine: Semaphore | undefined;
  #endedCount = 0;

  constructor(node: string, clock: Clock, emit: (event: DurableEvent) => void) {
    this.#node = node;
    this.#clock = clock;
    this.#emit = emit;
  }

  /**
   * How many times a duplicate process has stopped. Each of them may have claimed shards that this process still counts
   * as its own, so the reconciler checks the store whenever this count grows.
   */
  get ended(): number {
    return this.#endedCount;
  }

  /**
   * Occupies the quarantine for as long as a duplicate process exists. The quarantine is the semaphore for steps that
   * are suspected of crashing the process. A step that the duplicate keeps interrupting looks like such a step, so it
   * then waits, instead of being rerun and blamed for further crashes.
   */
  guard(quarantine: Semaphore): void {
    if (this.#quarantine !== undefined) return;
    this.#quarantine = quarantine;
    this.#occupyQuarantine();
  }

  /**
   * Processes the reply to a heartbeat. Pass undefined if no reply came: the store may still have recorded that
   * heartbeat, and it must not be mistaken for one of another process.
   */
  recordHeartbeat(lease: Lease | undefined): void {
    const previous = this.#previousLease;
    this.#previousLease = lease;
    if (lease === undefined || previous?.timeline !== lease.timeline) return;
    if (lease.beatBefore !== undefined && lease.beatBefore !== previous.beat) this.#recordForeignHeartbeat();
    else if (this.#clock.now() - (this.#duplicatePeriod?.lastBeatAt ?? Infinity) >= LEASE_MS) {
      this.#endDuplicatePeriod();
    }
  }

  #recordForeignHeartbeat(): void {
    if (this.#duplicatePeriod === undefined) {
      this.#duplicatePeriod = { beats: 0, lastBeatAt: 0, over: Promise.withResolvers() };
      this.#occupyQuarantine();
    }
    this.#duplicatePeriod.lastBeatAt = this.#clock.now();
    if (++this.#duplicatePeriod.beats !== DUPLICATE_BEATS_MIN) return;
    this.#emit({ kind: "strangers", nodes: [this.#node], hasSameId: true });
  }

  #occupyQuarantine(): void {
    const duplicatePeriod = this.#duplicatePeriod;
    if (duplicatePeriod !== undefined) this.#quarantine?.run(() => duplicatePeriod.over.promise);
  }

  #endDuplicatePeriod(): void {
    this.#duplicatePeriod?.over.resolve();
    this.#duplicatePeriod = undefined;
    this.#endedCount++;
  }
}
