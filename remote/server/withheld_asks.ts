/**
 * Bounds the replies that a client has not read. An actor whose reply finds the connection full starts no further ask
 * of that connection until it has room again.
 *
 * A peer's messages to one actor keep their order. So the asks leave the mailbox together and return together, and an
 * ask stays in the mailbox if a message that cannot be withheld has followed it.
 * @module
 */

import type { OpenAsk } from "../../src/actor/spi.ts";

/** The open asks that one connection has sent to one address, and that no other message of their node has followed. */
interface AskRun {
  readonly owner: WithheldAsks;
  readonly asks: Set<OpenAsk>;
}

/** The runs, by address and node. All connections share them, because a node sends large messages on a second one. */
const runs: WeakMap<object, Map<string, AskRun>> = new WeakMap();

/** The asks of one connection that can be withheld, and those that are. */
export class WithheldAsks {
  readonly #node: string;
  /** The withheld asks of each run, in order. They include those that have failed meanwhile. */
  readonly #withheld: Map<AskRun, OpenAsk[]> = new Map();

  constructor(node: string) {
    this.#node = node;
  }

  /** Call it before a message is sent to `ref`. Restores the asks that the message would overtake. */
  makeWay(ref: object, isAsk: boolean): void {
    const run = runs.get(ref)?.get(this.#node);
    if (run === undefined || (isAsk && run.owner === this)) return;
    run.owner.#restore(run);
    runs.get(ref)!.delete(this.#node);
  }

  /** Adds an ask that was just sent. It is withheld if earlier ones are. */
  add(ref: object, ask: OpenAsk): void {
    if (ask.isDone) return;
    if (!runs.has(ref)) runs.set(ref, new Map());
    const byNode = runs.get(ref)!;
    if (!byNode.has(this.#node)) byNode.set(this.#node, { owner: this, asks: new Set() });
    const run = byNode.get(this.#node)!;
    run.asks.add(ask);
    const withheld = this.#withheld.get(run);
    withheld?.push(ask);
    if (withheld !== undefined) ask.withhold?.();
  }

  /** Removes an ask that has settled. Returns whether it was part of the latest run. */
  remove(ref: object, ask: OpenAsk | undefined): boolean {
    const run = runs.get(ref)?.get(this.#node);
    if (ask === undefined || !run?.asks.delete(ask)) return false;
    if (run.asks.size === 0) runs.get(ref)!.delete(this.#node);
    return true;
  }

  /**
   * Withholds the asks to `ref` that have not started. They return ahead of the senders that wait for room, so call it
   * only after a reply of their own run: all earlier messages of their node have started by then.
   */
  withhold(ref: object): void {
    const run = runs.get(ref)?.get(this.#node);
    if (run?.owner !== this || this.#withheld.has(run)) return;
    this.#withheld.set(run, [...run.asks]);
    for (const ask of run.asks) ask.withhold?.();
  }

  /** Returns all withheld asks to their mailboxes. */
  restoreAll(): void {
    if (this.#withheld.size === 0) return;
    for (const run of this.#withheld.keys()) this.#restore(run);
  }

  #restore(run: AskRun): void {
    for (const ask of this.#withheld.get(run) ?? []) ask.restore?.();
    this.#withheld.delete(run);
  }
}
