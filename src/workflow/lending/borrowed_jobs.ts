/**
 * The borrower's side of lending a job; see `protocol.ts`.
 * @module
 */

import type { ClockTimer } from "../../base/clock.ts";
import { waitAtMost } from "../../base/waiting/delay.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import type { AnyMessage } from "../../actor/message.ts";
import { mailboxClosedError } from "../../keyed/actors/loaded_actors.ts";
import type { Operation } from "../../keyed/routes.ts";
import type { Shard } from "../../durable/shard/shard.ts";
import { entityIdOf } from "../../keyed/entity_id.ts";
import type { ChangeLoan } from "../journal/requests.ts";
import { LOAN_VISITS } from "../limits.ts";
import type { WorkflowOperation } from "../run/operations.ts";
import { BorrowedJob, LoanOverError } from "./borrowed_job.ts";
import type { Invitations, Visit, VisitReply } from "./protocol.ts";

/** What {@linkcode BorrowedJobs} needs of the runs of its shard. */
export interface BorrowedRuns {
  /** Whether the shard starts steps. */
  isOpen(): boolean;
  /** Wakes the run of a job, or starts one. */
  wake(key: string, isInterrupted: boolean): void;
  /** Whether a job has a run that is in progress, is parked, or is in a short wait. */
  isInProgress(key: string): boolean;
  /** Whether an attempt of a job has ended, and its result is not stored yet. */
  hasUnstoredResult(key: string): boolean;
  /** Stops a job's run, after it has sent what its successor should know. */
  handOver(key: string): void;
  /** Stops a job's run, and forgets the job. */
  drop(key: string): void;
  operate(key: string, operation: WorkflowOperation): Promise<unknown>;
}

/** The jobs of one kind that run in this shard, although their journals are in others. */
export class BorrowedJobs {
  readonly #shard: Shard;
  readonly #kind: string;
  readonly #invitations: Invitations;
  readonly #runs: BorrowedRuns;
  readonly #jobs: Map<string, BorrowedJob> = new Map();
  /** The jobs that are being given back, and must get no new run. */
  readonly #leaving: WeakSet<BorrowedJob> = new WeakSet();
  #hasBorrowed = false;
  #timer: ClockTimer | undefined;

  constructor(shard: Shard, kind: string, invitations: Invitations, runs: BorrowedRuns) {
    this.#shard = shard;
    this.#kind = kind;
    this.#invitations = invitations;
    this.#runs = runs;
  }

  /** Whether a key has its journal in another shard. It stays true after the loan. */
  isForeign(key: string): boolean {
    return this.#hasBorrowed && !this.#shard.owns(key);
  }

  /** Whether a job of another shard may have a run here. */
  has(key: string): boolean {
    const job = this.#jobs.get(key);
    return job !== undefined && !this.#leaving.has(job);
  }

  loanIdOf(key: string): string | undefined {
    return this.#jobs.get(key)?.loanId;
  }

  /** See {@linkcode BorrowedJob.send}. */
  send(key: string, request: AnyMessage): Promise<unknown> {
    return this.#jobs.get(key)?.send(request) ?? Promise.reject(new LoanOverError());
  }

  /** See {@linkcode BorrowedJob.unconfirmed}. */
  unconfirmed(key: string): Promise<void> | undefined {
    return this.#jobs.get(key)?.unconfirmed();
  }

  async receive({ key, loanId, news, operation }: Visit): Promise<VisitReply> {
    const isNew = this.#invitations.use(loanId, this.#shard.gate.claim.id) && this.#runs.isOpen();
    if (isNew) this.#borrow(key, loanId);
    const job = this.#jobs.get(key);
    if (job?.loanId === loanId) {
      // After a silence, a visit proves nothing: it may have been delayed, or come from a new owner that has no news.
      const isInterrupted = news === "interrupted" || job.isOutOfTouch;
      if (isNew || news !== undefined || isInterrupted) this.#runs.wake(key, isInterrupted);
      if (operation === undefined) return (job.visited(), {});
      try {
        return { result: await this.#perform(key, job, operation) };
      } catch (error) {
        if (this.#jobs.get(key) === job) throw error;
      }
    }
    // Only the shard's present owner may deny the loan. A node that has lost the shard does not know its jobs.
    if (!this.#shard.isOpen || this.#shard.unconfirmed() !== undefined) {
      throw mailboxClosedError(entityIdOf(this.#kind, key), "the worker that runs it cannot be reached");
    }
    return false;
  }

  /**
   * Gives all jobs back, once no step of the shard is running. Resolves with `false`, and keeps them, if that would
   * lose the result of a step.
   */
  async giveAllBack(): Promise<boolean> {
    if (this.#jobs.size === 0) return true;
    if (this.#jobs.keys().some((key) => this.#runs.hasUnstoredResult(key))) return false;
    const returns = [...this.#jobs.keys()].map((key) => this.giveBack(key));
    await waitAtMost(this.#shard.clock, LOAN_VISITS.trustedMs, Promise.all(returns));
    return true;
  }

  /** Ends the loan of a job that has no running step. Never rejects. */
  async giveBack(key: string): Promise<void> {
    const job = this.#jobs.get(key);
    if (job === undefined || this.#leaving.has(job)) return;
    this.#leaving.add(job);
    this.#runs.handOver(key);
    const request: ChangeLoan = { type: "changeLoan", from: job.loanId };
    await job.send(request).catch(ignore("The next visit finds the job gone"));
    this.#drop(key, job);
  }

  close(): void {
    this.#timer?.cancel();
    for (const job of this.#jobs.values()) job.end();
    this.#jobs.clear();
  }

  #borrow(key: string, loanId: string): void {
    this.#hasBorrowed = true;
    // The job may have had an earlier loan, whose end this shard has missed.
    this.#drop(key, this.#jobs.get(key));
    const job: BorrowedJob = new BorrowedJob(this.#shard, entityIdOf(this.#kind, key), loanId, () => {
      this.#drop(key, job);
    });
    this.#jobs.set(key, job);
    this.#scheduleReview();
  }

  #perform(key: string, job: BorrowedJob, operation: WorkflowOperation): Promise<unknown> {
    const receipt = (operation as Operation).receipts?.at(-1);
    if (receipt === undefined) return this.#runs.operate(key, operation);
    if (!job.repairs.has(receipt)) job.repairs.set(receipt, this.#runs.operate(key, operation));
    return job.repairs.get(receipt)!;
  }

  #drop(key: string, job: BorrowedJob | undefined): void {
    if (job === undefined || this.#jobs.get(key) !== job) return;
    this.#runs.drop(key);
    this.#jobs.delete(key);
    job.end();
    if (this.#jobs.size === 0) this.#timer = void this.#timer?.cancel();
  }

  /** Gives back the jobs that are no longer in progress, and reminds the silent shards of the others. */
  #scheduleReview(): void {
    this.#timer ??= this.#shard.clock.schedule(LOAN_VISITS.everyMs, () => {
      this.#timer = undefined;
      this.#scheduleReview();
      for (const [key, job] of this.#jobs) {
        if (job.pending > 0) continue;
        if (!this.#runs.isInProgress(key)) this.giveBack(key);
        else if (job.isOutOfTouch) job.send({ type: "readLoan" }).catch(ignore("The next review asks again"));
      }
    });
  }
}
