/**
 * Waits until actors have no work. The wait polls them, so that no message has to update a count.
 * @module
 */

import type { AnyAddr } from "./addr.ts";
import type { Cell } from "./runtime/life/cell.ts";
import { isWorking } from "./runtime/life/pending_work.ts";
import { IdleWait } from "./runtime/sending/idle_wait.ts";
import { currentSender } from "./runtime/sending/sender.ts";
import { cellOf, checkTimeout } from "./runtime/sending/sending.ts";
import { sleep } from "../base/waiting/delay.ts";
import { ActorSystem, runtimeOf } from "./system.ts";
import { refuseUnknown } from "../base/options/check_options.ts";

/** The time between two checks in a small system. */
const POLL_MS = 10;

/** A check may visit every actor, so this many actors add a millisecond to the time between two checks. */
const ACTORS_PER_MS = 100;

/** The options of {@linkcode whenIdle}. */
export interface WhenIdleOptions {
  /**
   * The time in milliseconds after which the wait resolves with `false`. The actors keep running.
   *
   * @default {Infinity}
   */
  readonly timeout?: number | undefined;
}

/**
 * Waits for a moment at which no actor of a system or a subtree has work. Unlike in a drain, the actors keep running
 * afterwards.
 *
 * An actor has work while it starts, restarts or stops, and while it has a queued message, a running handler, a piped
 * promise, an unanswered ask or a pending read of a `replyStream`. So a handler must not wait for its own actor.
 *
 * **Idle does not mean done.** A timer, a stream, a workflow step or another node may bring more work, so first stop
 * such a source, or await its end. An actor that a failure has ended is idle too, and so is one that has returned
 * a `LateReply` to a tell.
 *
 * The actors are polled on the system's clock. If a handler sleeps or does I/O, a `ManualClock` must be advanced.
 *
 * @param target A system, or the address of a local actor to wait only for that actor and its descendants.
 * @param options `timeout` limits the wait. By default, there is no limit.
 * @returns `true` once all those actors are idle at the same time, or `false` after the timeout.
 * @throws {TypeError} If `target` is neither a system nor the address of a local actor, or `options` is not an
 * object.
 * @throws {RangeError} If `timeout` is not a number >= 0.
 *
 * @example
 * ```ts
 * import { ActorSystem, type ContextOf, MethodActor, tell, whenIdle } from "@cinema/cinema";
 * import { assertEquals } from "@std/assert";
 *
 * const sent: string[] = [];
 * class Mailer extends MethodActor {
 *   async mail({ to }: { to: string }, ctx: ContextOf<Mailer>): Promise<void> {
 *     await ctx.sleep(10);
 *     sent.push(to);
 *   }
 * }
 *
 * const system = new ActorSystem();
 * await tell(system.spawn(() => new Mailer())).mail({ to: "ada" });
 * if (!await whenIdle(system, { timeout: 60_000 })) console.warn("Some actors are still at work");
 * assertEquals(sent, ["ada"]);
 * await system.shutdown();
 * ```
 */
export async function whenIdle(target: ActorSystem | AnyAddr, options?: WhenIdleOptions): Promise<boolean> {
  refuseUnknown({ call: "whenIdle()", names: ["timeout"] }, options);
  checkTimeout(options?.timeout);
  const root = cellOf(target);
  const runtime = target instanceof ActorSystem ? runtimeOf(target) : root?.runtime;
  if (runtime === undefined) {
    throw new TypeError(
      "Cannot wait until the target is idle: it is neither an ActorSystem nor the address of a local actor. " +
        "Pass the address that spawn() or spawnChild() returned. " +
        "For a pool, an actor by key or a remote actor, pass its system, in the process or thread that runs it",
    );
  }
  const { clock, scheduler, topLevel } = runtime;
  const deadline = clock.now() + (options?.timeout ?? Infinity);
  // A handler that awaits its whole system waits for itself, which no capacity in its mailbox could resolve.
  const waiter = root && currentSender();
  const wait = waiter && new IdleWait(waiter, clock);
  let busy: Cell | undefined;
  try {
    for (;;) {
      const turnsBefore = scheduler.turns;
      // Each check needs a macrotask of its own, or it could fall between a reply and the message that the asker sends
      // next. `scheduler.pause()` would share its macrotask with the actors.
      await clock.yield();
      // While the actor that the last check found still has work, no other needs a visit.
      if (busy === undefined || !isUnfinished(busy)) busy = findBusy(root === undefined ? topLevel.list() : [root]);
      if (busy === undefined) return true;
      const leftMs = Math.ceil(deadline - clock.now());
      if (leftMs <= 0) return false;
      // Handlers take no virtual time, so a test need not advance its clock while they make progress.
      const isVirtualTime = clock.tickMs === 0;
      if (isVirtualTime && scheduler.turns !== turnsBefore) continue;
      wait?.noteIfStuck(busy);
      const pollMs = POLL_MS + Math.floor(runtime.living / ACTORS_PER_MS);
      await sleep(clock, Math.min(leftMs, pollMs));
    }
  } finally {
    wait?.end();
  }
}

/** Finds an actor with work among `queue` and its descendants. A tree may be too deep for recursion. */
function findBusy(queue: Cell[]): Cell | undefined {
  for (const cell of queue) {
    if (isUnfinished(cell)) return cell;
    for (const child of cell.children) queue.push(child);
  }
  return undefined;
}

/** Whether an actor has work, is starting or restarting, or has a stop or failure that waits for its turn. */
function isUnfinished(cell: Cell): boolean {
  return cell.terminated === undefined && (cell.loop.isInterrupted || cell.loop.stage !== "running" || isWorking(cell));
}
