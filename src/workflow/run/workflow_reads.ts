/**
 * Reads a workflow's status, its result, and its reply to a message, on the node that owns its shard.
 * @module
 */

import type { SendOptions } from "../../actor/addr.ts";
import type { RemoteAskOptions } from "../../actor/runtime/sending/ask.ts";
import { waitAtMost } from "../../base/waiting/delay.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import { cellOf } from "../../actor/runtime/sending/sending.ts";
import { notStoredError } from "../../durable/actor/turn/turn_errors.ts";
import { largeActors } from "../../durable/memory/memory_pressure.ts";
import type { WorkflowStatus } from "../api/kind.ts";
import type { StepResult } from "../history/commands.ts";
import { hasResult, holdOf, phaseOf } from "../history/lifecycle.ts";
import { deletedError, TOMBSTONE_ID } from "../history/retention.ts";
import { statusOf } from "../history/status.ts";
import type { Summary } from "../history/summary.ts";
import { replyIdOf, SUMMARY_REQUEST } from "../journal/requests.ts";
import type { Workflows } from "./workflows.ts";

/**
 * How many reads of a reply may fail, a second apart, before the ask fails. Without a limit, a persistent store error
 * would hang the ask.
 */
const REPLY_READS_MAX = 60;

/** How long a status waits for the code to react to a repair. Only the replay of a long history takes longer. */
export const STATUS_CATCH_UP_MS = 2_000;

/** What the sender of a message gets if the code never replies to it. */
const NO_REPLY: StepResult = { refusal: { text: "The workflow has ended, or begun again, without a reply" } };

/** Waits briefly until the code has reacted to everything that is stored. */
export async function catchUp(host: Workflows, key: string): Promise<void> {
  const caughtUp = host.runs.get(key)?.caughtUp();
  if (caughtUp !== undefined) await waitAtMost(host.clock, STATUS_CATCH_UP_MS, caughtUp);
}

export async function readStatus(host: Workflows, key: string, options?: RemoteAskOptions): Promise<WorkflowStatus> {
  let summary = await readSummaryOf(host, key, options);
  if (
    holdOf(summary) !== undefined && !host.runs.lent.has(key) &&
    (host.runs.get(key)?.held ?? host.runs.parking.get(key)) === undefined
  ) {
    // An earlier process put the workflow on hold. Run it first, because this process may have fixed code.
    if (!host.runs.active.has(key)) host.runs.wake(key);
    await host.runs.get(key)?.caughtUp();
    summary = await host.runs.send(key, SUMMARY_REQUEST);
  }
  return statusOf(summary, host.runs.get(key)?.held ?? holdOf(summary));
}

/** Reads a workflow's summary. In low memory, a large history that was loaded only for this is unloaded again. */
export async function readSummaryOf(host: Workflows, key: string, options?: SendOptions): Promise<Summary> {
  const { actors } = host.shard;
  const entityId = host.entityIdOf(key);
  const wasLoaded = actors.running(entityId) !== undefined;
  const summary = await host.runs.send(key, SUMMARY_REQUEST, options);
  const journal = wasLoaded ? undefined : actors.running(entityId);
  if (journal !== undefined) largeActors.dismiss(cellOf(journal)!);
  return summary;
}

export async function wasDeleted(host: Workflows, entityId: string): Promise<boolean> {
  const tombstone = await host.shard.store.answered(entityId, TOMBSTONE_ID).catch(
    ignore("The wait goes on, as for a new key"),
  );
  return tombstone !== undefined && tombstone.until > host.shard.now();
}

/** The summary, if it has a result. Throws if the workflow was deleted. */
export async function summaryWithResult(host: Workflows, key: string): Promise<Summary | undefined> {
  // On a shared store, reading the summary costs a round trip, which delays the workflow's next commit.
  if (host.runs.get(key)?.isBeforeResult) return undefined;
  const summary = await host.runs.send(key, SUMMARY_REQUEST);
  if (phaseOf(summary) !== "unstarted") return hasResult(summary) ? summary : undefined;
  const entityId = host.entityIdOf(key);
  if (await wasDeleted(host, entityId)) throw deletedError(entityId);
  return undefined;
}

/** The reply to an ask, or undefined while it is pending. `reads` counts the failures of one wait. */
export async function readReply(
  host: Workflows,
  key: string,
  ticket: number,
  reads: { failed: number },
): Promise<StepResult | undefined> {
  if (await host.runs.send(key, { type: "isPending", ticket })) return undefined;
  const entityId = host.entityIdOf(key);
  const row = await host.shard.store.answered(entityId, replyIdOf(ticket)).catch((cause) => {
    if (++reads.failed === REPLY_READS_MAX) throw cause;
    // After a `NotStoredError`, the wait looks again.
    throw notStoredError(entityId, { type: "isPending" }, { kind: "refused", cause });
  });
  return row === undefined ? NO_REPLY : JSON.parse(row.answer);
}
