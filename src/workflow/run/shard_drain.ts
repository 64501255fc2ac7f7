/**
 * Frees the queue slots of a _draining_ shard: one that starts no steps, because its process is closing or it is about
 * to move. One long step can prolong the drain, and the shard would then collect all slots of a cluster-wide queue.
 *
 * | job                              | in a short drain             | in a long one, if another node can take over |
 * | -------------------------------- | ---------------------------- | -------------------------------------------- |
 * | is admitted to a closing process | is postponed, with its slots | releases its slots                           |
 * | has started no step              | keeps its slots              | is postponed, and releases its slots         |
 * | is between two steps             | keeps its slots              | is interrupted                               |
 *
 * A _postponed_ job has no timeout. A closing process lends it to another worker if it can. Otherwise it requests
 * admission again after the drain, here or on the next owner, and has no slots until then if it has released them.
 * An _interrupted_ job releases only its `concurrency` slot,
 * and gets the next free one when it can continue, because its timeout is running.
 *
 * @module
 */

import type { ClockTimer } from "../../base/clock.ts";
import { addNew } from "../../base/data/add_new.ts";
import { SHARD_DRAIN } from "../limits.ts";
import type { StepsHost } from "../steps/steps_host.ts";

/** What a {@linkcode ShardDrain} does to the workflows of its shard. */
export interface ShardDrainActions {
  /** Wakes the runs in memory, so that they recheck whether the shard is draining. */
  wakeRuns(): void;
  /** Reloads the parked workflows that may hold a queue slot. */
  wakeParked(): void;
  postpone(key: string): void;
  /** Called when a postponed job begins to wait for the end of the drain. */
  deferred(): void;
  releaseSlots(key: string): void;
  /** Lets a postponed job request admission from its queue again. */
  resume(key: string): void;
}

/** Measures how long a shard has been draining (starting no steps), and tracks the jobs postponed meanwhile. */
export class ShardDrain {
  readonly #host: StepsHost;
  readonly #actions: ShardDrainActions;
  /** The jobs postponed until the drain ends. */
  readonly #postponed: Set<string> = new Set();
  /** The postponed jobs that still hold queue slots. */
  readonly #postponedWithSlots: Set<string> = new Set();
  /** The jobs whose journals were asked to postpone them. A journal may decline, so each is asked only once. */
  readonly #askedToPostpone: Set<string> = new Set();
  /** The number of consecutive checks that found the shard draining. */
  #drainingCheckCount = 0;
  #timer: ClockTimer | undefined;
  /** Whether postponed jobs keep their slots until the next check, for a borrower. It ends once one has found none. */
  #expectsLoans = true;
  #isMoving = false;
  #isClosed = false;

  constructor(host: StepsHost, actions: ShardDrainActions) {
    this.#host = host;
    this.#actions = actions;
    this.watch();
  }

  get postponed(): string[] {
    return [...this.#postponed];
  }

  get isLong(): boolean {
    return this.#drainingCheckCount >= SHARD_DRAIN.checks;
  }

  /**
   * Whether blocked jobs release their queue slots. They do so only if the shard is moving to another node. Without
   * another node, the next jobs would get the slots, be blocked too, and release them in turn.
   */
  get freesSlots(): boolean {
    return this.isLong && this.#isMoving;
  }

  /** Sets whether the shard is waiting to move to another node. */
  setMoving(isMoving: boolean): void {
    this.#isMoving = isMoving;
    if (this.freesSlots) this.#actions.wakeParked();
    this.watch();
  }

  /** Schedules the next periodic check of the drain, if the shard is waiting to move or its process is closing. */
  watch(): void {
    if (this.#isClosed || !(this.#isMoving || this.#isDraining)) return;
    this.#timer ??= this.#host.clock.schedule(SHARD_DRAIN.checkMs, () => this.#check());
  }

  /** Replaces the run of a job that has begun no step, and postpones the job. Returns `false` if the run goes on. */
  postpone(key: string): boolean {
    if (!addNew(this.#askedToPostpone, key)) return false;
    this.#actions.postpone(key);
    return true;
  }

  /** Delays a job's request for queue admission while the shard drains. Returns whether the job has to wait. */
  deferAdmission(key: string): boolean {
    if (!this.#isDraining && !this.isLong) return false;
    this.#postponed.add(key);
    this.#postponedWithSlots.add(key);
    if (this.#isDraining) this.#actions.deferred();
    if (!this.#isDraining || !this.#expectsLoans) this.#freeSlots();
    return true;
  }

  /** Notes that a postponed job is being lent. */
  forget(key: string): void {
    this.#postponed.delete(key);
    this.#postponedWithSlots.delete(key);
    this.#expectsLoans = true;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  get #isDraining(): boolean {
    return this.#host.hostedWorkflow.process.isDraining;
  }

  #check(): void {
    this.#timer = undefined;
    this.watch();
    const wasLong = this.isLong;
    this.#drainingCheckCount = this.#isDraining || this.#host.attempts.holding !== undefined
      ? this.#drainingCheckCount + 1
      : 0;
    if (wasLong || this.isLong) this.#actions.wakeRuns();
    if (this.isLong && !wasLong) this.#actions.wakeParked();
    if (this.#drainingCheckCount > 0) return this.#freeSlots();
    for (const key of this.#postponed) this.#actions.resume(key);
    for (const keys of [this.#postponed, this.#postponedWithSlots, this.#askedToPostpone]) keys.clear();
  }

  #freeSlots(): void {
    if (!this.freesSlots) return;
    if (this.#postponedWithSlots.size > 0) this.#expectsLoans = false;
    for (const key of this.#postponedWithSlots) this.#actions.releaseSlots(key);
    this.#postponedWithSlots.clear();
  }
}
