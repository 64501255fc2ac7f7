/**
 * Lets the program's ordinary actors finish their work before the entities close, because that work may call them.
 * @module
 */

import { STOP_TIMEOUT_MS } from "../../base/limits.ts";
import { waitAtMost } from "../../base/waiting/delay.ts";
import type { Cell } from "../../actor/runtime/life/cell.ts";
import { LABEL } from "../../actor/runtime/life/durable_hooks.ts";
import { cellsOf, endIfTimeFreezes, Finishing } from "../../actor/runtime/life/finishing.ts";
import { currentSender } from "../../actor/runtime/sending/sender.ts";
import { type ActorSystem, runtimeOf } from "../../actor/system.ts";

/**
 * Waits for up to `waitMs`, and resolves with whether the work is finished. The actors keep running afterwards. Returns
 * undefined if there is nothing to wait for.
 */
export function finishOwnActors(system: ActorSystem, waitMs: number): Promise<boolean> | undefined {
  const runtime = runtimeOf(system);
  // An actor that closes the entities would wait for itself, and for each actor that waits for it.
  if (currentSender()?.runtime === runtime || runtime.hasFinishedWork) return undefined;
  const askTimeoutMs = STOP_TIMEOUT_MS;
  const finishing = Finishing.begin({ runtime, skips: belongsToKey, askTimeoutMs, isFinal: false });
  if (waitMs === 0) finishing?.end();
  else if (finishing !== undefined) {
    endIfTimeFreezes(finishing);
    const waited = waitMs === Infinity
      ? whileBacklogShrinks(finishing)
      : waitAtMost(system.clock, waitMs, finishing.done);
    waited.then(() => finishing.end());
  }
  return finishing?.done;
}

/** Takes the place of a time limit, so that work which never ends cannot hold a close up for ever. */
async function whileBacklogShrinks(finishing: Finishing): Promise<void> {
  const { scope, done } = finishing;
  for (let before = Infinity; !finishing.hasEnded;) {
    const backlog = cellsOf(scope).reduce(
      (sum, cell) => sum + cell.queued + (cell.mailboxIfAny?.waitingMessages ?? 0),
      0,
    );
    if (backlog >= before) return;
    before = backlog;
    await waitAtMost(scope.runtime.clock, STOP_TIMEOUT_MS, done);
  }
}

/** Whether an actor is one by key, or a descendant of one. */
function belongsToKey(cell: Cell): boolean {
  while (cell.parent !== undefined) cell = cell.parent;
  return cell.options[LABEL] !== undefined;
}
