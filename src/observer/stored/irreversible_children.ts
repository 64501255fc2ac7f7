/**
 * A terminate does not wait for children, so a workflow's own history may not show that one of them was at an
 * irreversible step. A rerun would start that child anew.
 * @module
 */

import { entityIdOf, type EntryWithDetails, WITH_PENDING_DETAILS, workflow } from "../../entities/spi.ts";
import { READ_TIMEOUT_MS } from "../limits.ts";
import type { ReachedKind } from "./inventory.ts";

type WorkflowAddress = NonNullable<EntryWithDetails["target"]>;

const TIMED = { timeout: READ_TIMEOUT_MS };

/** If a workflow was terminated, returns a descendant whose irreversible step has taken effect, or may have. */
export async function irreversibleChildOf(
  { name, view }: ReachedKind,
  key: string,
): Promise<WorkflowAddress | undefined> {
  const root = { kind: name, key };
  // A map also iterates over the entries that are added meanwhile.
  const found = new Map<string, WorkflowAddress>([[entityIdOf(name, key), root]]);
  for (const address of found.values()) {
    if (!view.isHosted(address.kind)) continue;
    const ref = view.entities.at(workflow(address.kind), address.key);
    const { isTerminated, irreversibleStep } = await ref.status(TIMED);
    if (address === root && !isTerminated) return undefined;
    if (address !== root && irreversibleStep !== undefined) return address;
    const history = await ref.history({ ...TIMED, ...{ [WITH_PENDING_DETAILS]: true } });
    const entries: readonly EntryWithDetails[] = history?.entries ?? [];
    for (const { kind, target, endedAt, outlook } of entries) {
      if (kind !== "call" || target === undefined) continue;
      if (outlook?.hasLastingEffect) return target;
      if (endedAt === undefined) found.set(entityIdOf(target.kind, target.key), target);
    }
  }
  return undefined;
}
