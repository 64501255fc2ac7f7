/**
 * A terminate does not wait for children, so a workflow's own history may not show that one of them was at an
 * irreversible step. A rerun would start that child anew.
 * @module
 */

import { entityIdOf, type EntryWithDetails, WITH_PENDING_DETAILS, workflow } from "../../entities/spi.ts";
import { READ_TIMEOUT_MS, REPAIRS_AT_ONCE } from "../limits.ts";
import type { ReachedKind } from "./inventory.ts";

type WorkflowAddress = NonNullable<EntryWithDetails["target"]>;

const TIMED = { timeout: READ_TIMEOUT_MS };

/** How much a search reads: the number of descendants, and of the last entries of each history. */
interface Extent {
  readonly descendants: number;
  readonly entries: number | undefined;
}

const WHOLE: Extent = { descendants: Infinity, entries: undefined };

/** The extent for a page, which is read every two seconds. A rerun searches the rest. */
export const GLANCE: Extent = { descendants: 3, entries: 50 };

/** If a workflow was terminated, returns a descendant whose irreversible step has taken effect, or may have. */
export async function irreversibleChildOf(
  { name, view }: ReachedKind,
  key: string,
  extent: Extent = WHOLE,
): Promise<WorkflowAddress | undefined> {
  const root = { kind: name, key };
  const known = new Set([entityIdOf(name, key)]);
  const unread: WorkflowAddress[] = [root];
  const read = async (address: WorkflowAddress): Promise<WorkflowAddress | undefined> => {
    if (!view.isHosted(address.kind)) return undefined;
    const ref = view.entities.at(workflow(address.kind), address.key);
    const { isTerminated, irreversibleStep } = await ref.status(TIMED);
    if (address === root && !isTerminated) return undefined;
    if (address !== root && irreversibleStep !== undefined) return address;
    const from = extent.entries === undefined ? 0 : -extent.entries;
    const history = await ref.history({ from, ...TIMED, ...{ [WITH_PENDING_DETAILS]: true } });
    const entries: readonly EntryWithDetails[] = history?.entries ?? [];
    for (const { kind, target, endedAt, outlook } of entries) {
      if (kind !== "call" || target === undefined) continue;
      if (outlook?.hasLastingEffect) return target;
      const id = entityIdOf(target.kind, target.key);
      if (endedAt !== undefined || known.has(id) || known.size > extent.descendants) continue;
      known.add(id);
      unread.push(target);
    }
    return undefined;
  };
  while (unread.length > 0) {
    const results = await Promise.all(unread.splice(0, REPAIRS_AT_ONCE).map(read));
    const child = results.find((address) => address !== undefined);
    if (child !== undefined) return child;
  }
  return undefined;
}
