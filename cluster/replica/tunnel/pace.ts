/**
 * Decides when a replica looks for packets. A notification of PostgreSQL says that one has come. Where notifications do
 * not arrive, as behind a pooler or on a connection that has died silently, the replica polls.
 * @module
 */

import { type Clock, Delay } from "../../../src/spi.ts";
import { NOTIFIED_POLL_MS, POLL_MS } from "../limits.ts";

/** The pauses between the statements of a tunnel. */
export class Pace {
  readonly #clock: Clock;
  #pause: Delay | undefined;
  #isDue = false;
  #notifiedAt = -Infinity;
  #sentAt = -Infinity;
  #receivedAt: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#receivedAt = clock.now();
  }

  /** Waits until the next statement is due. Without `mayReceive`, only {@linkcode Pace.wake} ends the wait. */
  async pause({ mayReceive }: { readonly mayReceive: boolean }): Promise<void> {
    if (!this.#isDue) await (this.#pause = new Delay(this.#clock, mayReceive ? this.#pollMs() : Infinity)).over;
    this.#isDue = false;
  }

  /** Ends the current pause, or else skips the next. */
  wake(): void {
    this.#isDue = true;
    this.#pause?.end();
  }

  /** A notification has arrived. */
  notified(): void {
    this.#notifiedAt = this.#clock.now();
    this.wake();
  }

  /** A statement has carried so many packets. */
  exchanged({ sent, received }: { readonly sent: number; readonly received: number }): void {
    if (sent > 0) this.#sentAt = this.#clock.now();
    if (received > 0) this.#receivedAt = this.#clock.now();
  }

  #pollMs(): number {
    const wasLastPacketAnnounced = this.#receivedAt - this.#notifiedAt < NOTIFIED_POLL_MS;
    if (wasLastPacketAnnounced) return NOTIFIED_POLL_MS;
    // An answer is most likely soon after a packet was sent, so the pauses begin short and then double.
    return Math.min(POLL_MS.max, Math.max(POLL_MS.min, this.#clock.now() - this.#sentAt));
  }
}
