/**
 * The deadline of `close`, and the rule for giving up on the store and on other nodes. `entities/keyed/closing.ts`
 * lists the stages that it bounds.
 * @module
 */

import type { Clock } from "../base/clock.ts";
import { Delay, waitAtMost } from "../base/waiting/delay.ts";
import { warn } from "../base/log.ts";
import { CLOSE_STALL } from "./limits.ts";

/** Describes something outside this process that `close()` waits for. */
export interface ExternalWait {
  /** A description for the log, such as "the store". */
  readonly what: string;
  /** Whether the program's own code is still running, which has time limits of its own and counts as progress. */
  readonly isBusy?: () => boolean;
}

/**
 * The deadline of `close`, after which a wait without progress is abandoned. There is no deadline before `close` is
 * called, or if the call has no timeout.
 */
export class CloseDeadline {
  /** When the timeout expires, on the actor system's clock. */
  #expiresAt: number | undefined;
  readonly #clock: Clock;
  readonly #passed: PromiseWithResolvers<void> = Promise.withResolvers();
  #timeout: Delay | undefined;
  /**
   * The number of checks since the last progress. Checks are counted instead of time, because a blocked event loop
   * would otherwise look like a store or a node that has stalled.
   */
  #checksWithoutProgress = 0;
  #hasGivenUp = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The remaining time until the deadline, if there is one. */
  get leftMs(): number | undefined {
    return this.#expiresAt === undefined ? undefined : Math.max(0, this.#expiresAt - this.#clock.now());
  }

  /** Resolves when the timeout expires, or when closing has finished. */
  get passed(): Promise<void> {
    return this.#passed.promise;
  }

  start(timeoutMs: number): void {
    this.#expiresAt = this.#clock.now() + timeoutMs;
    this.#timeout = new Delay(this.#clock, timeoutMs);
    this.#timeout.over.then(this.#passed.resolve);
  }

  /** Cancels the deadline's timer, and resolves `passed`. */
  end(): void {
    this.#timeout?.end();
  }

  /** Records progress, such as a commit, a load or a shard move. */
  progressed(): void {
    this.#checksWithoutProgress = 0;
  }

  /** Waits for `work` until the deadline, and then for as long as there is progress. Returns `false` if it gives up. */
  async waitFor(work: Promise<unknown>, { what, isBusy }: ExternalWait): Promise<boolean> {
    let isDone = false;
    const done = work.finally(() => isDone = true);
    await Promise.race([done, this.passed]);
    for (this.progressed(); !isDone && this.#checksWithoutProgress < this.#checksMax; this.#checksWithoutProgress++) {
      await waitAtMost(this.#clock, CLOSE_STALL.checkMs, done);
      if (isBusy?.()) this.progressed();
    }
    if (isDone) await done;
    else this.#giveUp(what);
    return isDone;
  }

  /** Runs `work` that cannot report progress, and passes it a time limit in ms that it must enforce itself. */
  async limit(what: string, work: (ms: number) => Promise<unknown>): Promise<void> {
    const ms = (this.leftMs ?? Infinity) + this.#checksMax * CLOSE_STALL.checkMs;
    const timer = ms === Infinity ? undefined : this.#clock.schedule(ms, () => this.#giveUp(what));
    await work(ms).finally(() => timer?.cancel());
  }

  /**
   * How many checks without progress a wait tolerates. After one wait has given up, later waits tolerate only one, so
   * that a dead store does not cost the full time in each stage.
   */
  get #checksMax(): number {
    return this.#hasGivenUp ? 1 : CLOSE_STALL.checks;
  }

  #giveUp(what: string): void {
    if (this.#hasGivenUp) return;
    this.#hasGivenUp = true;
    const text = `close() has given up waiting for ${what}: its timeout is over. Durable actors keep every ` +
      "answered change and stored tell, but other messages may be lost. Other replicas take over as they would " +
      "after a crash";
    warn("close-gave-up", "entities.close()", text);
  }
}
