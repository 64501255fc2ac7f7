/**
 * The first phase of a drain: the actors run as usual until none of them has work. So the order of spawning does not
 * matter, children can tell their parents, and a failed actor restarts.
 *
 * Timers and attached streams may never end, so they pause meanwhile, unless an awaited reply may depend on them. A
 * handler may depend on one too, for example by writing into another actor's stream. So when some work has stood still
 * for a second, the timers and streams of the idle actors run again.
 * @module
 */

import type { ClockTimer } from "../../../base/clock.ts";
import { STANDSTILL_MS } from "../../../base/limits.ts";
import { watchFrozenTime } from "../../../base/waiting/frozen_time.ts";
import type { PendingAsk } from "../sending/ask.ts";
import { runningCell } from "../sending/sender.ts";
import { firstWaitOf } from "../sending/waits.ts";
import type { Cell } from "./cell.ts";
import { LABEL, STARTS_AFTER } from "./durable_hooks.ts";
import type { Runtime } from "./runtime.ts";

/** The actors that are to finish their work. */
export interface Scope {
  readonly runtime: Runtime;
  /** The root of a subtree; undefined for the whole system. */
  readonly root?: Cell | undefined;
  /** Whether an actor is left out. */
  readonly skips?: (cell: Cell) => boolean;
  /** An open `LateReply` is work if its ask has at most this timeout. A longer one is taken for a long poll. */
  readonly askTimeoutMs: number;
  /** Whether the actors stop afterwards. */
  readonly isFinal: boolean;
}

/** The part of the incarnation by which a drain pauses a timer or a stream. */
export interface SourceHost {
  /** Whether any drain is in its first phase. Check it first, to save the closure for `pauseSource`. */
  readonly mayPauseSources: boolean;
  /** Returns true if the source has to pause. `resume` is called if it may continue. */
  pauseSource(resume: () => void): boolean;
}

/** Counts the actors that have work, and ends when there is none. */
export class Finishing {
  readonly scope: Scope;
  readonly #done: PromiseWithResolvers<boolean> = Promise.withResolvers();
  readonly #working: Set<Cell> = new Set();
  /** The open asks that are work. They are counted one by one, because an actor may have very many. */
  readonly #asks: Set<PendingAsk> = new Set();
  /** The open asks and the actors with a read of a `replyStream`, whose replies any timer or stream may bring. */
  readonly #replying: Set<PendingAsk | Cell> = new Set();
  /** The actors whose ask may have turned into a long poll in the current turn of its receiver. */
  readonly #askers: Cell[] = [];
  /** The running handlers that have used up their time. */
  readonly #overdue: WeakSet<object> = new WeakSet();
  /** The callbacks that continue the paused timers and streams, with their actors. */
  #paused: (readonly [Cell, () => void])[] = [];
  /** The actors whose timers and streams pause no more. */
  readonly #unpaused: Set<Cell> = new Set();
  #standstillTimer: ClockTimer | undefined;
  #state: "waiting" | "confirming" | "ended" = "waiting";

  /** Begins the phase; returns undefined if no actor has work. */
  static begin(scope: Scope): Finishing | undefined {
    return someCell(scope, (cell) => hasWork(cell, scope)) ? new Finishing(scope) : undefined;
  }

  protected constructor(scope: Scope) {
    this.scope = scope;
    const all = scope.runtime.finishings ??= new Map();
    all.set(scope.root, [...all.get(scope.root) ?? [], this]);
    for (const cell of cellsOf(scope)) {
      this.#count(cell);
      for (const ask of cell.mailboxIfAny?.openAsks ?? []) this.countAsk(ask);
    }
  }

  /** Resolves when the phase ends, with whether all work was finished. */
  get done(): Promise<boolean> {
    return this.#done.promise;
  }

  /** Whether the phase is over. */
  get hasEnded(): boolean {
    return this.#state === "ended";
  }

  /** Waits no longer for an actor's running handler, nor for the messages behind it. */
  skipHandlerOf(cell: Cell): void {
    if (cell.loop.openTurn !== undefined) this.#overdue.add(cell.loop.openTurn);
    this.update(cell);
  }

  /** Counts an actor again, because it has begun to wait or has ended. */
  update(cell: Cell): void {
    this.#count(cell);
    for (const asker of this.#askers.splice(0)) if (this.#working.has(asker)) this.#count(asker);
    if (this.isIdle && this.#state === "waiting") this.#confirm();
  }

  /** Counts an ask whose handler has returned a `LateReply`, or that has settled since. */
  countAsk(ask: PendingAsk): void {
    const isWork = !ask.isDone && ask.timeoutMs <= this.scope.askTimeoutMs;
    setMember(this.#asks, ask, isWork);
    const asker = ask.isDone ? undefined : ask.asker;
    if (asker !== undefined) this.#askers.push(asker);
    this.#setReplying(ask, isWork || asker !== undefined);
  }

  /** Keeps `resume` for later, unless timers and streams may run. */
  pause(cell: Cell, resume: () => void): boolean {
    if (this.#replying.size > 0 || this.#unpaused.has(cell)) return false;
    this.#paused.push([cell, resume]);
    this.#standstillTimer ??= this.scope.runtime.clock.schedule(STANDSTILL_MS, () => this.#checkForStandstill());
    return true;
  }

  /** Ends the phase. Further calls do nothing. */
  end(isFinished = false): void {
    if (this.#state === "ended") return;
    this.#state = "ended";
    this.#standstillTimer?.cancel();
    const { runtime, root, isFinal } = this.scope;
    const all = runtime.finishings!;
    const others = all.get(root)!.filter((other) => other !== this);
    if (others.length > 0) all.set(root, others);
    else all.delete(root);
    if (all.size === 0) runtime.finishings = undefined;
    if (!isFinal) this.#resumeSources();
    this.#done.resolve(isFinished);
  }

  /** Whether no work is left, as far as it was counted. */
  protected get isIdle(): boolean {
    return this.#working.size + this.#asks.size === 0;
  }

  #count(cell: Cell): void {
    const { incarnation, openTurn } = cell.loop;
    setMember(this.#working, cell, hasWorkBesidesAsks(cell, this.scope) && !this.#overdue.has(openTurn!));
    this.#setReplying(cell, cell.terminated === undefined && (incarnation?.replyReads ?? 0) > 0);
  }

  #setReplying(subject: PendingAsk | Cell, isReplying: boolean): void {
    setMember(this.#replying, subject, isReplying);
    if (isReplying) this.#resumeSources();
  }

  #resumeSources(): void {
    const paused = this.#paused;
    this.#paused = [];
    for (const [, resume] of paused) resume();
  }

  #checkForStandstill(): void {
    this.#standstillTimer = undefined;
    if ([...this.#working].some((cell) => cell.isBusy ? cell.busyMs! >= STANDSTILL_MS : cell.queued === 0)) {
      for (const [cell] of this.#paused) if (!this.#working.has(cell)) this.#unpaused.add(cell);
    }
    // The other sources pause again, which starts the next check.
    this.#resumeSources();
  }

  /** An actor is counted only once it has run, so the count may miss a message that is on its way. */
  async #confirm(): Promise<void> {
    this.#state = "confirming";
    // The check must not fall between a reply and the message that the asker sends next.
    await this.scope.runtime.clock.yield();
    if (this.#state !== "confirming") return;
    this.#state = "waiting";
    if (!this.isIdle) return;
    for (const cell of cellsOf(this.scope)) this.#count(cell);
    if (this.isIdle) this.end(true);
  }
}

/** Ends a phase when a test no longer advances its time, because its time limit would then never pass. */
export function endIfTimeFreezes(finishing: Finishing): void {
  finishing.done.then(watchFrozenTime(finishing.scope.runtime, () => finishing.end()));
}

function setMember<T>(set: Set<T>, value: T, isMember: boolean): void {
  if (isMember) set.add(value);
  else set.delete(value);
}

/** The phases in progress that wait for an actor. */
export function finishingsOf(cell: Cell): Finishing[] {
  const all = cell.runtime.finishings;
  if (all === undefined) return [];
  const found = all.get(undefined)?.filter(({ scope }) => !scope.skips?.(cell)) ?? [];
  // A shutdown alone need not walk up a tree, which may be deep.
  if (all.size === 1 && all.has(undefined)) return found;
  for (let at: Cell | undefined = cell; at !== undefined; at = at.parent) found.push(...all.get(at) ?? []);
  return found;
}

/** Call it when an actor may have finished its work. It is small, because each turn may end with it. */
export function noteProgress(cell: Cell): void {
  if (cell.runtime.finishings !== undefined) updateAll(cell);
}

function updateAll(cell: Cell): void {
  for (const finishing of finishingsOf(cell)) finishing.update(cell);
}

/** Call it when an ask is held open for a `LateReply`, and when it settles. */
export function noteOpenAsk(ask: PendingAsk): void {
  if (ask.to.runtime.finishings === undefined) return;
  for (const finishing of finishingsOf(ask.to)) finishing.countAsk(ask);
}

/** Whether an actor is in the first phase of a drain. */
export function isFinishing(cell: Cell): boolean {
  return finishingsOf(cell).some(({ scope }) => scope.isFinal);
}

/** Whether `matches` holds for an actor of a scope. Visits each actor once, parents first, and without recursion. */
function someCell({ runtime, root, skips }: Scope, matches: (cell: Cell) => boolean): boolean {
  const families = root === undefined ? [runtime.topLevel] : [];
  const visit = (cell: Cell): boolean => {
    if (cell.childrenIfAny !== undefined) families.push(cell.childrenIfAny);
    return !skips?.(cell) && matches(cell);
  };
  if (root !== undefined && visit(root)) return true;
  for (const family of families) {
    for (let cell = family.first(1).at(0); cell !== undefined; cell = cell.youngerSibling) if (visit(cell)) return true;
  }
  return false;
}

/** The actors of a scope, parents first. */
export function cellsOf(scope: Scope): Cell[] {
  const cells: Cell[] = [];
  someCell(scope, (cell) => {
    cells.push(cell);
    return false;
  });
  return cells;
}

/** Whether a drain waits for an actor. */
export function hasWork(cell: Cell, scope: Scope): boolean {
  for (const ask of cell.mailboxIfAny?.openAsks ?? []) if (ask.timeoutMs <= scope.askTimeoutMs) return true;
  return hasWorkBesidesAsks(cell, scope);
}

/** A restart for which no message waits may never end, so it is no work. */
function hasWorkBesidesAsks(cell: Cell, { askTimeoutMs }: Scope): boolean {
  if (cell.terminated !== undefined) return false;
  const { incarnation, control, restarts } = cell.loop;
  if (cell.queued > 0 || cell.isStopping || cell === runningCell()) return true;
  if (restarts > 0 && !incarnation?.hasStarted) return false;
  if (control?.failure !== undefined) return true;
  if (cell.loop.openTurn !== undefined) return !cell.isOnlyStarting && !awaitsLongPoll(cell, askTimeoutMs);
  if (incarnation === undefined || incarnation.isClosed) return false;
  if (!incarnation.hasBegun) return cell.options[STARTS_AFTER] === undefined;
  return incarnation.pipes > 0;
}

/** Whether a handler awaits a `LateReply` that is no work. Those of actors by key are, because a commit sends them. */
function awaitsLongPoll(cell: Cell, askTimeoutMs: number): boolean {
  const ask = firstWaitOf(cell) as Partial<PendingAsk> | undefined;
  if (!ask?.hasBegun || ask.timeoutMs! <= askTimeoutMs) return false;
  return ask.to!.loop.openAsk !== ask && ask.to!.options[LABEL] === undefined;
}
