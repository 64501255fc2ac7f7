/**
 * Waits until actors have no work. It polls them, so that no message has to update a count.
 * @module
 */

import type { AnyAddr } from "./addr.ts";
import type { Cell } from "./internal/life/cell.ts";
import { isBusy } from "./internal/life/idle_timer.ts";
import { wrongAddressError } from "./internal/sending/method_caller.ts";
import { cellOf, checkTimeout } from "./internal/sending/sending.ts";
import { Delay } from "./internal/waiting/delay.ts";
import { ActorSystem, runtimeOf } from "./system.ts";

/** The time between two checks, and how many actors add a millisecond to it, because a check may visit them all. */
const POLL_MS = 10;
const ACTORS_PER_MS = 500;

/**
 * Waits for a moment at which no actor of a system or a subtree has work. Meanwhile they take messages and restart as
 * usual, so await this before a drain. A handler must not await it for its own actor.
 *
 * **Idle does not mean done.** A timer, a stream, a workflow step or another node may bring more work, so first stop
 * such a source, or await its end. An actor that a failure has ended is idle too.
 *
 * Work is a queued message, a running handler, a piped promise, an open ask, a pending read of a `replyStream`, and a
 * start, restart or stop. While an actor waits, it is polled on the system's clock, so a `ManualClock` must move.
 *
 * @param target A system, or the address of a local actor, which includes its descendants.
 * @param options `timeout` limits the wait, in milliseconds. By default, there is none.
 * @returns `true` once all are idle at the same time, or `false` after the timeout.
 * @throws {TypeError | RangeError} If the target is not local, or the timeout is not a number >= 0.
 *
 * @example
 * ```ts
 * import { ActorSystem, whenIdle } from "@cinema/cinema";
 *
 * const system = new ActorSystem();
 * if (!await whenIdle(system, { timeout: 60_000 })) console.warn("Some actors are still at work");
 * await system.shutdown({ drain: true });
 * ```
 */
export async function whenIdle(
  target: ActorSystem | AnyAddr,
  { timeout = Infinity }: { readonly timeout?: number | undefined } = {},
): Promise<boolean> {
  checkTimeout(timeout);
  const root = cellOf(target);
  const runtime = target instanceof ActorSystem ? runtimeOf(target) : root?.runtime;
  if (runtime === undefined) throw wrongAddressError("wait for", target as AnyAddr, "it is not a local actor");
  const { clock, scheduler, topLevel } = runtime;
  const deadline = clock.now() + timeout;
  for (;;) {
    const { turns } = scheduler;
    // Only in a macrotask of its own is no promise callback about to send a message. The scheduler's pause shares one.
    await clock.yield();
    if (!hasWork(root === undefined ? topLevel.list() : [root])) return true;
    const leftMs = Math.ceil(deadline - clock.now());
    if (leftMs <= 0) return false;
    // Work takes no virtual time, so a test need not move its clock for it.
    if (clock.tickMs === 0 && scheduler.turns !== turns) continue;
    await new Delay(clock, Math.min(leftMs, POLL_MS + Math.floor(runtime.living / ACTORS_PER_MS))).over;
  }
}

/** Whether one of `cells` or their descendants has work. Appends to `cells`, because a tree may be deep. */
function hasWork(cells: Cell[]): boolean {
  for (const cell of cells) {
    if (cell.terminated === undefined && (cell.loop.isInterrupted || cell.isAwaited || isBusy(cell))) return true;
    for (const child of cell.children) cells.push(child);
  }
  return false;
}
