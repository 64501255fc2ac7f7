/**
 * A cancel or a terminate also reaches the children that a workflow waits for, so their changes count as its own.
 * @module
 */

import { entityIdOf, ONLY_IF, workflow } from "../../entities/spi.ts";
import { READ_TIMEOUT_MS, REPAIRS_AT_ONCE } from "../limits.ts";
import type { ReachedKind } from "./inventory.ts";

interface WorkflowAddress {
  readonly kind: string;
  readonly key: string;
}

const TIMED = { timeout: READ_TIMEOUT_MS };

/**
 * Checks the descendants that a workflow waits for. They are other actors, so unlike the workflow itself, they are
 * checked a moment before the repair, and not in its turn.
 *
 * @throws {Rejection} With the code `"condition-unmet"`, if one of them has changed since `seenAt`.
 */
export async function checkChildren({ name, view }: ReachedKind, key: string, seenAt: number): Promise<void> {
  const callsOf = async ({ kind, key }: WorkflowAddress, isRoot = false): Promise<WorkflowAddress[]> => {
    // A workflow that no node hosts makes no progress.
    if (!view.isHosted(kind)) return [];
    const ref = view.entities.at(workflow(kind), key, { [ONLY_IF]: { filter: {}, seenAt } } as object);
    const status = await ref.status(TIMED);
    if (status.kind === "none" || (isRoot && status.waits === undefined)) return [];
    const { entries = [] } = await ref.history(TIMED) ?? {};
    return entries.flatMap(({ kind, status, target }) => kind === "call" && status === "pending" ? target! : []);
  };
  const found = new Set([entityIdOf(name, key)]);
  const isNew = ({ kind, key }: WorkflowAddress) => found.size < found.add(entityIdOf(kind, key)).size;
  const unread = (await callsOf({ kind: name, key }, true)).filter(isNew);
  while (unread.length > 0) {
    const calls = await Promise.all(unread.splice(-REPAIRS_AT_ONCE).map((child) => callsOf(child)));
    for (const child of calls.flat()) if (isNew(child)) unread.push(child);
  }
}
