/**
 * Limits how many actors handle due timers at a time.
 * @module
 */

import { Semaphore } from "../../internal/waiting/semaphore.ts";
import { TIMERS_MAX } from "../common/limits.ts";

/** The timers of one actor that share a permit. */
interface Party {
  readonly queued: Promise<void> | undefined;
  size: number;
}

/**
 * Limits how many actors handle due timers at once. An actor handles one timer after another, so those that are due
 * together share a permit.
 */
export class TimerPermits {
  readonly #permits: Semaphore = new Semaphore(TIMERS_MAX);
  /** A party can be joined until its first timer is handled. Otherwise an actor could keep its permit for ever. */
  readonly #open: Map<string, Party> = new Map();

  /** Delivers a timer once its actor has a permit. */
  async run(stream: string, deliver: () => Promise<void>): Promise<void> {
    let party = this.#open.get(stream);
    if (party === undefined) this.#open.set(stream, party = { queued: this.#permits.acquire(), size: 0 });
    party.size++;
    if (party.queued !== undefined) await party.queued;
    try {
      await deliver();
    } finally {
      if (this.#open.get(stream) === party) this.#open.delete(stream);
      if (--party.size === 0) this.#permits.release();
    }
  }
}
