/**
 * Lets an actor by key finish its work before it stops for a move or a close. This is the first phase of a drain, so
 * piped promises, late replies and the messages of its children count as work.
 *
 * Such work may never end, or may need a message that waits for the move. So it gets less time than a handler, and the
 * actor then stops as usual, with its state.
 * @module
 */

import { refuseOutsiders } from "../../actor/runtime/life/drain.ts";
import { STARTS_AFTER } from "../../actor/runtime/life/durable_hooks.ts";
import type { Cell } from "../../actor/runtime/life/cell.ts";
import { endIfTimeFreezes, Finishing } from "../../actor/runtime/life/finishing.ts";
import { withoutRestarts } from "../../actor/supervision.ts";
import { STOP_TIMEOUT_MS } from "../../base/limits.ts";
import { waitAtMost } from "../../base/waiting/delay.ts";

/** The time between two checks of whether an actor has handled its backlog, or waits to restart. */
const POLL_MS = 250;

/**
 * Closes an actor to outsiders, and waits for its work. Resolves with what is left of the actor's `stopTimeout`, if it
 * has one. Returns undefined if there is no work.
 *
 * The wait ends 2.5 s after the backlog, so that the asks which wait for the move do not time out. It takes half of
 * `stopTimeout` and of `closeMs` at most.
 */
export function finishWork(cell: Cell, closeMs: number, isMove: boolean): Promise<number | undefined> | undefined {
  const { runtime } = cell;
  const askTimeoutMs = Math.max(STOP_TIMEOUT_MS, runtime.askTimeoutMs);
  const finishing = Finishing.begin({ runtime, root: cell, askTimeoutMs, isFinal: true });
  if (finishing === undefined) return undefined;
  // A move must not depend on real time in a simulation.
  if (!isMove) endIfTimeFreezes(finishing);
  refuseOutsiders(cell);
  // If this node is the cause of a failure, restarts would fail each queued ask, which the next owner could answer.
  const { strategy } = cell.options;
  if (strategy !== undefined) cell.options = { ...cell.options, strategy: withoutRestarts(strategy) };
  return waitForWork(cell, finishing, closeMs).finally(() => finishing.end());
}

async function waitForWork(cell: Cell, finishing: Finishing, closeMs: number): Promise<number | undefined> {
  const { mailbox, options: { stopTimeout = Infinity }, runtime: { clock } } = cell;
  const backlogEnd = mailbox.taken + cell.queued;
  // As in a stop, the time begins when the actor is allowed to start.
  await cell.options[STARTS_AFTER]?.();
  const startedAt = clock.now();
  const latestAt = startedAt + Math.min(stopTimeout, closeMs) / 2;
  let endsAt = Math.min(latestAt, startedAt + STOP_TIMEOUT_MS / 2);
  while (!finishing.hasEnded && !cell.isStopping && clock.now() < endsAt) {
    await waitAtMost(clock, Math.ceil(Math.min(POLL_MS, endsAt - clock.now())), finishing.done);
    // A stop ends the backoff, and passes the mailbox to the key's next actor.
    if (cell.loop.incarnation === undefined) break;
    const hasBacklog = mailbox.taken - (cell.isBusy ? 1 : 0) < backlogEnd;
    if (hasBacklog) endsAt = Math.min(latestAt, clock.now() + STOP_TIMEOUT_MS / 2);
  }
  return stopTimeout === Infinity ? undefined : Math.max(0, startedAt + stopTimeout - clock.now());
}
