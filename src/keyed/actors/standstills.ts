/**
 * Finds the moving keys whose actors stand still on their earlier node.
 *
 * During a move, senders wait at the full mailbox of the key's next actor. If the previous actor asks such a sender,
 * all three wait for each other. No node sees that cycle, so a standstill counts as one.
 * @module
 */

import type { Clock } from "../../base/clock.ts";
import { waitAtMost } from "../../base/waiting/delay.ts";
import type { KeyLocks, KeyProgress } from "./key_locks.ts";

/** The time between two questions about an actor's progress. */
const POLL_MS = 500;

/** After how many polls without progress an actor stands still. That leaves its ask most of the default timeout. */
const STANDSTILL_POLLS = 2;

/**
 * Resolves with true when the actor of a key's earlier owner has taken no message for a second, or its node cannot
 * tell. Resolves with false when no earlier owner has the key any more. `acquired` ends the pause between two polls.
 */
export async function standsStill(
  entityId: string,
  locks: KeyLocks,
  clock: Clock,
  acquired: Promise<void>,
): Promise<boolean> {
  let last: KeyProgress | undefined;
  let stillPolls = 0;
  while (locks.earlierOwnerOf(entityId) !== undefined) {
    const progress = await locks.progressOf(entityId);
    if (locks.earlierOwnerOf(entityId) === undefined) break;
    stillPolls = progress === last && progress !== "ended" ? stillPolls + 1 : 0;
    if (progress === undefined || stillPolls === STANDSTILL_POLLS) return true;
    last = progress;
    await waitAtMost(clock, POLL_MS, acquired);
  }
  return false;
}
