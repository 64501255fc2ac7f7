/**
 * Waits for the start of an actor. The wait only observes, and its outcome never depends on who calls it.
 * @module
 */

import type { AnyAddr } from "./addr.ts";
import { CinemaError } from "../base/cinema_error.ts";
import type { Cell } from "./runtime/life/cell.ts";
import { isFailure } from "./runtime/life/control_requests.ts";
import { addStartWait } from "./runtime/life/start_wait.ts";
import { noteWait } from "./runtime/sending/deadlocks.ts";
import { currentSender } from "./runtime/sending/sender.ts";
import { cellOf, checkTimeout } from "./runtime/sending/sending.ts";
import { onAbort } from "../base/waiting/abort_listeners.ts";
import { SupervisorStrategy } from "./supervision.ts";
import { refuseUnknown } from "../base/options/check_options.ts";

/** The options of {@linkcode whenStarted}. They end only the wait: the actor continues to start. */
export interface WhenStartedOptions {
  /**
   * The time in milliseconds after which the wait rejects with a {@linkcode CinemaError}.
   *
   * @default {Infinity}
   */
  readonly timeout?: number | undefined;
  /**
   * Rejects the wait with the signal's reason. An actor that waits for anything but its own child should pass
   * `ctx.signal`, or `ctx.stopping` in its `started` hook, so that the wait does not delay its stop.
   */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Waits until a local actor's `started` hook has returned, through all restarts that its strategy allows. If the actor
 * is already running, the wait resolves immediately. A hook that calls `ctx.stop()` counts as a successful start,
 * but only if the wait began before the actor ended. So if you spawn several actors at once, wait for them with
 * `Promise.all(addrs.map((addr) => whenStarted(addr)))` instead of one by one.
 *
 * To start a supervision tree in order, await this for each child in the parent's `started`. The parent takes no
 * message meanwhile, so a starting child must not ask it. If you wait in a handler, catch the error, or one child that
 * cannot start fails its parent.
 *
 * @param addr The address that `spawn` or `spawnChild` has returned.
 * @param options `timeout` and `signal` limit the wait. By default, there is no limit.
 * @returns The same address.
 * @throws {CinemaError} After the timeout, if the actor has ended, or if its parent is about to stop or restart, as in
 * a shutdown. If a failure has led to that, it is the error's `cause`.
 * @throws {TypeError} If `addr` is not the address of a local actor, or `options` is not an object.
 * @throws {RangeError} If `timeout` is not a number >= 0.
 *
 * @example
 * ```ts
 * import { ActorSystem, type ContextOf, MethodActor, whenStarted } from "@cinema/cinema";
 * import { assert } from "@std/assert";
 *
 * let isConnected = false;
 * class Database extends MethodActor {
 *   override async started(ctx: ContextOf<Database>): Promise<void> {
 *     await ctx.sleep(10);
 *     isConnected = true;
 *   }
 * }
 *
 * await using system = new ActorSystem();
 * await whenStarted(system.spawn(() => new Database()), { timeout: 60_000 });
 * assert(isConnected);
 * ```
 */
export async function whenStarted<A extends AnyAddr>(addr: A, options?: WhenStartedOptions): Promise<A> {
  refuseUnknown({ call: "whenStarted()", names: ["timeout", "signal"] }, options);
  const { timeout = Infinity, signal } = options ?? {};
  checkTimeout(timeout);
  const cell = cellOf(addr);
  if (cell === undefined) {
    throw new TypeError(
      "Cannot wait for a start: the argument is not the address of a local actor. " +
        "Pass the address that spawn() or spawnChild() returned. " +
        "For a pool, wait for each worker. For an actor by key or a remote actor, await an ask instead",
    );
  }
  const { promise, resolve, reject } = Promise.withResolvers<A>();
  const check = (): void => {
    const error = whyCannotStart(cell);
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
  const timeOut = (): void => reject(startError(cell, `it has not started within ${timeout} ms`));
  const timer = timeout === Infinity ? undefined : cell.runtime.timers.schedule(timeout, timeOut);
  // The deadlock detector treats this wait like an ask, so the actor's tells get into the waiter's full mailbox.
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

/**
 * The error that ends the wait, if the actor has ended or its parent is about to end it. A busy parent ends its
 * children only after its current handler or hook. That may be the one that waits, so the wait has to end first.
 */
function whyCannotStart(cell: Cell): CinemaError | undefined {
  const { parent, terminated } = cell;
  const parentIncarnation = parent?.loop.incarnation;
  // With the reason of one of the parent's signals as its cause, an error does not count as a failure of the parent.
  if (terminated !== undefined) {
    const cause = isFailure(terminated.reason) ? terminated.error : parentIncarnation?.stopping.reason;
    return startError(cell, `it has ended (${terminated.reason})`, cause);
  }
  if (!parent?.isBusy) return undefined;
  if (parentIncarnation?.isAborted) return startError(cell, "its parent is ending", parentIncarnation.ownSignal.reason);
  const parentFailure = parent.loop.control?.failure;
  if (parentFailure === undefined || parent.options.strategy === SupervisorStrategy.resume) return undefined;
  return startError(cell, "its parent has failed", parentFailure.error);
}

/** Whether `started` has returned, even with a call of `ctx.stop()`, and no restart or failure has overtaken it. */
function hasStarted({ loop: { incarnation, stop } }: Cell): boolean {
  if (!incarnation?.hasStarted) return false;
  return stop === undefined ? !incarnation.isAborted : stop.reason === "stopped";
}

function startError({ id }: Cell, why: string, cause?: unknown): CinemaError {
  return new CinemaError(`Cannot wait for the start of ${id}: ${why}`, cause === undefined ? {} : { cause });
}
