/**
 * The client side of `fork`: checks that the fork can work, and copies the pages of the history.
 * @module
 */

import { randomUuid } from "../../base/random.ts";
import { entityIdOf, keyOf, kindOf } from "../../keyed/entity_id.ts";
import { decodeValue } from "../../store/value/workflow_values.ts";
import type { WorkflowStatus } from "../api/kind.ts";
import type { Entry, Selector } from "../history/commands.ts";
import { type ForkNote, type ForkPage, refuseFork } from "../history/fork.ts";
import type { RepairCondition } from "../index/condition.ts";
import { type HistoryPage, readHistory } from "../index/history_pages.ts";
import type { ForkCalls } from "../journal/fork_calls.ts";
import { afterWrite } from "./after_write.ts";
import type { WorkflowClient } from "./client.ts";
import { checkRisks, warnOfRisks } from "./fork_checks.ts";

/** Forks the workflow `source` to `target`. Returns `false` if that key was started already. */
export async function fork(
  client: WorkflowClient,
  source: string,
  target: string,
  { from, onlyIf }: { readonly from: string | undefined; readonly onlyIf: RepairCondition | undefined },
): Promise<boolean> {
  const origin = { id: randomUuid(), key: keyOf(source) };
  const read = (after: number) => client.operate<ForkPage>(source, { name: "readFork", from, after });
  let page = await client.operate<ForkPage>(source, { name: "readFork", from, after: 0, onlyIf });
  const { endedAt, total, undoable, owner, heard: copied } = page;
  const note = (state: ForkNote["state"]) =>
    client.operate(source, {
      name: "noteFork",
      note: { id: origin.id, to: keyOf(target), state, undoable, copied },
      endedAt,
      onlyIf: state === "begun" ? onlyIf : undefined,
    });
  const readHeader = (entityId: string) =>
    client.operate<HistoryPage | null>(entityId, { name: "history", from: 0, limit: 0 });
  const existing = await readHeader(target);
  if (existing !== null) {
    // An earlier call may have been interrupted before it recorded the fork.
    if (existing.forkOf === origin.key) await note("made");
    return false;
  }
  if (undoable !== undefined && owner !== undefined && await readHeader(entityIdOf(kindOf(source), owner)) === null) {
    refuseFork(
      `"${undoable}" has an undo, and was copied to the deleted fork "${owner}", which may have undone it. ` +
        `Fork from "${undoable}" to run that again`,
    );
  }
  const calls = await client.operate<ForkCalls>(source, { name: "readForkCalls", from, to: keyOf(target) });
  await checkCalls(client, source, calls);
  const risks = await checkRisks(client, source, calls);
  const copy = async (): Promise<boolean> => {
    while (await client.operate<boolean>(target, { name: "writeFork", origin, page: adaptPage(page, calls) })) {
      const after = page.after + page.entries.length;
      if (after === total) return await note("made").then(() => true);
      page = await read(after);
      if (page.endedAt !== endedAt || page.total !== total) refuseFork("it was deleted meanwhile");
    }
    await note("dropped");
    return false;
  };
  await note("begun");
  warnOfRisks(client, source, target, risks);
  const failure = `The fork of /${source} to /${target} has begun. Repeat the call with the same key to complete it`;
  return await afterWrite(copy(), { entityId: source, messageType: "fork" }, failure);
}

/** Gives each copied `receive` the `match` that the fork's code asks for, and marks the outdated starts. */
function adaptPage(page: ForkPage, calls: ForkCalls): ForkPage {
  const matches = new Map(calls.matches?.map(({ name, text }) => [name, text]));
  const outdatedStarts = new Set(calls.outdatedStarts);
  const entries = page.entries.map((entry): Entry => {
    if (!("asked" in entry)) return entry;
    const { asked } = entry;
    if (asked.kind === "receive" && matches.has(asked.name)) {
      return { ...entry, asked: { ...asked, match: decodeValue(matches.get(asked.name)) as Selector["match"] } };
    }
    const isOutdated = asked.kind === "start" && outdatedStarts.has(asked.name);
    return isOutdated ? { ...entry, asked: { ...asked, isOutdated } } : entry;
  });
  return { ...page, entries };
}

/** @throws {Rejection} If a caller or a child of the workflow `source` would make its fork go wrong. */
async function checkCalls(client: WorkflowClient, source: string, calls: ForkCalls): Promise<void> {
  const { repeated, callers, isUndone, family } = calls;
  for (const { kind, key } of callers) {
    const caller = entityIdOf(kind, key);
    if (!await treatsChildAsFailed(client, caller, source, isUndone)) continue;
    refuseFork(
      `its caller /${caller} has received a Rejection from it, or has undone the call, so it would ` +
        `never get the result of the fork. Fork the caller instead`,
    );
  }
  for (const { child, isFirst } of repeated) {
    const entityId = entityIdOf(child.kind, child.key);
    const { kind, parent } = await client.operate<WorkflowStatus>(entityId, { name: "status" });
    // A child that was started elsewhere is shared on purpose, so the fork may reuse its outcome.
    const isOwnChild = parent?.kind === kindOf(source) && family.includes(parent.key);
    if (kind === "none" || !(isFirst || isOwnChild)) continue;
    refuseFork(
      `the fork would call /${entityId} again, and get its old outcome, because a key runs ` +
        "once. To run that child again, delete() it first; to keep its result, fork from a later step",
    );
  }
}

/** Whether a caller treats its child's work as failed or undone. A skipped or dropped call does not count. */
async function treatsChildAsFailed(
  client: WorkflowClient,
  caller: string,
  child: string,
  isUndone: boolean,
): Promise<boolean> {
  const history = await readHistory((range) => client.operate(caller, { name: "history", ...range }), {});
  const call = history?.entries.findLast(({ kind, target }) => {
    return kind === "call" && entityIdOf(target!.kind, target!.key) === child;
  });
  if (call === undefined || call.status === "pending") return isUndone;
  return !["done", "skipped", "dropped"].includes(call.status);
}
