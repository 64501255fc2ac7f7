/**
 * Ends stray shards. Without a store, a node opens any shard that it is asked for, because the sender may know of a
 * change that this node has not heard of. If it was the sender that erred, the shard's keys have second actors here.
 * @module
 */

import type { ClockTimer } from "../../../clock.ts";
import { scheduleInBackground } from "../../../internal/waiting/background_timer.ts";
import { STRAY } from "../limits.ts";
import type { OwnShards } from "../ownership/own_shards.ts";
import type { ShardedKindOptions } from "../routing/sharded_kind.ts";

/** Gives up the shards that are open here but assigned to another node, once no other node uses them. */
export class StrayShards {
  readonly #options: ShardedKindOptions;
  readonly #own: OwnShards;
  readonly #timers: Map<number, ClockTimer> = new Map();

  constructor(options: ShardedKindOptions, own: OwnShards) {
    this.#options = options;
    this.#own = own;
  }

  /** Whether a shard is a stray, also during its drain. */
  has(index: number): boolean {
    return this.#timers.has(index) && this.#own.has(index);
  }

  /** Notes that a stray shard has opened or got a request. */
  used(index: number): void {
    this.#checkAfter(STRAY.unusedMs, index, this.#options.clock.now() + STRAY.workMs);
  }

  clear(): void {
    for (const timer of this.#timers.values()) timer.cancel();
    this.#timers.clear();
  }

  #checkAfter(ms: number, index: number, endsAt: number): void {
    this.#timers.get(index)?.cancel();
    this.#timers.set(index, scheduleInBackground(this.#options.clock, ms, () => this.#check(index, endsAt)));
  }

  #check(index: number, endsAt: number): void {
    const { name, clock, peers, reports, giveUp } = this.#options;
    const actors = this.#own.get(index)?.actors;
    if (actors === undefined) return;
    if (clock.now() < endsAt && actors.hasWorkToFinish) return this.#checkAfter(STRAY.checkMs, index, endsAt);
    for (const entityId of actors.ids()) {
      const message = `/${entityId} stops on the node ${peers.self}, and loses its state. It was started there while ` +
        "the nodes disagreed on the owner of its key, so that key may have had two actors. A store prevents this";
      reports.warn({ code: "misplaced-actor", subject: name, message });
    }
    giveUp(index);
  }
}
