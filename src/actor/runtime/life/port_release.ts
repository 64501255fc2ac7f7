/**
 * Lets a restarted actor listen on its predecessor's port. Deno frees the port of a closed listener only when the event
 * loop has polled its pending accept, so a restart that has closed a listener yields first, unless it has a backoff.
 * No other restart may yield: the actor would miss what is published meanwhile, and its children would be absent.
 * A listener that was not attached directly is unknown here, so a start that finds its port in use is repeated once.
 *
 * The restart does not await the stream's `cancel`, because that of a generator or of a `tee` may never finish. An
 * actor that ends does not yield, because a shutdown would then need macrotasks for each of its actors.
 * @module
 */

import type { Clock } from "../../../base/clock.ts";
import { addCancellation } from "./cancellation.ts";
import type { Cell } from "./cell.ts";

/** Records the streams that the end of an incarnation is about to cancel. */
export function recordCancelledStreams({ loop }: Cell, streams: readonly { readonly isListener: boolean }[]): void {
  for (const { isListener } of streams) {
    loop.requests.hasCancelledStream = true;
    loop.requests.mustAwaitPort ||= isListener;
  }
}

/** Tells the parent of an ending actor about its cancelled streams, if the parent ends too or is about to fail. */
export function passOnCancelledStreams({ parent, loop: { control, stop } }: Cell): void {
  if (parent === undefined || control === undefined) return;
  if (stop?.reason !== "escalated" && !stop?.escalatesAtLimit && !parent.loop.incarnation?.isAborted) return;
  parent.loop.requests.hasCancelledStream ||= control.hasCancelledStream;
  parent.loop.requests.mustAwaitPort ||= control.mustAwaitPort;
  for (const cancellation of control.cancellations ?? []) addCancellation(parent, cancellation);
}

/** Returns whether actors that restart together must wait for a port, and records a wait that they skip. */
export function claimPortWait(cells: readonly Cell[]): boolean {
  if (cells.some(({ loop }) => loop.control?.mustAwaitPort)) return true;
  if (cells.some(({ loop }) => loop.control?.hasCancelledStream)) {
    for (const { loop } of cells) loop.requests.hasSkippedWait = true;
  }
  return false;
}

/** Whether an error, or its cause, says that a port is in use. */
function isPortInUse(error: unknown): boolean {
  try {
    const errors = [error, (error as Error).cause] as ({ name?: unknown; code?: unknown } | undefined)[];
    return errors.some((each) => each?.name === "AddrInUse" || each?.code === "EADDRINUSE");
  } catch {
    // Anything may have been thrown, even an object that cannot be read.
    return false;
  }
}

/** Whether the actor or one of its ancestors satisfies the predicate. */
function someUpwards(cell: Cell, predicate: (cell: Cell) => boolean): boolean {
  for (let at: Cell | undefined = cell; at !== undefined; at = at.parent) if (predicate(at)) return true;
  return false;
}

/**
 * Records a failure, and returns whether to repeat the start instead of applying the strategy. Only the first of
 * consecutive port conflicts is repeated, because a port that stays in use belongs to another program.
 */
export function claimRepeatedStart(cell: Cell, error: unknown): boolean {
  const { requests, incarnation } = cell.loop;
  const isConflict = isPortInUse(error);
  // Make up for a skipped wait, or the conflicts of a listener that opens after `started` would use up all restarts.
  if (isConflict && someUpwards(cell, ({ loop }) => loop.control?.hasSkippedWait === true)) {
    requests.mustAwaitPort = true;
  }
  const isFirst = !requests.wasPortInUse;
  requests.wasPortInUse = isConflict && !incarnation?.hasStarted;
  // A suspended actor restarts with its group anyway.
  if (!requests.wasPortInUse || !isFirst || requests.suspension !== undefined) return false;
  const mayHavePredecessor = someUpwards(cell, ({ loop }) => loop.restarts > 0);
  return mayHavePredecessor && restartsAfterRelease(cell);
}

/** Resolves when the event loop has polled the cancelled accepts. The first yield may resolve before that poll. */
export async function waitForRelease(clock: Clock): Promise<void> {
  await clock.yield();
  await clock.yield();
}

/** Whether a restart goes on after it has waited for a port or a cancellation. A drain still needs an instance. */
export function restartsAfterRelease(cell: Cell): boolean {
  const { stop } = cell.loop;
  return stop === undefined || (stop.drain && cell.queued > 0);
}
