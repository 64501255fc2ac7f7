/**
 * Recognizes a tell that is delivered again because its sender has timed out. The store would reject its second turn,
 * but the actor would then reload, and its mailbox would wait so long that more tells time out.
 * @module
 */

import { DELIVERY_TIMEOUT_MS } from "../../common/limits.ts";
import { LATE_TELLS_MAX } from "../limits.ts";
import { nameOfTell, type TellOrigin } from "./delivery.ts";

/**
 * The latest tells that a shard's actors have stored so late that their senders may have timed out. A failover can lose
 * those turns. So this must not outlive the shard's claim, and an answer that rests on it must pass the gate.
 */
export class LateTells {
  readonly #names: Set<string> = new Set();

  /** Called when the turn of a tell is committed. `now` is the store's time. */
  stored(tell: TellOrigin, now: number): void {
    if (now - (tell.at ?? 0) < DELIVERY_TIMEOUT_MS / 2) return;
    if (this.#names.add(nameOfTell(tell)).size > LATE_TELLS_MAX) this.#names.delete(this.#names.keys().next().value!);
  }

  has(tell: TellOrigin): boolean {
    return this.#names.size > 0 && this.#names.has(nameOfTell(tell));
  }
}
