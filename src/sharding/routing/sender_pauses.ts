/**
 * The backpressure of a key that moves.
 *
 * A tell must not wait at the full mailbox of such a key, because that mailbox stands still for the whole move. Its
 * sender may move or close meanwhile, or the key's previous actor may ask that sender. So the mailbox accepts the tell
 * above its capacity, and the sender's node delays the result `"sent"` instead. The tell is safe by then, so the pause
 * can end whenever it would do harm.
 * @module
 */

import type { Cell } from "../../actor/runtime/life/cell.ts";
import { enveloped } from "../../actor/runtime/sending/envelope.ts";
import type { Clock } from "../../base/clock.ts";
import { onAbort } from "../../base/waiting/abort_listeners.ts";
import { Delay, waitAtMost } from "../../base/waiting/delay.ts";
import { isMoving } from "../../keyed/actors/parting_tells.ts";

/** The pause for each tell above the capacity. In a move of 5 s, a sender that awaits each tell adds about 30. */
const MS_PER_EXCESS_TELL = 10;

/** The longest pause, which leaves a request that awaits a tell most of the usual 5 s. */
const PAUSE_MAX_MS = 2_000;

/** How often a paused actor is checked for callers that wait for it. */
const POLL_MS = 50;

/** The sender of a tell that was accepted above the capacity. */
export interface PausedSender {
  /** The actor whose handler has sent the tell, if any. */
  readonly cell: Cell | undefined;
  /** What is left of the tell's timeout. */
  readonly leftMs: number;
  readonly signal: AbortSignal | undefined;
}

/** The senders on this node that pause after a tell to one kind. */
export class SenderPauses {
  readonly #clock: Clock;
  readonly #isClosing: () => boolean;
  /** The pauses of each actor. Those of all other senders have the key `undefined`. */
  readonly #pauses: Map<Cell | undefined, Set<Delay>> = new Map();

  /** `isClosing` says whether this node's actors must finish their work. */
  constructor(clock: Clock, isClosing: () => boolean) {
    this.#clock = clock;
    this.#isClosing = isClosing;
  }

  /** Resolves when a sender may continue, whose receiver has `excess` tells above its capacity. */
  async wait(excess: number, { cell, leftMs, signal }: PausedSender): Promise<void> {
    if (signal?.aborted) return;
    const pause = new Delay(this.#clock, Math.min(excess * MS_PER_EXCESS_TELL, PAUSE_MAX_MS, leftMs));
    const removeAbortListener = signal && onAbort(signal, pause.end);
    const pauses = this.#pauses.get(cell) ?? new Set();
    this.#pauses.set(cell, pauses.add(pause));
    if (cell !== undefined && pauses.size === 1) this.#endOnceNeeded(cell, pauses);
    await pause.over;
    removeAbortListener?.();
    pauses.delete(pause);
    if (pauses.size === 0) this.#pauses.delete(cell);
  }

  /** Ends all pauses. */
  close(): void {
    for (const pauses of this.#pauses.values()) for (const pause of pauses) pause.end();
  }

  async #endOnceNeeded(cell: Cell, pauses: ReadonlySet<Delay>): Promise<void> {
    // Iterating over a set also visits the pauses that are added meanwhile.
    for (const pause of pauses) {
      while (pauses.has(pause)) {
        if (this.#isClosing() || await isNeeded(cell)) pauses.forEach((each) => each.end());
        await waitAtMost(this.#clock, POLL_MS, pause.over);
      }
    }
  }
}

/**
 * Whether an actor must not pause, because it is stopping, or an ask waits for it. The same holds if it keeps a needed
 * actor waiting for room, or a sender on another node, which may be one.
 */
async function isNeeded(sender: Cell): Promise<boolean> {
  const cells = new Set([sender]);
  for (const cell of cells) {
    if (!cell.isAlive || isMoving(cell)) return true;
    const { mailbox, loop: { openAsk } } = cell;
    // Code outside of actors may well ask an importer to run, and await its end.
    const begunAsks = [openAsk, ...mailbox.openAsks ?? []];
    if (begunAsks.some((ask) => ask?.isDone === false && (ask.asker ?? ask.origin) !== undefined)) return true;
    await mailbox.readAll();
    if (mailbox.list().some((entry) => enveloped(entry).ask?.isDone === false)) return true;
    for (let waiter = mailbox.senderQueueIfAny?.first; waiter !== undefined; waiter = waiter.next) {
      if (waiter.isDone) continue;
      if (!waiter.isForRoom || waiter.origin !== undefined) return true;
      if (waiter.from !== undefined) cells.add(waiter.from);
    }
  }
  return false;
}
