/**
 * Stores which shard runs a lent job, and lets no other write its history; see `lending/protocol.ts`.
 * @module
 */

import { hasResult, workStateOf } from "../history/lifecycle.ts";
import { changeJob } from "./jobs.ts";
import { tryDeliverMessage } from "./messages.ts";
import type { ChangeLoan, FromBorrower } from "./requests.ts";
import type { JournalTurn } from "./turn.ts";

/** Begins, passes on or ends a loan, unless the job has another loan than the sender believes. */
export function changeLoan(turn: JournalTurn, { from, to }: Omit<ChangeLoan, "type">): void {
  const { job } = turn.history;
  if (job === undefined || job.loan?.id !== from) return;
  const loan = to === undefined || turn.host.owns(to.via) ? undefined : to;
  if (loan?.id !== from) changeJob(turn, { loan });
  // A postponed job that still has its slots can use them on the borrower.
  const isPostponed = job.state === "working" && workStateOf(turn.history) === undefined;
  if (loan !== undefined && isPostponed) turn.change(() => turn.host.admission.admit(turn));
  // A message may have waited for a reaction of the previous run.
  tryDeliverMessage(turn);
}

/** Handles a request of a borrower with `handle`. Returns `false` if its loan is over. */
export function serveBorrower(
  turn: JournalTurn,
  { loanId }: FromBorrower,
  handle: () => unknown,
): false | { readonly value: unknown } {
  const { history, history: { job, round, version }, host, ctx } = turn;
  if (job?.loan?.id !== loanId) return false;
  host.heardFromBorrower(ctx.key, job.loan);
  const value = handle();
  // After `again`, the job runs the newest code of this node, which the borrower may lack.
  if (history.round !== round && history.version !== version) changeLoan(turn, { from: loanId });
  if (hasResult(history)) host.wakeResultWaiters(ctx.key);
  return { value };
}
