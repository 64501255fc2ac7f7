/**
 * Logs the tells by key that reach no mailbox. Once a tell is at its mailbox, the actor's own node reports a drop.
 *
 * A tell that the other node sends back after its signal has aborted is logged by that node. Two races remain:
 *
 * - If the signal aborts while the tell is already on its way back, only its result, `"aborted"`, shows the loss.
 * - If the connection is lost while a tell waits on the other node, for example at a full mailbox, both nodes report
 *   it. The other node calls it aborted, and gives the connection's error as the cause.
 *
 * @module
 */

import type { ActorRef } from "../../actor/addr.ts";
import { occurrenceOfFailure } from "../../actor/runtime/reporting/occurrences.ts";
import { type Drop, failureOfDrops, type Reports } from "../../actor/runtime/reporting/reports.ts";
import { OwnerLostError } from "../../keyed/errors.ts";
import { sendResultOfError, type ShardTask } from "./shard_task.ts";

/** For each reason, the text that completes the sentence "The tell was dropped, because ...". */
const EXPLANATIONS = {
  timeout: "there was no room or no way to the actor until the timeout of doSend",
  aborted: "the signal of doSend aborted before the message could be delivered",
  full: "no more senders could wait. Await each doSend",
  refused: "the message was refused",
  closed: "the entities were closed before it could be delivered",
  failed: "its delivery failed",
  abandoned: "the connection was lost. Messages that were in flight may have arrived",
} as const;

/** Why a tell has reached no mailbox, or may not have. */
export type LossReason = keyof typeof EXPLANATIONS;

/** Logs a lost tell. It is not passed to `onUnobservedFailure`, which may end the process. */
export function logLostTell(reports: Reports, task: ShardTask, reason: LossReason, cause: unknown): void {
  const { entityId, messageType } = task;
  const id = `/${entityId}`;
  const drop: Drop = { reason, messageType, because: EXPLANATIONS[reason], cause };
  // The log reads only the id of an address.
  const describe = () => occurrenceOfFailure(failureOfDrops({ id } as ActorRef<never>, drop, 1)).describe();
  reports.logOccurrence({ code: "tells-dropped", place: drop.because, variant: id, lost: 1, describe });
}

/** Logs a tell whose attempt has thrown. A timeout is left out, because the tell may still arrive. */
export function logFailedTell(reports: Reports, task: ShardTask, error: unknown): void {
  if (error instanceof OwnerLostError) return logLostTell(reports, task, "abandoned", error);
  const result = sendResultOfError(error, undefined);
  if (result !== "timeout") logLostTell(reports, task, result === "sent" ? "failed" : result, error);
}
