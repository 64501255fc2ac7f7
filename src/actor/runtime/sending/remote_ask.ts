/**
 * An ask from another process. Until its handler starts, it can be withheld, so that a client that reads no replies
 * gets no further ones, while the actor serves everyone else.
 * @module
 */

import { onStopping } from "../life/stopping.ts";
import type { MessageTrace } from "../reporting/instrument.ts";
import { PendingAsk } from "./ask.ts";
import { TracedEnvelope } from "./envelope.ts";
import { Waiter } from "./waiter.ts";

/** An ask that can leave its mailbox and return to it. It keeps its deadline meanwhile. */
export class RemoteAsk extends PendingAsk {
  /** The trace with which it was submitted. */
  trace: MessageTrace | undefined;
  /** How many of its entries in the mailbox must be skipped. An entry cannot be removed from a stream. */
  #voidEntries = 0;
  /** Ends the wait. It is set while the ask is withheld. */
  #restored: (() => void) | undefined;

  override begin(): boolean {
    if (this.#voidEntries === 0) return super.begin();
    this.#voidEntries--;
    return false;
  }

  /** See `OpenAsk` in `delivery.ts`. */
  withhold(): void {
    const { to, place } = this;
    if (this.isDone || this.hasBegun || this.#restored !== undefined || !to.isAlive) return;
    const waiter = place instanceof Waiter && !place.isDone ? place : undefined;
    if (waiter === undefined) this.#voidEntries++;
    else waiter.leave("aborted");
    // The ask is still the actor's work: it holds off the idle timeout, and a drain answers it.
    const { incarnation } = to.loop;
    if (incarnation !== undefined) incarnation.background.pipes++;
    const stopListening = onStopping(to.addr, () => this.restore());
    this.#restored = () => {
      stopListening();
      if (incarnation !== undefined) incarnation.background.pipes--;
      waiter?.onLeave?.("sent");
    };
  }

  /** See `OpenAsk` in `delivery.ts`. An ask that has failed returns too, so that a drain sees its actor run. */
  restore(): void {
    const restored = this.#restored;
    if (restored === undefined) return;
    this.#restored = undefined;
    const { to, trace, message, size } = this;
    const isTraced = trace !== undefined && message !== undefined;
    to.mailbox.accept(isTraced ? new TracedEnvelope(message, size, this, trace) : this);
    if (isTraced) trace.admitted();
    restored();
  }
}
