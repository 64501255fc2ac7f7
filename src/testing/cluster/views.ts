/**
 * Checks on the views of all nodes of a simulation.
 * @module
 */

import type { MembershipConfig } from "../../../cluster/membership/config.ts";
import { isAlive, type MemberRecord } from "../../../cluster/membership/member.ts";
import { FOUND_CLOSED_MAX } from "../../../cluster/membership/suspicion.ts";
import type { SimulatedHost } from "./host.ts";

/** Whether every running node sees all running nodes as up, and no other node as alive. */
export function hasOneView(running: readonly SimulatedHost[]): boolean {
  const truth = new Map(running.map(({ core: { self } }) => [self.id, self.uid]));
  return running.every(({ core }) => {
    // Compare digests first, which is much cheaper than comparing lists.
    if (core.digest !== running[0]!.core.digest) return false;
    const alive = core.members.filter((member) => isAlive(member));
    if (alive.length !== truth.size - 1) return false;
    return alive.every(({ id, uid, status }) => status === "up" && truth.get(id) === uid);
  });
}

/** Whether each running node's directory lists exactly the actors of the running nodes. */
export function hasOneDirectory(running: readonly SimulatedHost[]): boolean {
  const texts = (core: SimulatedHost["core"]) =>
    [...core.entries()].map(({ name, node, uid, entryUid }) => `${name} ${node} ${uid} ${entryUid}`);
  // A directory lists the node's own actors first.
  const registered = running.flatMap(({ core }) => texts(core).slice(0, core.ownSize));
  const expected = registered.sort().join("\n");
  return running.every(({ core }) => texts(core).sort().join("\n") === expected);
}

/**
 * The most updates that a node may have queued: one per member and one about itself. A suspect adds one per
 * confirmation, one per closed-port report, and one for the node's own repeated report.
 */
export function updatesMax(members: readonly MemberRecord[], { suspicionMult }: MembershipConfig): number {
  const suspected = members.filter(({ status }) => status === "suspect").length;
  const perSuspect = Math.max(0, Math.ceil(suspicionMult) - 2) + FOUND_CLOSED_MAX + 1;
  return members.length + 1 + suspected * perSuspect;
}
