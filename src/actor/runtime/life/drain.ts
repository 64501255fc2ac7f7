/**
 * A drain: a system or a subtree first finishes its work (`finishing.ts`), and then its actors stop in order. Each of
 * them still handles its mailbox, which may have filled again.
 *
 * | when                       | what happens                                                    |
 * | -------------------------- | --------------------------------------------------------------- |
 * | no actor has work          | the first phase ends                                            |
 * | a tenth of the time passes | the queued messages count as the backlog, also those passed on  |
 * | half of the time passes    | the first phase ends, unless that backlog still shrinks         |
 * | a handler uses up its time | the first phase does not wait for it                            |
 * | the first phase is over    | actors with such a handler are stopped ahead of their turn      |
 * | the deadline passes        | all actors that have work are stopped together                  |
 * @module
 */

import type { ClockTimer } from "../../../base/clock.ts";
import { STOP_TIMEOUT_MS } from "../../../base/limits.ts";
import { currentSender } from "../sending/sender.ts";
import type { Cell } from "./cell.ts";
import { LABEL } from "./durable_hooks.ts";
import { cellsOf, endIfTimeFreezes, Finishing, hasWork, isFinishing } from "./finishing.ts";
import type { Runtime } from "./runtime.ts";
import { countStopRequest, tellStopping } from "./stopping.ts";

/** The most time in milliseconds that an overdue handler has to react to its signal. */
const ABORT_GRACE_MS = 250;

/** The shortest time between two checks of an actor that is between two handlers. */
const RECHECK_MS = 10;

/** The share of the first phase in which the actors pass their backlog on, as from a parent to its workers. */
const PASSING_SHARE = 0.2;

/** The share of a shutdown's timeout that is kept for the `stopped` hooks, if there are any. */
const HOOKS_SHARE = 0.2;

/** What a drain covers, and its limits in milliseconds. */
interface DrainOptions {
  /** The root of a subtree; undefined for the whole system. */
  readonly root?: Cell;
  readonly timeoutMs: number;
  /** When the work must be over, if the caller needs more of the timeout than the `stopped` hooks do. */
  readonly workMs?: number;
  /** The time for each handler of the root, in place of its `stopTimeout`. */
  readonly rootMs?: number | undefined;
}

/** Half of a timeout. If there is none, the default stop timeout takes its place. */
function halfOf(timeoutMs: number): number {
  return timeoutMs === Infinity ? STOP_TIMEOUT_MS : timeoutMs / 2;
}

/** The time that a drain with this timeout gives each handler of an actor without a `stopTimeout`. */
export function handlerMsOf(timeoutMs: number): number {
  return Math.max(STOP_TIMEOUT_MS, halfOf(timeoutMs));
}

/** How long before the end of a limit the signal aborts, so that a handler can end and `stopped` still runs. */
function graceOf(limitMs: number): number {
  return Math.min(ABORT_GRACE_MS, Math.floor(limitMs / 20));
}

/** Enforces the time limits of a drain, with one timer. */
export class Drain {
  readonly finishing: Finishing;
  readonly #options: DrainOptions;
  readonly #startedAt: number;
  /** For each actor with a backlog, the value of `mailbox.taken` at which it has handled that. */
  #backlogs: (readonly [Cell, number])[] = [];
  /** The size that the backlog must fall below, for the first phase to be extended. */
  #backlog = 0;
  /** When the backlog is noted for the second and last time. */
  #passedOnMs: number;
  /** How long the first phase may last. */
  #finishingMs: number;
  #timer: ClockTimer | undefined;

  /** Begins the first phase; returns undefined if no actor has work. */
  static begin(runtime: Runtime, options: DrainOptions): Drain | undefined {
    const { root, timeoutMs } = options;
    const finishing = Finishing.begin({ runtime, root, askTimeoutMs: handlerMsOf(timeoutMs), isFinal: true });
    return finishing && new Drain(finishing, options);
  }

  private constructor(finishing: Finishing, options: DrainOptions) {
    this.finishing = finishing;
    this.#options = options;
    endIfTimeFreezes(finishing);
    this.#startedAt = finishing.scope.runtime.clock.now();
    this.#finishingMs = halfOf(options.timeoutMs);
    this.#passedOnMs = this.#finishingMs * PASSING_SHARE;
    this.#noteBacklog();
    this.#check();
    finishing.done.then(() => this.#check());
  }

  /** Milliseconds since the drain began. */
  get passedMs(): number {
    return this.finishing.scope.runtime.clock.now() - this.#startedAt;
  }

  /** Cancels the timer. */
  close(): void {
    this.#timer?.cancel();
  }

  #check(): void {
    this.close();
    const { finishing, passedMs } = this;
    const { root, timeoutMs, workMs, rootMs } = this.#options;
    const cells = cellsOf(finishing.scope);
    const waitsForHooks = root === undefined && cells.some((cell) => cell.loop.incarnation?.actor.stopped);
    const keptMs = waitsForHooks ? Math.min(timeoutMs * HOOKS_SHARE, STOP_TIMEOUT_MS) : graceOf(timeoutMs);
    const deadlineMs = workMs ?? timeoutMs - keptMs;
    const handlerMs = handlerMsOf(timeoutMs);
    const isOver = passedMs >= deadlineMs;
    // The work of others may need an actor whose handler is overdue, such as one with a short `stopTimeout`.
    const areOthersWorking = !isOver && (!finishing.hasEnded || root?.isBusy || root?.queued);
    let nextMs = Math.min(handlerMs - ABORT_GRACE_MS, deadlineMs - passedMs);
    for (const cell of cells) {
      if (cell.loop.stop?.drain === false || cell.loop.incarnation?.isClosed) continue;
      const limitMs = (cell === root ? rootMs : undefined) ?? cell.options.stopTimeout ?? handlerMs;
      const graceMs = graceOf(isOver && root === undefined ? Math.min(limitMs, timeoutMs) : limitMs);
      let leftMs = limitMs - graceMs - Math.min(passedMs, cell.isBusy ? cell.busyMs! : 0);
      const isSpared = leftMs <= 0 && cell !== root && areOthersWorking;
      if (isSpared) finishing.skipHandlerOf(cell);
      if (isSpared || !cell.isBusy) leftMs = Math.max(limitMs - graceMs, RECHECK_MS);
      // The deadline of a subtree is its root's. The handlers of descendants keep their own stop timeouts.
      const isDescendant = root !== undefined && cell !== root;
      if (leftMs <= 0) this.#cutShort(cell, graceMs);
      else if (isOver && hasWork(cell, finishing.scope)) this.#cutShort(cell, isDescendant ? undefined : graceMs);
      else nextMs = Math.min(nextMs, leftMs);
    }
    if (isOver) return finishing.end();
    if (passedMs >= this.#passedOnMs) {
      this.#passedOnMs = Infinity;
      this.#noteBacklog();
    }
    if (passedMs >= this.#finishingMs) {
      const backlog = this.#countBacklog();
      const isShrinking = backlog > 0 && backlog < this.#backlog;
      this.#backlog = backlog;
      this.#finishingMs = isShrinking ? passedMs + STOP_TIMEOUT_MS : Infinity;
      if (!isShrinking) finishing.end();
    }
    nextMs = Math.min(nextMs, this.#passedOnMs - passedMs, this.#finishingMs - passedMs);
    // A rounding error may leave a delay that is too small to move a virtual clock.
    this.#timer = finishing.scope.runtime.clock.schedule(Math.ceil(nextMs), () => this.#check());
  }

  #noteBacklog(): void {
    this.#backlogs = cellsOf(this.finishing.scope).filter(({ queued }) => queued > 0)
      .map((cell) => [cell, cell.mailbox.taken + cell.queued + cell.mailbox.waitingMessages]);
    this.#backlog = Math.max(this.#backlog, this.#countBacklog());
  }

  #countBacklog(): number {
    let count = 0;
    for (const [{ queued, isBusy, mailbox }, end] of this.#backlogs) {
      // The message of a running handler was taken, but is not handled yet.
      if (queued > 0 || isBusy) count += Math.max(0, end - mailbox.taken + (isBusy ? 1 : 0));
    }
    return count;
  }

  #cutShort(cell: Cell, graceMs: number | undefined): void {
    const { root } = this.#options;
    const reason = root === undefined ? "shutdown" : cell === root ? "stopped" : "parent";
    // The first request makes the reports name the drain.
    cell.requestStop(reason, { drain: true, timeout: Infinity });
    cell.requestStop(reason, { timeout: graceMs });
  }
}

/** Drains an actor and its descendants. From now on, the actor takes messages only from those. */
export async function drainSubtree(root: Cell, timeout: number | undefined): Promise<void> {
  const limitMs = timeout ?? root.options.stopTimeout;
  const options = { root, timeoutMs: limitMs ?? Infinity, rootMs: timeout };
  const drain = root.isStopping ? undefined : Drain.begin(root.runtime, options);
  if (drain !== undefined) {
    refuseOutsiders(root);
    await drain.finishing.done;
    if (limitMs !== undefined) timeout = Math.max(0, limitMs - drain.passedMs);
  }
  root.requestStop("stopped", { drain: root.needsDrain, timeout });
  await root.closed;
  drain?.close();
}

/** From now on, the actor takes messages only from itself and its descendants. */
export function refuseOutsiders(root: Cell): void {
  root.isAlive = false;
  countStopRequest();
  let waiter = root.mailboxIfAny?.senderQueueIfAny?.first;
  while (waiter !== undefined) {
    const { next } = waiter;
    if (!waiter.isTurn && !waiter.isDone && !takesFrom(root, waiter.from)) waiter.leave("closed");
    waiter = next;
  }
  tellStopping(root.addr);
}

/** Whether an actor that is closed to others takes a message from `sender`, because both finish their work together. */
export function takesFrom(cell: Cell, sender: Cell | undefined): boolean {
  if (cell.loop.stop?.isCutOff) cutOff(sender);
  if (cell.isStopping) return false;
  while (sender !== undefined && sender !== cell) sender = sender.parent;
  return sender !== undefined;
}

/**
 * Call it when a send is refused because its client, node or entities have closed. The sender's next jobs would be half
 * done too, so its drain ends after the current handler, and so do the drains of the actors that then send to it.
 */
export function cutOff(sender: Cell | undefined = currentSender()): void {
  // The host of an actor by key decides when that actor stops.
  if (sender === undefined || sender.options[LABEL] !== undefined) return;
  if (sender.loop.incarnation?.isClosed !== false || !(sender.loop.stop?.drain ?? isFinishing(sender))) return;
  const isShutdown = sender.runtime.finishings?.has(undefined);
  sender.requestStop(isShutdown ? "shutdown" : "stopped", { drain: true });
  // Unlike a plain stop, this aborts no signal, so that the handler can undo its half of the job.
  Object.assign(sender.loop.stop!, { drain: false, isCutOff: true });
}
