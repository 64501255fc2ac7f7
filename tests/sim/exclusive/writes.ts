/**
 * Checks what happens to each message.
 *
 * - No message is handled twice. An acknowledged one was handled, and a "not-delivered" one was not.
 * - Without kills and partitions, each sent tell is handled, even behind a stop or a failure.
 * - Until a split, each sender's messages to a key are handled in order, apart from the known limit below.
 *
 * @module
 */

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
  readonly #all: Write[] = [];
  /** For each node, when the last of its cut links to other nodes heals. */
  readonly #cutUntilMs: Map<string, number> = new Map();

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  recordCut(ids: readonly string[], untilMs: number): void {
    for (const id of ids) this.#cutUntilMs.set(id, Math.max(untilMs, this.#cutUntilMs.get(id) ?? 0));
  }

  create(sender: Incarnation, key: string): Write {
    const write: Write = { id: this.#all.length, key, sender, sentAtMs: this.#scene.sim.now, timesHandled: 0 };
    this.#all.push(write);
    return write;
  }

  recordHandled(id: number): void {
    const write = this.#all[id]!;
    write.timesHandled++;
    const isOvertaken = this.#all.slice(id + 1)
      .some(({ key, sender, timesHandled }) => key === write.key && sender === write.sender && timesHandled > 0);
    if (!isOvertaken) return;
    this.#scene.note(`${nameOf(write)} is handled after a later one`);
    write.isOutOfOrder = !this.#scene.isSplit(write.key) && !this.#wasHeldBack(write);
  }

  /** Compares the senders' results with what was handled. */
  check(): void {
    for (const write of this.#all) {
      const { result, timesHandled, isOutOfOrder } = write;
      const report = (what: string) => this.#scene.report(`${nameOf(write)} was "${result}", but ${what}`);
      const keepsTells = this.#scene.level === "planned";
      const isOwed = result === "acknowledged" || (result === "sent" && keepsTells);
      if (timesHandled > 1) report(`was handled ${timesHandled} times`);
      if (isOwed && timesHandled === 0) report("was never handled");
      if (result === "not-delivered" && timesHandled > 0) report("was handled");
      if (isOutOfOrder && (result === "acknowledged" || result === "sent")) report("was handled out of order");
    }
  }

  /** Whether a cut link may have held a write beyond the wait. */
  #wasHeldBack({ sender, sentAtMs }: Write): boolean {
    if (this.#scene.sim.now - sentAtMs <= IN_FLIGHT_WAIT_MS) return false;
    return sentAtMs < (this.#cutUntilMs.get(sender.id) ?? 0);
  }
}

function nameOf({ id, key, sender }: Write): string {
  return `write ${id} (from ${sender.id} to ${key})`;
}
