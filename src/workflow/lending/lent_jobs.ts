/**
 * Lends the jobs of a shard, and visits their borrowers; see `protocol.ts`.
 * @module
 */

import type { SendOptions } from "../../actor/addr.ts";
import { queueInRootContext } from "../../base/platform/root_context.ts";
import { Sleeper } from "../../base/waiting/delay.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import type { JobLoan } from "../../durable/shard/features.ts";
import { mailboxClosedError } from "../../keyed/actors/loaded_actors.ts";
import type { Shard } from "../../durable/shard/shard.ts";
import { entityIdOf } from "../../keyed/entity_id.ts";
import type { ChangeLoan } from "../journal/requests.ts";
import { LOAN_VISITS } from "../limits.ts";
import type { WorkflowOperation } from "../run/operations.ts";
import type { Visit, VisitReply } from "./protocol.ts";

interface LentJob {
  readonly loan: JobLoan;
  /** What the borrower has not been told yet. */
  news: Visit["news"];
  /** The length of the history at which the borrower will append the code's next commands; see `CodeRunner`. */
  reactsAt: number | undefined;
  readonly sleeper: Sleeper;
}

/** The jobs of one kind and shard that are known to run elsewhere. */
export class LentJobs {
  readonly #shard: Shard;
  readonly #kind: string;
  readonly #onReturn: (key: string) => void;
  readonly #jobs: Map<string, LentJob> = new Map();
  readonly #closed: AbortController = new AbortController();

  /** `onReturn` is called when a loan is over. */
  constructor(shard: Shard, kind: string, onReturn: (key: string) => void) {
    this.#shard = shard;
    this.#kind = kind;
    this.#onReturn = onReturn;
  }

  has(key: string): boolean {
    return this.#jobs.has(key);
  }

  /** Takes a job's committed loan. An outdated one does no harm: the next visit, or a run's first read, corrects it. */
  update(key: string, loan: JobLoan | undefined): void {
    const known = this.#jobs.get(key);
    if (known?.loan.id === loan?.id || this.#closed.signal.aborted) return;
    this.#jobs.delete(key);
    known?.sleeper.wake();
    if (loan === undefined) return this.#onReturn(key);
    // The shard's previous owner may have failed to pass on a change.
    const job: LentJob = { loan, news: "changed", reactsAt: undefined, sleeper: new Sleeper() };
    this.#jobs.set(key, job);
    queueInRootContext(() => this.#follow(key, job));
  }

  /** Lets the borrower of a job that has ended abort its steps now, and not only when it misses the visits. */
  dismiss(key: string, loan: JobLoan): void {
    const options = { timeout: LOAN_VISITS.timeoutMs, signal: this.#closed.signal };
    queueInRootContext(() => this.#visit(key, loan, { news: "interrupted" }, options).catch(ignore("It will ask")));
  }

  /** Tells the borrower that the history has changed. Returns `false` if the job is not known to be lent. */
  wake(key: string, isInterrupted: boolean): boolean {
    const job = this.#jobs.get(key);
    if (job === undefined) return false;
    job.news = isInterrupted ? "interrupted" : job.news ?? "changed";
    job.sleeper.wake();
    return true;
  }

  expectReaction(key: string, length: number): void {
    const job = this.#jobs.get(key);
    if (job !== undefined) job.reactsAt = length;
  }

  reactsAt(key: string, length: number): boolean {
    return this.#jobs.get(key)?.reactsAt === length;
  }

  /**
   * Has the borrower of a lent job perform an operation. Resolves with `false` if that loan has turned out to be over.
   */
  async forward(key: string, operation: WorkflowOperation, { timeout, signal }: SendOptions): Promise<VisitReply> {
    const { loan } = this.#jobs.get(key)!;
    const closed = this.#closed.signal;
    const options = { timeout, signal: signal === undefined ? closed : AbortSignal.any([signal, closed]) };
    const reply = await this.#visit(key, loan, { operation }, options);
    if (reply === false) await this.#takeBack(key, loan);
    return reply;
  }

  close(): void {
    if (this.#closed.signal.aborted) return;
    // With this error, the router sends an operation to the shard's next owner.
    this.#closed.abort(mailboxClosedError(entityIdOf(this.#kind, ""), "its shard has closed"));
    for (const { sleeper } of this.#jobs.values()) sleeper.wake();
    this.#jobs.clear();
  }

  /** Visits the borrower until the loan is over. */
  async #follow(key: string, job: LentJob): Promise<void> {
    const options = { timeout: LOAN_VISITS.timeoutMs, signal: this.#closed.signal };
    while (this.#jobs.get(key) === job) {
      const { news } = job;
      job.news = undefined;
      try {
        if (await this.#visit(key, job.loan, { news }, options) === false) await this.#takeBack(key, job.loan);
        if (job.news !== undefined) continue;
      } catch (error) {
        // The cluster reports a node that is unreachable.
        this.#shard.retrying(this.#kind, error);
        if (news === "interrupted" || job.news === undefined) job.news = news;
      }
      if (this.#jobs.get(key) === job) await job.sleeper.sleep(this.#shard.clock, LOAN_VISITS.everyMs);
    }
  }

  async #visit(key: string, { id, via }: JobLoan, content: Partial<Visit>, options: SendOptions): Promise<VisitReply> {
    const visit: Visit = { name: "visit", key, loanId: id, ...content };
    return await this.#shard.routes.operate(entityIdOf(this.#kind, via), visit, options) as VisitReply;
  }

  async #takeBack(key: string, { id }: JobLoan): Promise<void> {
    const request: ChangeLoan = { type: "changeLoan", from: id };
    const loan = await this.#shard.actors.send(entityIdOf(this.#kind, key), request, { timeout: Infinity });
    this.update(key, loan as JobLoan | undefined);
  }
}
