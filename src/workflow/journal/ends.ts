/**
 * Removes what is no longer needed: the history of a workflow that has ended, the whole workflow, or the messages for a
 * workflow that never started.
 * @module
 */

import { Rejection } from "../../values/rejection.ts";
import { RETRY } from "../../keyed/limits.ts";
import { isUnderWay, phaseOf } from "../history/lifecycle.ts";
import { retentionMsOf, tombstoneOf } from "../history/retention.ts";
import { interruptedIdempotencyRecords } from "../history/step_idempotency.ts";
import { HISTORY_KEPT_MS } from "../limits.ts";
import { deleteOutput } from "./output_tokens.ts";
import type { Forget } from "./requests.ts";
import type { JournalTurn } from "./turn.ts";
import { reportUnreceived } from "./unreceived.ts";
import { sendOutcomeToWatcher } from "./watchers.ts";

/**
 * Deletes a workflow that has ended. Returns `false` if it has not begun.
 *
 * @throws {Rejection} If it is under way.
 */
export function deleteWorkflow({ ctx, host, history }: JournalTurn): boolean {
  if (phaseOf(history) === "unstarted") return false;
  if (isUnderWay(history)) {
    throw new Rejection("Cannot delete the workflow: it has not ended. Cancel or terminate it first");
  }
  if (history.closing !== undefined) {
    throw new Rejection("Cannot delete the workflow: one of its transactions is still open. Try again later");
  }
  ctx.deleteIdempotencyRecords(interruptedIdempotencyRecords(history));
  ctx.delete();
  deleteOutput(ctx, host.name, history);
  ctx.open("mark the deletion").answered = tombstoneOf(ctx.now);
  host.deleted(ctx.key, "deleted");
  return true;
}

/**
 * Sets the timer that purges an ended workflow. The timer waits at most 30 days at a time, so that a deployment which
 * shortens `keep` also takes effect for this workflow.
 */
export function scheduleRetentionTimer({ ctx, host, history }: JournalTurn, endedAt: number): void {
  const leftMs = endedAt + (retentionMsOf(history, host.keep) ?? HISTORY_KEPT_MS) - ctx.now;
  const message: Forget = { type: "forget", endedAt: history.endedAt === undefined ? endedAt : undefined };
  ctx.runLater(Math.min(leftMs, HISTORY_KEPT_MS), message);
}

/** Handles the retention timer: purges an ended workflow or its history, or the data of an unstarted one. */
export function handleRetentionTimer(turn: JournalTurn, request: Forget): void {
  const { ctx, history, host } = turn;
  if (phaseOf(history) === "unstarted") return expireUnstartedWorkflow(turn);
  const keep = retentionMsOf(history, host.keep);
  const endedAt = history.endedAt ?? request.endedAt ?? ctx.now - HISTORY_KEPT_MS;
  // A deployment may have changed `keep` since the timer was set.
  if (endedAt + (keep ?? HISTORY_KEPT_MS) > ctx.now) return scheduleRetentionTimer(turn, endedAt);
  if (history.closing !== undefined) return ctx.runLater(RETRY.maxMs, request);
  if (keep !== undefined) return void deleteWorkflow(turn);
  ctx.deleteIdempotencyRecords(interruptedIdempotencyRecords(history));
  turn.persist({ type: "forgotten" });
  ctx.compact();
}

/** Deletes the messages for a workflow that never started, and notifies their senders or reports them. */
function expireUnstartedWorkflow(turn: JournalTurn): void {
  const { ctx, host, history } = turn;
  for (const watcher of Object.values(history.watchers ?? {})) {
    sendOutcomeToWatcher(ctx, host.name, watcher, { refusal: { text: "The workflow was never started" } });
  }
  reportUnreceived(turn, history.inbox);
  ctx.delete();
  host.wakeAskers(ctx.key);
}
