/**
 * The rate limit. Visits queue here before each request, and a timer admits one at a time.
 * @module
 */

import { type ContextOf, LateReply, MethodActor } from "@cinema/cinema";

/** Admits requests at an even rate. Unused turns are not saved up. */
export class Throttle extends MethodActor {
  readonly #requestsPerSecond: number;
  #queue: LateReply[] = []; // at most one entry for each visit

  constructor(requestsPerSecond: number) {
    super();
    this.#requestsPerSecond = requestsPerSecond;
  }

  override started(ctx: ContextOf<Throttle>): void {
    ctx.runInterval(1_000 / this.#requestsPerSecond, { type: "tick" });
  }

  /** A visit asks to send a request. The reply comes when it may. */
  turn(): LateReply {
    const reply = new LateReply(); // resolved by a later tick, so that this handler does not block
    this.#queue.push(reply);
    return reply;
  }

  tick(): void {
    this.#queue = this.#queue.filter(({ isWanted }) => isWanted); // drops the visits that have ended
    this.#queue.shift()?.resolve();
  }
}
