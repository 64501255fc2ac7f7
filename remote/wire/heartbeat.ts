/**
 * Detects a dead peer without reading the clock for every frame.
 * @module
 */

/** The action for one beat: do nothing, ping the peer, send an unsolicited pong, or close the connection. */
export type Beat = "quiet" | "ping" | "pong" | "lost";

/**
 * Counts silent intervals. After each one the peer is pinged, and answers immediately. After several in a row the
 * connection counts as lost. Each side uses its own interval, so none has to be negotiated.
 */
export class Heartbeat {
  readonly #silentMax: number;
  #hasHeard = false;
  #silent = 0;
  #stuck = 0;

  /** Creates a heartbeat that gives up after the given number of silent beats. */
  constructor(silentMax: number) {
    this.#silentMax = silentMax;
  }

  /** A whole frame came in. Parts do not count: a peer that hangs, or an attacker, may send a byte now and then. */
  heard(): void {
    this.#hasHeard = true;
  }

  /**
   * Returns the action for this beat. While reading is paused, silence is ignored, and pongs are sent because the
   * peer's pings go unread. A peer that accepts no bytes for too long counts as lost, even if it still sends.
   */
  beat({ isListening, isStuck }: { readonly isListening: boolean; readonly isStuck: boolean }): Beat {
    const hasHeard = this.#hasHeard || !isListening;
    this.#hasHeard = false;
    this.#silent = hasHeard ? 0 : this.#silent + 1;
    this.#stuck = isStuck ? this.#stuck + 1 : 0;
    if (Math.max(this.#silent, this.#stuck) >= this.#silentMax) return "lost";
    if (!hasHeard) return "ping";
    return isListening ? "quiet" : "pong";
  }
}
