/**
 * Checks the risks of a fork against the state of its children, and rejects the fork or warns.
 * @module
 */

import { ignore } from "../../base/waiting/ignore.ts";
import { advisoryWarnings, type DurableEvent } from "../../durable/common/events.ts";
import { entityIdOf, keyOf, kindOf } from "../../store/turn.ts";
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
 * Returns the risks of a fork of the workflow `source` that apply. A child that cannot be reached gets no warning.
 *
 * @throws {Rejection} If the fork is certain to go wrong, or would run a child twice.
 */
export async function checkRisks(client: WorkflowClient, source: string, calls: ForkCalls): Promise<ForkRisk[]> {
  const { risks = [], family } = calls;
  const isInFamily = ({ kind, key }: DurableAddress) => kind === kindOf(source) && family.includes(key);
  const confirmed = await Promise.all(risks.map(async (risk) => {
    if (risk.type !== "claimed-undo" || !risk.isCertain) {
      return await riskApplies(client, risk, isInFamily).catch(ignore("The fork does not depend on this child"));
    }
    if (!await riskApplies(client, risk, isInFamily)) return false;
    return refuseFork(
      `the fork would call /${entityIdOf(risk.child.kind, risk.child.key)} again, with an undo, but an earlier call ` +
        "has claimed that undo. To run that child again, delete() it first; to keep its result, fork from a later step",
    );
  }));
  const applying = risks.filter((_, at) => confirmed[at]);
  for (const risk of applying) {
    if (risk.type !== "second-child" || !risk.isCertain) continue;
    refuseFork(
      `the fork would run /${
        entityIdOf(risk.child.kind, risk.child.key)
      } a second time, as "${risk.newKey}", because ` +
        "that child was started in a step, by another program or before again(). To run it again, delete() it first",
    );
  }
  return applying;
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
