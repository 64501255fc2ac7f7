/**
 * What becomes of the jobs in a shard that begins no steps, because its process is closing or it waits to move. One
 * long step can make that last, and the shard would then collect all slots of a queue that serves the whole cluster.
 *
 * | job                              | in a short standstill        | in a long one, if another node can take over |
 * | -------------------------------- | ---------------------------- | -------------------------------------------- |
 * | is admitted to a closing process | is postponed, with its slots | stands aside                                 |
 * | has begun no step                | keeps its slots              | is postponed, and stands aside               |
 * | is between two steps             | keeps its slots              | is interrupted                               |
 *
 * A _postponed_ job has no timeout, and asks its queue again when the standstill is over, here or on the next owner.
 * One that _stands aside_ has given up its slots until then. An _interrupted_ job gives up only its slot of a
 * `concurrency`, and gets the next one when it can go on, because its timeout is running.
 * @module
 */

import type { ClockTimer } from "../../../clock.ts";
import { addNew } from "../../../internal/data/add_new.ts";
import { SHARD_DRAIN } from "../limits.ts";
import type { StepsHost } from "../steps/steps_host.ts";

/** What a {@linkcode ShardDrain} does to the workflows of its shard. */
export interface ShardDrainActions {
  /** Makes the runs in memory decide again. */
  wakeRuns(): void;
  /** Starts runs for the parked workflows that may have a slot. */
  wakeParked(): void;
  postpone(key: string): void;
  standAside(key: string): void;
  /** Lets a postponed job ask its queue again. */
  resume(key: string): void;
}

/** Measures for how long a shard has begun no steps, and keeps the jobs that are postponed meanwhile. */
export class ShardDrain {
  readonly #host: StepsHost;
  readonly #actions: ShardDrainActions;
  /** The postponed jobs, and those of them that have not stood aside. */
  readonly #postponed: Set<string> = new Set();
  readonly #withSlots: Set<string> = new Set();
  /** The jobs whose journals were asked to postpone them. A journal may refuse, so each is asked only once. */
  readonly #asked: Set<string> = new Set();
  /** How many checks in a row have found the shard standing still. */
  #checks = 0;
  #timer: ClockTimer | undefined;
  #isMoving = false;
  #isClosed = false;

  constructor(host: StepsHost, actions: ShardDrainActions) {
    this.#host = host;
    this.#actions = actions;
    this.watch();
  }

  get isLong(): boolean {
    return this.#checks >= SHARD_DRAIN.checks;
  }

  /** Whether jobs give up their slots. Without another node, the slots would only pass through the whole backlog. */
  get freesSlots(): boolean {
    return this.isLong && this.#isMoving;
  }

  /** Says whether the shard waits to move to another node. */
  setMoving(isMoving: boolean): void {
    this.#isMoving = isMoving;
    if (this.freesSlots) this.#actions.wakeParked();
    this.watch();
  }

  /** Keeps checking for as long as the shard waits to move, or its process is closing. */
  watch(): void {
    if (this.#isClosed || !(this.#isMoving || this.#isDraining)) return;
    this.#timer ??= this.#host.clock.schedule(SHARD_DRAIN.checkMs, () => this.#check());
  }

  /** Replaces the run of a job that has begun no step, and postpones the job. Returns `false` if the run goes on. */
  postpone(key: string): boolean {
    if (!addNew(this.#asked, key)) return false;
    this.#actions.postpone(key);
    return true;
  }

  /** Keeps a job that is about to ask its queue again, unless it could begin now. Returns whether it has to wait. */
  keep(key: string): boolean {
    if (!this.#isDraining && !this.isLong) return false;
    this.#postponed.add(key);
    this.#withSlots.add(key);
    this.#freeSlots();
    return true;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  get #isDraining(): boolean {
    return this.#host.plan.process.isDraining;
  }

  #check(): void {
    this.#timer = undefined;
    this.watch();
    const wasLong = this.isLong;
    this.#checks = this.#isDraining || this.#host.attempts.holding !== undefined ? this.#checks + 1 : 0;
    if (wasLong || this.isLong) this.#actions.wakeRuns();
    if (this.isLong && !wasLong) this.#actions.wakeParked();
    if (this.#checks > 0) return this.#freeSlots();
    for (const key of this.#postponed) this.#actions.resume(key);
    for (const keys of [this.#postponed, this.#withSlots, this.#asked]) keys.clear();
  }

  #freeSlots(): void {
    if (!this.freesSlots) return;
    for (const key of this.#withSlots) this.#actions.standAside(key);
    this.#withSlots.clear();
  }
}
