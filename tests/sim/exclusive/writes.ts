/**
 * Checks what happens to each message.
 *
 * - No message is handled twice. An acknowledged one was handled, and a "not-delivered" one was not.
 * - Without kills and partitions, each sent tell is handled, unless its actor stops itself or fails.
 * - Until a split, each sender's messages to a key are handled in order, apart from the known limit below.
 *
 * @module
 */

import type { Life, Lives } from "./lives.ts";
import type { Incarnation, Scene } from "./scene.ts";

/** A known limit: after a move, a sender waits only this long for its messages in flight to the previous owner. */
const IN_FLIGHT_WAIT_MS = 1_000;

/** The record of one tell or ask. */
export interface Write {
  readonly id: number;
  readonly key: string;
  readonly sender: Incarnation;
  readonly sentAtMs: number;
  timesHandled: number;
  isOutOfOrder?: boolean;
  /** The result of a tell, "acknowledged" for a reply, or the outcome of an error. */
  result?: string;
}

/** The records of all messages of a history. */
export class Writes {
  readonly #scene: Scene;
  readonly #lives: Lives;
  readonly #all: Write[] = [];
  /** For each node, when the last of its cut links to other nodes heals. */
  readonly #cutUntilMs: Map<string, number> = new Map();

  constructor(scene: Scene, lives: Lives) {
    this.#scene = scene;
    this.#lives = lives;
  }

  recordCut(ids: readonly string[], untilMs: number): void {
    for (const id of ids) this.#cutUntilMs.set(id, Math.max(untilMs, this.#cutUntilMs.get(id) ?? 0));
  }

  create(sender: Incarnation, key: string): Write {
    const write: Write = { id: this.#all.length, key, sender, sentAtMs: this.#scene.sim.now, timesHandled: 0 };
    this.#all.push(write);
    return write;
  }

  recordHandled(id: number, receiver: Life): void {
    const write = this.#all[id]!;
    write.timesHandled++;
    const isOvertaken = this.#all.slice(id + 1)
      .some(({ key, sender, timesHandled }) => key === write.key && sender === write.sender && timesHandled > 0);
    if (!isOvertaken) return;
    this.#scene.note(`${nameOf(write)} is handled after a later one`);
    write.isOutOfOrder = !this.#scene.isSplit(write.key) && !this.#wasHeldBack(write, receiver);
  }

  /** Compares the senders' results with what was handled. The actors of `unstableKeys` may drop their mailboxes. */
  check(unstableKeys: readonly string[]): void {
    for (const write of this.#all) {
      const { key, result, timesHandled, isOutOfOrder } = write;
      const report = (what: string) => this.#scene.report(`${nameOf(write)} was "${result}", but ${what}`);
      const keepsTells = this.#scene.level === "planned" && !unstableKeys.includes(key);
      const isOwed = result === "acknowledged" || (result === "sent" && keepsTells);
      if (timesHandled > 1) report(`was handled ${timesHandled} times`);
      if (isOwed && timesHandled === 0) report("was never handled");
      if (result === "not-delivered" && timesHandled > 0) report("was handled");
      if (isOutOfOrder && (result === "acknowledged" || result === "sent")) report("was handled out of order");
    }
  }

  /** Whether a cut link, or the mailbox of an actor that never handled it, may have held a write beyond the wait. */
  #wasHeldBack({ sender, sentAtMs }: Write, receiver: Life): boolean {
    if (this.#scene.sim.now - sentAtMs <= IN_FLIGHT_WAIT_MS) return false;
    const hasMetCut = sentAtMs < (this.#cutUntilMs.get(sender.id) ?? 0);
    return hasMetCut || this.#lives.hasStoppedElsewhere(receiver, sentAtMs);
  }
}

function nameOf({ id, key, sender }: Write): string {
  return `write ${id} (from ${sender.id} to ${key})`;
}
