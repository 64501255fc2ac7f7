/**
 * If all hosts of a kind close at once, the one with the greatest id closes last. So the others have a successor, as in
 * a rolling deployment, and their work and hooks can still call the kind.
 *
 * Each node announces its close. A node goes on at once if a host with a greater id has announced none, because that
 * host will hear of this close before its own. Any other node first pauses, to hear who else has got a signal.
 * @module
 */

import { runtimeOf } from "../../actor/system.ts";
import { waitAtMost } from "../../base/waiting/delay.ts";
import { watchFrozenTime } from "../../base/waiting/frozen_time.ts";
import { WAIT_SHARE } from "../../base/waiting/stop_deadline.ts";
import type { Sharding } from "./sharding.ts";

/** What a closing node offers. No kind can have this name. */
const CLOSING = "/closing";

/** How long the news takes that another node has got the same signal. */
const NEWS_MS = 100;

/** A node's place among the nodes that close at the same time. */
export class CloseTurn {
  readonly #sharding: Sharding;
  #announcedAt = 0;
  /** Whether a test has stopped advancing the clock. */
  #isFrozen = false;

  constructor(sharding: Sharding) {
    this.#sharding = sharding;
  }

  /** Tells the other nodes that this one closes. */
  announce(): void {
    const { peers, context: { clock } } = this.#sharding;
    this.#announcedAt = clock.now();
    peers.offer(CLOSING, 1);
    peers.spread?.();
  }

  /**
   * Waits while other nodes close and need this one as the last host of a kind, for at most half of the timeout.
   * Returns undefined if this node cannot be the last.
   */
  wait(): Promise<void> | undefined {
    const { peers, hosted } = this.#sharding;
    const closing = peers.hosts(CLOSING);
    const staysLonger = (node: string) => node > peers.self && !closing.has(node);
    const mayBeLast = hosted.keys().some((kind) => !peers.hosts(kind).keys().some(staysLonger));
    return mayBeLast && peers.members().length > 1 ? this.#waitWhileNeeded() : undefined;
  }

  async #waitWhileNeeded(): Promise<void> {
    const { peers, context: { clock, deadline } } = this.#sharding;
    await this.#pause(this.#announcedAt + NEWS_MS - clock.now());
    while (!this.#isFrozen && deadline.work.leftMs(WAIT_SHARE) > 0 && this.#isNeeded()) {
      // The last hosts of two kinds must not wait for each other.
      if (peers.hosts(CLOSING).has(peers.self)) {
        peers.withdraw(CLOSING);
        peers.spread?.();
      }
      await this.#pause(NEWS_MS);
    }
  }

  /** Whether another node closes, and all other hosts of one of this node's kinds close before it. */
  #isNeeded(): boolean {
    const { peers, hosted } = this.#sharding;
    const closing = peers.hosts(CLOSING);
    if (closing.keys().every((node) => node === peers.self)) return false;
    const closesNoLater = (node: string) => node === peers.self || (node < peers.self && closing.has(node));
    return hosted.keys().some((kind) => peers.hosts(kind).keys().every(closesNoLater));
  }

  async #pause(ms: number): Promise<void> {
    const { clock, deadline, system } = this.#sharding.context;
    const pauseMs = Math.min(ms, deadline.work.leftMs(WAIT_SHARE));
    if (pauseMs <= 0) return;
    const frozen = Promise.withResolvers<void>();
    const stopWatching = watchFrozenTime(runtimeOf(system), () => {
      this.#isFrozen = true;
      frozen.resolve();
    });
    await waitAtMost(clock, pauseMs, frozen.promise).finally(stopWatching);
  }
}
