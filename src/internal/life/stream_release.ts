/**
 * Lets a restarted actor listen on its predecessor's port. Deno frees the port of a closed listener only when the event
 * loop has polled its pending accept, so a restart that has cancelled a stream yields first, unless it has a back-off.
 *
 * The restart does not await the stream's `cancel`, because that of a generator or of a `tee` may never finish. An
 * actor that ends does not yield, because a shutdown would then need macrotasks for each of its actors.
 * @module
 */

import type { Clock } from "../../clock.ts";
import type { Cell } from "./cell.ts";

/** Whether the end of the actor's last incarnation has cancelled a stream, its own or a descendant's. */
export function hasCancelledStream(cell: Cell): boolean {
  return cell.loop.control?.hasCancelledStream === true;
}

/** Tells the parent of an ending actor about a cancelled stream, if the parent ends too or is about to fail. */
export function passOnCancelledStream(cell: Cell): void {
  const { parent, loop } = cell;
  if (parent === undefined || !hasCancelledStream(cell)) return;
  if (loop.stop?.reason === "escalated" || parent.loop.incarnation?.isAborted) {
    parent.loop.lane.hasCancelledStream = true;
  }
}

/** Resolves when the event loop has polled its sockets. The first yield may end before the poll. */
export async function waitForRelease(clock: Clock): Promise<void> {
  await clock.yield();
  await clock.yield();
}

/** Whether a restart goes on after {@linkcode waitForRelease}. A drain that began meanwhile still needs an instance. */
export function restartsAfterRelease(cell: Cell): boolean {
  const { stop } = cell.loop;
  return stop === undefined || (stop.drain && cell.queued > 0);
}
