/**
 * Makes the rates of a queue hold for the times at which attempts begin.
 *
 * A job's first attempt and each repeated attempt need a _count_, which comes with a grant. A count allows one attempt,
 * and only for a short time. An attempt without one waits, and its run asks the queue; see `Run.#reportWork`.
 * @module
 */

import type { GrantedRate } from "../../store/jobs.ts";
import type { Task } from "./task.ts";
import type { StepsHost } from "./steps_host.ts";

/** The counts of one job. */
export class RateCounts {
  readonly #host: StepsHost;
  /** Undefined if no rate applies. */
  #rate: GrantedRate | undefined;
  #isSpent = false;
  #hasBegun = false;
  #counted: PromiseWithResolvers<void> | undefined;

  constructor(host: StepsHost) {
    this.#host = host;
  }

  /** Whether an attempt has waited for a count since the last one came. */
  get isAwaited(): boolean {
    return this.#counted !== undefined;
  }

  /** Whether the job was counted as it began, and has made no attempt since. */
  get isBeginning(): boolean {
    return !this.#hasBegun && this.#rate?.countedAt !== undefined;
  }

  /** Takes what the journal has stored of the latest grant. */
  read(rate: GrantedRate | undefined): void {
    this.#rate = rate;
    if (rate !== undefined && !this.#hasCount) return;
    this.#counted?.resolve();
    this.#counted = undefined;
  }

  /** Notes that the history shows an earlier attempt. */
  began(): void {
    this.#hasBegun = true;
  }

  /** Notes that the journal has dropped the count, so that the next one that is read is new. */
  dropped(): void {
    this.#rate &&= {};
    this.#isSpent = false;
  }

  /** Whether a task's next attempt is neither a repeat nor the job's first, so that no rate ever counts it. */
  isExempt(task: Task): boolean {
    return !task.isRepeat && (this.#hasBegun || task.isUndo);
  }

  /** Whether a task's next attempt needs a count, and there is none. */
  blocks(task: Task): boolean {
    return this.#isNeededBy(task) && !this.#hasCount;
  }

  /** Returns undefined if the attempt need not wait, or else a promise for when to check again. */
  blocked(task: Task): Promise<void> | undefined {
    return this.blocks(task) ? (this.#counted ??= Promise.withResolvers()).promise : undefined;
  }

  /** Uses the count, if the attempt needs one. Returns whether the attempt may begin, which it must do at once. */
  spend(task: Task): boolean {
    if (this.#isNeededBy(task)) {
      if (!this.#hasCount) return false;
      this.#isSpent = true;
      const { hostedWorkflow, shard, hostedAt } = this.#host;
      const countedAt = this.#rate!.countedAt!;
      // The shard's previous owner may have used the count.
      if (task.isRepeat && countedAt < hostedAt) return false;
      if (!hostedWorkflow.attemptDelays.accepts(countedAt, shard.now())) return false;
    }
    this.#hasBegun = true;
    return true;
  }

  get #hasCount(): boolean {
    return this.#rate?.countedAt !== undefined && !this.#isSpent;
  }

  #isNeededBy(task: Task): boolean {
    if (this.#rate === undefined) return false;
    return task.isRepeat ? this.#host.hostedWorkflow.admission.countsRetries : this.isBeginning && !task.isUndo;
  }
}
