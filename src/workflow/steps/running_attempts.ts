/**
 * Tracks the running step attempts of one shard, and brings them to a pause so that the shard can move.
 *
 * @module
 */

import type { Clock } from "../../base/clock.ts";
import { Sleeper } from "../../base/waiting/delay.ts";
import { HEARTBEAT_MS } from "../../keyed/limits.ts";
import type { EventLoop, RunningStep } from "../../keyed/event_loop.ts";
import { SELECTIVE_PAUSE_ROUNDS, STEP_PAUSE_MS } from "../limits.ts";

/** The running attempts of one shard. A shard move aborts none of them: it only delays new ones, for a limited time. */
export class RunningAttempts {
  /**
   * The number of attempts waiting for a permit, including in parked workflows, and the time at which that number last
   * became nonzero.
   */
  readonly waiting: { count: number; since: number } = { count: 0, since: 0 };
  readonly #clock: Clock;
  readonly #eventLoop: EventLoop;
  readonly #running: Set<RunningStep> = new Set();
  /** The names, without numbers, of the steps that may not start. */
  #blockedSteps: ReadonlySet<string> | "all" | undefined;
  #blockChanged: PromiseWithResolvers<void> | undefined;
  /** The attempts that must finish before the shard can move. */
  #awaitedAttempts: Set<RunningStep> | undefined;
  readonly #sleeper: Sleeper = new Sleeper();

  constructor(clock: Clock, eventLoop: EventLoop) {
    this.#clock = clock;
    this.#eventLoop = eventLoop;
  }

  /** The running attempts, oldest first. */
  get running(): ReadonlySet<RunningStep> {
    return this.#running;
  }

  countWaiting(change: number): void {
    if (this.waiting.count === 0) this.waiting.since = this.#clock.now();
    this.waiting.count += change;
  }

  add(attempt: RunningStep): void {
    this.#running.add(attempt);
    this.#eventLoop.began(attempt);
  }

  delete(attempt: RunningStep): void {
    this.#running.delete(attempt);
    this.#eventLoop.ended(attempt);
    if (this.#awaitedAttempts?.delete(attempt) && this.#awaitedAttempts.size === 0) this.#sleeper.wake();
  }

  /** Returns undefined if the step may start now, or else a promise that resolves when the caller should recheck. */
  heldBack(step: string): Promise<void> | undefined {
    const isHeld = this.#blockedSteps === "all" || this.#blockedSteps?.has(baseNameOf(step));
    return isHeld ? this.holding : undefined;
  }

  /** While a shard move delays any steps, a promise that resolves when the set of delayed steps changes. */
  get holding(): Promise<void> | undefined {
    return this.#blockedSteps && (this.#blockChanged ??= Promise.withResolvers()).promise;
  }

  /**
   * Resolves with `true` once no attempt is running or can start, and `store` has committed their outcomes. Resolves
   * with `false` once `isWanted` returns false.
   *
   * Each round briefly blocks all new steps, and then waits for the attempts that are still running. Meanwhile it
   * blocks steps of the same names, for at most twice the longest earlier round, and so not at all in the first.
   * Neither an endless step nor one that depends on a blocked step can therefore stop the others permanently.
   */
  async pause(isWanted: () => boolean, store: () => Promise<void>): Promise<boolean> {
    const slowStepNames = new Set<string>();
    let longestMs = 0;
    for (let round = 0; isWanted(); round++) {
      const since = this.#clock.now();
      this.#awaitedAttempts = new Set(this.#running);
      this.#blockSteps("all");
      await this.#awaitAttemptEnds(STEP_PAUSE_MS, isWanted);
      if (this.#running.size === 0) await store();
      if (this.#running.size === 0 && isWanted()) return true;

      for (const { step } of this.#awaitedAttempts) slowStepNames.add(baseNameOf(step));
      this.#blockSteps(round < SELECTIVE_PAUSE_ROUNDS ? slowStepNames : "all");
      await this.#awaitAttemptEnds(2 * longestMs, isWanted);
      if (this.#awaitedAttempts.size > 0) this.#blockSteps(undefined);
      await this.#awaitAttemptEnds(Infinity, isWanted);
      longestMs = Math.max(longestMs, this.#clock.now() - since);
    }
    this.#blockSteps(undefined);
    return false;
  }

  /** Ends the wait of `pause`, whose timer would keep the process alive. */
  close(): void {
    this.#sleeper.wake();
  }

  async #awaitAttemptEnds(ms: number, isWanted: () => boolean): Promise<void> {
    for (let leftMs = ms; leftMs > 0 && this.#awaitedAttempts!.size > 0 && isWanted(); leftMs -= HEARTBEAT_MS) {
      await this.#sleeper.sleep(this.#clock, Math.min(leftMs, HEARTBEAT_MS));
    }
  }

  #blockSteps(held: ReadonlySet<string> | "all" | undefined): void {
    this.#blockedSteps = held;
    this.#blockChanged?.resolve();
    this.#blockChanged = undefined;
  }
}

/** The name of a step without its numbers, which differ in a loop. */
export function baseNameOf(step: string): string {
  return step.replace(/#?\d+/g, "");
}
