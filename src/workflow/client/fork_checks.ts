/**
 * Checks the risks of a fork against the state of its children, and rejects the fork or warns.
 * @module
 */

import { textOf } from "../../base/data/error_text.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import { advisoryWarnings, type DurableEvent } from "../../keyed/events.ts";
import { entityIdOf, keyOf, kindOf } from "../../keyed/entity_id.ts";
import type { WorkflowStatus } from "../api/kind.ts";
import { refuseFork } from "../history/fork.ts";
import { type ForkRisk, textOfRisk } from "../history/fork_risks.ts";
import type { DurableAddress } from "../history/watcher.ts";
import type { HistoryPage } from "../index/history_pages.ts";
import type { ForkCalls } from "../journal/fork_calls.ts";
import type { WorkflowClient } from "./client.ts";

/** How long `fork()` waits for the state of a child that is at risk. */
const LOOKUP_TIMEOUT_MS = 5_000;

/**
 * Returns the risks of a fork of the workflow `source` that apply.
 *
 * @throws {Rejection} If the fork is certain to go wrong, or would run a child twice. It also throws if that depends on
 * a child which cannot be reached. Any other unreachable child gets no warning.
 */
export async function checkRisks(client: WorkflowClient, source: string, calls: ForkCalls): Promise<ForkRisk[]> {
  const { risks = [], family } = calls;
  const isInFamily = ({ kind, key }: DurableAddress) => kind === kindOf(source) && family.includes(key);
  const confirmed = await Promise.all(risks.map(async (risk) => {
    const applies = riskApplies(client, risk, isInFamily);
    if (!("isCertain" in risk && risk.isCertain)) {
      return await applies.catch(ignore("The fork does not depend on this child"));
    }
    const child = entityIdOf(risk.child.kind, risk.child.key);
    const refuseUnread = (error: unknown) =>
      refuseFork(
        `its child /${child} cannot be read, so the fork might run it twice. Make sure that a process hosts ` +
          `"${risk.child.kind}", and try again (${textOf(error)})`,
      );
    if (!await applies.catch(refuseUnread)) return false;
    if (risk.type === "second-child") {
      refuseFork(
        `the fork would run /${child} a second time, as "${risk.newKey}", because that child was started in a step, ` +
          "by another program or before again(). To run it again, delete() it first",
      );
    }
    return refuseFork(
      `the fork would call /${child} again, with an undo, but an earlier call ` +
        "has claimed that undo. To run that child again, delete() it first; to keep its result, fork from a later step",
    );
  }));
  return risks.filter((_, at) => confirmed[at]);
}

/** Emits one `"warning"` for each type of risk of the fork from `source` to `target`. */
export function warnOfRisks(client: WorkflowClient, source: string, target: string, risks: readonly ForkRisk[]): void {
  for (const [first, ...others] of Map.groupBy(risks, ({ type }) => type).values()) {
    const text = textOfRisk(first!, keyOf(target), others.length);
    const event: DurableEvent = { kind: "warning", workflow: kindOf(source), key: keyOf(source), text };
    advisoryWarnings.add(event);
    client.emit(event);
  }
}

async function riskApplies(
  client: WorkflowClient,
  risk: ForkRisk,
  isInFamily: (workflow: DurableAddress) => boolean,
): Promise<boolean> {
  if (risk.type === "held") return true;
  // Ignore a command that a workflow sends to itself, because it does not involve a child.
  if (isInFamily(risk.child)) return false;
  const entityId = entityIdOf(risk.child.kind, risk.child.key);
  const options = { timeout: LOOKUP_TIMEOUT_MS };
  const { kind, parent } = await client.operate<WorkflowStatus>(entityId, { name: "status" }, options);
  if (kind === "none" || kind === "undone") return false;
  if (risk.type === "old-key") return kind !== "done";
  const isOwnChild = parent !== undefined && isInFamily(parent);
  // The fork repeats the command that has started its own child, so a second run is what the operator has asked for.
  if (risk.type === "second-child" && isOwnChild && risk.earlierRoundsUntil === undefined) return false;
  if (risk.type === "claimed-undo" && !isOwnChild) return false;
  const page = await client.operate<HistoryPage | null>(entityId, { name: "history", from: 0, limit: 0 }, options);
  if (risk.type === "second-child") {
    const startedAt = page?.startedAt ?? Infinity;
    // A child often begins in the same millisecond as the command that starts it.
    return isOwnChild ? startedAt < risk.earlierRoundsUntil! : startedAt <= risk.forkedAt;
  }
  return kind === "done" && (page?.endedAt ?? Infinity) <= (risk.endedBy ?? Infinity);
}
