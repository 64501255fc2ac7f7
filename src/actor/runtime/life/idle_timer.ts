/**
 * Implements `idleTimeout`, which ends an actor that gets no messages.
 * @module
 */

import type { ClockTimer } from "../../../base/clock.ts";
import type { Wrapper } from "../sending/envelope.ts";
import { openAsksOf } from "../sending/ask.ts";
import type { Cell } from "./cell.ts";
import { AFTER_TURN, IS_NEEDED, LABEL } from "./durable_hooks.ts";

/** Stops an idle actor. Messages do not reset the timer: they only record the time, which it checks when it fires. */
export class IdleTimer {
  readonly #cell: Cell;
  readonly #timeoutMs: number;
  #idleSince = 0;
  #timer: ClockTimer | undefined;

  /** Prepares a timer; {@linkcode touch} starts it. */
  constructor(cell: Cell, timeoutMs: number) {
    this.#cell = cell;
    this.#timeoutMs = timeoutMs;
  }

  /** Records activity of the actor. */
  touch(): void {
    this.#idleSince = this.#cell.runtime.scheduler.recentTime();
    if (this.#timer === undefined && this.#timeoutMs !== Infinity) this.#arm(this.#timeoutMs);
  }

  /** Leaves the last `ms` out of the idle time, because no message could reach the actor. */
  discount(ms: number): void {
    this.#idleSince = Math.min(this.#idleSince + ms, this.#cell.runtime.clock.now());
  }

  /** Records a finished turn as activity, unless it was a tick of the actor's own timer. */
  ranAfter({ turn, ask }: Pick<Wrapper, "turn" | "ask">): void {
    if (!turn?.isTick) this.touch();
    else if (this.#leftMs() <= 0) {
      // Check between two ticks, because each regular check could meet one.
      this.cancel();
      this.#arm(0);
    }
    // Called from here so that the run loop needs no extra check for actors without this hook.
    if (ask === undefined) this.#cell.options[AFTER_TURN]?.(this.#cell.options[LABEL]!);
  }

  cancel(): void {
    this.#timer?.cancel();
  }

  #arm(ms: number): void {
    // A closure would take twice the memory.
    this.#timer = this.#cell.runtime.timers.schedule(ms, this.#check.bind(this));
  }

  #leftMs(): number {
    return this.#idleSince + this.#timeoutMs - this.#cell.runtime.clock.now();
  }

  #check(): void {
    const cell = this.#cell;
    if (!cell.isAlive) return;
    const leftMs = this.#leftMs();
    if (hasWork(cell)) this.#arm(this.#timeoutMs);
    else if (leftMs > 0) this.#arm(leftMs);
    else if (cell.loop.incarnation!.awaitsTimer || cell.options[IS_NEEDED]?.(cell)) this.#arm(this.#timeoutMs);
    else stopIfIdle(cell);
  }
}

/** Stops an actor unless it has work. From then on senders get "closed", so no message is silently lost. */
export function stopIfIdle(cell: Cell): void {
  if (hasWork(cell)) return;
  cell.requestStop("stopped", { drain: true });
  cell.loop.stop!.wasIdle = true;
}

/** Whether an actor that has not ended has work, or is starting or restarting. */
export function hasWork(cell: Cell): boolean {
  if (cell.isBusy || cell.queued > 0 || cell.loop.stage !== "running") return true;
  const { pipes, replyReads } = cell.loop.incarnation!;
  return openAsksOf(cell) + pipes + replyReads > 0;
}
