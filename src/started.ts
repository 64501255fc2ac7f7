/**
 * Waits for the start of an actor.
 * @module
 */

import type { AnyAddr } from "./addr.ts";
import { CinemaError } from "./errors.ts";
import type { Cell } from "./internal/life/cell.ts";
import { addStartWait } from "./internal/life/start_wait.ts";
import { noteWait } from "./internal/sending/deadlocks.ts";
import { wrongAddressError } from "./internal/sending/method_caller.ts";
import { currentSender } from "./internal/sending/sender.ts";
import { cellOf, checkTimeout } from "./internal/sending/sending.ts";
import { onAbort } from "./internal/waiting/abort_listeners.ts";
import { SupervisorStrategy } from "./supervision.ts";

/**
 * Waits until a local actor's `started` hook has returned, through all restarts that its strategy allows. Await it for
 * each child in the parent's `started` to start a tree in order. Those children must not ask the parent while they
 * start. In a handler, catch its error, or one child that cannot start fails its parent.
 *
 * @param addr The address of a local actor.
 * @param options `timeout`, in milliseconds, and `signal` end the wait, but not the actor. By default, there is no
 * limit. An actor should pass `ctx.signal`, unless it waits for its own child.
 * @returns The same address.
 * @throws {CinemaError} After the timeout, if the actor has ended, or if its parent is about to stop or restart. That
 * includes a shutdown. If there was a failure, it is the `cause`. An aborted `signal` throws its reason instead.
 * @throws {TypeError | RangeError} If the address is not local, or the timeout is not a number >= 0.
 *
 * @example
 * ```ts
 * import { ActorSystem, MethodActor, whenStarted } from "@cinema/cinema";
 *
 * class Part extends MethodActor {}
 *
 * await using system = new ActorSystem();
 * for (const name of ["database", "listener"]) await whenStarted(system.spawn(() => new Part(), { name }));
 * ```
 */
export async function whenStarted<A extends AnyAddr>(
  addr: A,
  options: { readonly timeout?: number | undefined; readonly signal?: AbortSignal | undefined } = {},
): Promise<A> {
  const { timeout = Infinity, signal } = options;
  checkTimeout(timeout);
  const cell = cellOf(addr);
  if (cell === undefined) throw wrongAddressError("wait for", addr, "it is not a local actor");
  const { promise, resolve, reject } = Promise.withResolvers<A>();
  const check = () => {
    const error = obstacleOf(cell);
    if (error !== undefined) reject(error);
    else if (hasStarted(cell)) resolve(addr);
  };
  const parentSignal = cell.parent?.loop.incarnation?.ownSignal;
  const subscriptions = [
    signal && onAbort(signal, () => reject(signal.reason)),
    parentSignal && onAbort(parentSignal, check),
    cell.parent && addStartWait(cell.parent, check),
    addStartWait(cell, check),
  ];
  const timeOut = () => reject(startError(cell, `it has not started within ${timeout} ms`));
  const timer = timeout === Infinity ? undefined : cell.runtime.timers.schedule(timeout, timeOut);
  // As for an ask, the deadlock detector then admits the actor's tells to the waiter's full mailbox.
  const wait = { to: cell, isDone: false, isForRoom: false, timeoutMs: timeout };
  const waiter = currentSender(signal);
  if (waiter !== undefined) noteWait(waiter, wait);
  check();
  try {
    return await promise;
  } finally {
    wait.isDone = true;
    timer?.cancel();
    for (const unsubscribe of subscriptions) unsubscribe?.();
  }
}

/** Why an actor will not run, if so. A busy parent ends its children only after its handler, which may wait here. */
function obstacleOf(cell: Cell): CinemaError | undefined {
  const { parent, terminated } = cell;
  if (terminated !== undefined) return startError(cell, `it has ended (${terminated.reason})`, terminated.error);
  if (!parent?.isBusy) return undefined;
  const { control, incarnation } = parent.loop;
  // With this cause, the error does not count as a failure of the parent.
  if (incarnation?.isAborted) return startError(cell, "its parent is ending", incarnation.ownSignal.reason);
  if (control?.failure === undefined || parent.options.strategy === SupervisorStrategy.resume) return undefined;
  return startError(cell, "its parent has failed", control.failure.error);
}

/** Whether `started` has returned, and no restart has overtaken it. A step that stops itself there has started too. */
function hasStarted({ loop: { incarnation, stop } }: Cell): boolean {
  if (!incarnation?.hasStarted) return false;
  return stop === undefined ? !incarnation.isAborted : stop.reason === "stopped";
}

function startError({ id }: Cell, why: string, cause?: unknown): CinemaError {
  return new CinemaError(`Cannot wait for the start of ${id}: ${why}`, cause === undefined ? {} : { cause });
}
