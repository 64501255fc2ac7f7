/**
 * Decides when a replica looks for packets. A notification of PostgreSQL says that one has come. Where notifications do
 * not arrive, as behind a pooler or on a connection that has died silently, the replica polls.
 * @module
 */

import { type Clock, Sleeper } from "../../../actor/spi.ts";
import { BUSY_MS, NOTIFIED_POLL_MS, POLL_MS } from "../limits.ts";

/** The pauses between the statements of a tunnel. */
export class Pace {
  readonly #clock: Clock;
  /** When each connection has last sent a packet, if that was within `BUSY_MS`. */
  readonly #sentAt: Map<string, number> = new Map();
  readonly #sleeper: Sleeper = new Sleeper();
  #isDue = false;
  #notifiedAt = -Infinity;
  /** When a busy connection has last sent a packet. */
  #busyAt = -Infinity;
  #receivedAt: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#receivedAt = clock.now();
  }

  /** Waits until the next statement is due. Without `mayReceive`, only {@linkcode Pace.wake} ends the wait. */
  async pause({ mayReceive }: { readonly mayReceive: boolean }): Promise<void> {
    if (!this.#isDue) await this.#sleeper.sleep(this.#clock, mayReceive ? this.#pollMs() : Infinity);
    this.#isDue = false;
  }

  /** Ends the current pause, or else skips the next. */
  wake(): void {
    this.#isDue = true;
    this.#sleeper.wake();
  }

  /** A notification has arrived. */
  notified(): void {
    this.#notifiedAt = this.#clock.now();
    this.wake();
  }

  /** A statement has sent a packet for each of these connections. */
  sent(connections: readonly string[]): void {
    const now = this.#clock.now();
    for (const [connection, at] of this.#sentAt) if (now - at > BUSY_MS) this.#sentAt.delete(connection);
    if (connections.some((connection) => this.#sentAt.has(connection))) this.#busyAt = now;
    for (const connection of connections) this.#sentAt.set(connection, now);
  }

  /** A statement has found packets. */
  received(): void {
    this.#receivedAt = this.#clock.now();
  }

  #pollMs(): number {
    const wasLastPacketAnnounced = this.#receivedAt - this.#notifiedAt < NOTIFIED_POLL_MS;
    if (wasLastPacketAnnounced) return NOTIFIED_POLL_MS;
    // An answer is found at most a quarter later than it has come.
    return Math.min(POLL_MS.max, Math.max(POLL_MS.min, (this.#clock.now() - this.#busyAt) / 4));
  }
}
