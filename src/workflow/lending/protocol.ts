/**
 * Lends one job of a queue to a worker with room, if the job's own worker is full or is closing.
 *
 * Only the job's `Run` moves. Its journal stays in _the job's shard_, which goes on taking the job's messages, timers
 * and cancellations. The run lives in a shard of the idle worker, the _borrower_, like one of that shard's own. So the
 * borrower's claim, lease and drain apply to it, and the job's shard is free to move or to fail.
 *
 * 1. The job's shard asks the idle worker for an _invitation_. Only one claim of one shard can use it, once.
 * 2. It stops the job's run, in which no work has begun, and stores the invitation as the job's `loan`. From now on,
 *    each run in the job's shard stops at its first read.
 * 3. It _visits_ the borrower's shard: when the history changes, and once a second. The first visit starts the run.
 * 4. The run sends its requests to the journal, which refuses them once the loan is over.
 * 5. The loan ends with the job, or when the borrower gives the job back, or when the owner of the borrower's shard
 *    replies that it does not have the job. That reply is final, because nothing but the invitation starts a loan.
 *
 * No timeout ends a loan. While the two nodes cannot reach each other, the job waits, and repeats no step.
 * @module
 */

import type { JobLoan } from "../../durable/shard/features.ts";
import { newClaimId } from "../../keyed/claim_id.ts";
import { LOAN_INVITATIONS_MAX } from "../limits.ts";
import type { WorkflowOperation } from "../run/operations.ts";

/** The request of the job's shard to the borrower's shard. */
export interface Visit {
  readonly name: "visit";
  readonly key: string;
  readonly loanId: string;
  /** Set if the history has changed. `"interrupted"` keeps steps from starting until the run has read the change. */
  readonly news?: "changed" | "interrupted" | undefined;
  /** An operation that needs the job's run. */
  readonly operation?: WorkflowOperation | undefined;
}

/** `false` if the shard does not have the job, and never will under this loan. */
export type VisitReply = false | { readonly result?: unknown };

/** The unused invitations of one kind in this process. */
export class Invitations {
  /** The id of the claim that may use each, oldest first. */
  readonly #claims: Map<string, string> = new Map();

  /** Invites jobs to the shard of the key `via`, for as long as this process has that shard under `claimId`. */
  issue(via: string, claimId: string, count: number): JobLoan[] {
    const ids = Array.from({ length: Math.min(count, LOAN_INVITATIONS_MAX) }, () => newClaimId());
    for (const id of ids) this.#claims.set(id, claimId);
    for (const id of this.#claims.keys()) if (this.#claims.size > LOAN_INVITATIONS_MAX) this.#claims.delete(id);
    return ids.map((id) => ({ id, via }));
  }

  /** Uses up an invitation. Returns whether it was valid. */
  use(id: string, claimId: string): boolean {
    const isValid = this.#claims.get(id) === claimId;
    this.#claims.delete(id);
    return isValid;
  }
}
