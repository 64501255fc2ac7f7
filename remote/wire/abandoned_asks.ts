/**
 * Follows asks after their sender has stopped waiting. A tell by key travels as an ask, and must be reported if it
 * turns out to be lost after its timeout.
 * @module
 */

import type { WireEnvelope } from "./envelope.ts";

/** An ask that was sent, and has then timed out or been cancelled. */
export interface AbandonedAsk {
  /** Whether the peer has acknowledged the message. */
  isAccepted(): boolean;
  /** Called if a reply or a fault still arrives. */
  answered(answer: WireEnvelope): void;
  /** Called if the connection ends before the peer has acknowledged the message. */
  lost(cause: unknown): void;
}

/** The number of asks at which the first sweep runs. */
const SWEEP_MIN = 16;

/** The abandoned asks of one session, by correlation id. They neither count towards `maxAsks` nor delay a close. */
export class AbandonedAsks {
  readonly #asks: Map<number, AbandonedAsk> = new Map();
  #sweepAt: number = SWEEP_MIN;

  /** Follows an ask. A cancelled one gets no answer, so acknowledged asks are swept out. Credit bounds the rest. */
  add(correlation: number, ask: AbandonedAsk): void {
    if (this.#asks.size >= this.#sweepAt) {
      for (const [id, earlier] of this.#asks) if (earlier.isAccepted()) this.#asks.delete(id);
      this.#sweepAt = Math.max(SWEEP_MIN, 2 * this.#asks.size);
    }
    this.#asks.set(correlation, ask);
  }

  /** Handles an answer that matches no open ask. */
  answer(envelope: WireEnvelope): void {
    const correlation = Number(envelope.correlationId);
    this.#asks.get(correlation)?.answered(envelope);
    this.#asks.delete(correlation);
  }

  /** Handles the end of the connection. */
  lose(cause: unknown): void {
    for (const ask of this.#asks.values()) if (!ask.isAccepted()) ask.lost(cause);
    this.#asks.clear();
  }
}
