/**
 * Carries the attempts of steps from a claim that a restart of the store has ended to this node's next claim of the
 * same shard. `common/adoption_rule.ts` decides.
 * @module
 */

import type { Clock, ClockTimer } from "../../clock.ts";
import { ignore } from "../../internal/waiting/ignore.ts";
import { isNextClaim } from "../common/adoption_rule.ts";
import { ADOPTION_MS } from "../common/limits.ts";
import type { DetachedSteps } from "../host/features.ts";
import type { Claim } from "../store/store.ts";
import type { Heartbeat } from "./heartbeat.ts";

/** The attempts of a shard that has closed. */
interface Waiting {
  readonly steps: DetachedSteps;
  readonly claim: Claim;
  readonly timer: ClockTimer;
  /** Resolves with `false` when the attempts have been aborted. */
  readonly aborted: PromiseWithResolvers<false>;
}

/** The detached attempts of this node that wait for the next claim of their shard. */
export class Adoptions {
  readonly #heartbeat: Heartbeat;
  readonly #clock: Clock;
  /** By the id of the shard. */
  readonly #waiting: Map<string, Waiting> = new Map();

  constructor(heartbeat: Heartbeat, clock: Clock) {
    this.#heartbeat = heartbeat;
    this.#clock = clock;
  }

  /** Keeps the attempts that ran under `claim` for a moment. */
  keep(shard: string, claim: Claim, steps: DetachedSteps): void {
    this.abort(shard);
    const timer = this.#clock.schedule(ADOPTION_MS, () => this.abort(shard));
    this.#waiting.set(shard, { steps, claim, timer, aborted: Promise.withResolvers() });
  }

  has(shard: string): boolean {
    return this.#waiting.has(shard);
  }

  /** Returns the attempts of a shard if its new claim may adopt them, and aborts them if not. */
  async takeFor(shard: string, claim: Claim): Promise<DetachedSteps | undefined> {
    const waiting = this.#waiting.get(shard);
    if (waiting === undefined) return undefined;
    const isClean = () => this.#heartbeat.hasRestartedCleanly(waiting.claim, claim).catch(ignore("It counts as no"));
    const mayAdopt = isNextClaim(waiting.claim, claim) && await Promise.race([isClean(), waiting.aborted.promise]);
    if (!mayAdopt) this.abort(shard);
    return this.#remove(shard)?.steps;
  }

  /** Aborts the attempts of a shard, if it has any. */
  abort(shard: string): void {
    const waiting = this.#remove(shard);
    waiting?.steps.abort();
    waiting?.aborted.resolve(false);
  }

  #remove(shard: string): Waiting | undefined {
    const waiting = this.#waiting.get(shard);
    this.#waiting.delete(shard);
    waiting?.timer.cancel();
    return waiting;
  }
}
