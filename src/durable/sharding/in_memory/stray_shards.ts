/**
 * Ends stray shards. Without a store, a node opens any shard that it is asked for, because the sender may know of a
 * change that this node has not learned of. If the sender was wrong, the shard is a _stray_, and its keys have
 * duplicate actors here.
 *
 * Two rules of `shard_locator.ts` let such a shard fall out of use: redirects expire, and this node's own messages go
 * to the assigned node.
 * @module
 */

import type { Clock, ClockTimer } from "../../../base/clock.ts";
import { lineOf } from "../../../base/data/short_text.ts";
import type { Reports } from "../../../runtime/reporting/reports.ts";
import { scheduleInBackground } from "../../../base/waiting/background_timer.ts";
import { LOGGED_CHARS_MAX } from "../../../base/limits.ts";
import type { OwnShards } from "../placement/own_shards.ts";
import type { Peers } from "../protocol/peers.ts";

/**
 * How long a stray shard stays open after its last request. The sender may have known of a change of the hosts that is
 * about to reach this node.
 */
const STRAY_IDLE_MS = 5_000;

/**
 * How long after its last request a stray shard stays open for unfinished work. Giving it up earlier would drain its
 * actors, which abandons a long call.
 */
const STRAY_WORK_MAX_MS = 60_000;

/**
 * How often a stray shard with work is checked. The interval is prime, so that the checks do not always coincide with
 * an actor's periodic work.
 */
const BUSY_CHECK_INTERVAL_MS = 97;

export interface StrayShardsOptions {
  /** The name of the kind. */
  readonly name: string;
  readonly clock: Clock;
  readonly peers: Peers;
  readonly reports: Reports;
  /** Hands an open shard to its assigned node. */
  readonly giveUp: (index: number) => void;
}

/** Gives up the shards that are open here but assigned to another node, once no other node uses them. */
export class StrayShards {
  readonly #options: StrayShardsOptions;
  readonly #ownShards: OwnShards;
  /** The latest check of each shard that has been a stray since the hosts last changed. */
  readonly #checkTimers: Map<number, ClockTimer> = new Map();

  constructor(options: StrayShardsOptions, own: OwnShards) {
    this.#options = options;
    this.#ownShards = own;
  }

  /** Whether a shard is a stray, also during its drain. */
  has(index: number): boolean {
    return this.#checkTimers.has(index) && this.#ownShards.has(index);
  }

  /** Notes that a stray shard has opened or got a request. */
  recordUse(index: number): void {
    this.#checkAfter(STRAY_IDLE_MS, index, this.#options.clock.now() + STRAY_WORK_MAX_MS);
  }

  /** Forgets all strays. After a change of the hosts, each is either assigned here, or moves like any other shard. */
  clear(): void {
    for (const timer of this.#checkTimers.values()) timer.cancel();
    this.#checkTimers.clear();
  }

  #checkAfter(ms: number, index: number, endsAt: number): void {
    this.#checkTimers.get(index)?.cancel();
    this.#checkTimers.set(index, scheduleInBackground(this.#options.clock, ms, () => this.#check(index, endsAt)));
  }

  #check(index: number, endsAt: number): void {
    const { name, clock, peers, reports, giveUp } = this.#options;
    const actors = this.#ownShards.get(index)?.actors;
    if (actors === undefined) return;
    if (clock.now() < endsAt && actors.hasWorkToFinish) return this.#checkAfter(BUSY_CHECK_INTERVAL_MS, index, endsAt);
    for (const entityId of actors.ids()) {
      const message = `/${lineOf(entityId, LOGGED_CHARS_MAX)} stops on the node ${peers.self}, and loses its state. ` +
        "It was started there while the nodes disagreed on the owner of its key, so that key may have had two " +
        "actors. A store prevents this. So does the option exclusive, except in a partition";
      reports.warn({ code: "misplaced-actor", subject: name, message });
    }
    giveUp(index);
  }
}
