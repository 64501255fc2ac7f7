/**
 * A shard of workflows that costs almost nothing until it has work. Most shards of an application with many kinds have
 * none, so they would otherwise dominate its heap, its start and its handovers.
 *
 * The node owns such a shard like any other, but the shard is _dormant_: it is only a claim. It wakes, and stays awake,
 * at its first message, shortly before its first timer, or at once if it has tells or unfinished workflows. Only the
 * owner writes to a shard, so one look at the store is enough. Shards of actors are never dormant, because they also
 * have projections, indexes and presence.
 * @module
 */

import type { SendOptions } from "../../addr.ts";
import { ignore } from "../../internal/waiting/ignore.ts";
import type { ShardLostError } from "../actor/gate.ts";
import type { LivingActors } from "../host/living_actors.ts";
import type { Operation } from "../host/routes.ts";
import { Shard } from "../host/shard.ts";
import type { SharedShard } from "../store/shared_store.ts";
import type { Claim } from "../store/store.ts";
import { AT_START, kindOf } from "../store/turn.ts";
import { WAKE_AHEAD_MS } from "./limits.ts";
import type { LocalShard } from "./own_shards.ts";

/** What a {@linkcode LazyShard} needs. */
export interface LazyShardOptions {
  readonly store: SharedShard;
  readonly claim: Claim;
  /** The time of the store, in ms since 1970. */
  readonly now: () => number;
  /** Starts running the shard under its claim. */
  readonly open: () => Shard;
  /** Gives up the claim of a dormant shard. */
  readonly release: () => Promise<void>;
  /** Called when a dormant shard is lost. One that is awake reports that itself. */
  readonly lost: (error: ShardLostError) => void;
}

/** The shard that runs the durable actors or workflows of `shard`, unless that is dormant or has ordinary actors. */
export function runningShard(shard: LocalShard | undefined): Shard | undefined {
  return shard instanceof Shard ? shard : shard instanceof LazyShard ? shard.awake : undefined;
}

/** A claimed shard of workflows, which is opened when it first has work. */
export class LazyShard implements LocalShard {
  /** Resolves when the store has shown whether the shard has work. It never rejects. */
  readonly checked: Promise<void>;
  readonly #options: LazyShardOptions;
  #awake: Shard | undefined;
  #nextTimerAt = Infinity;
  /** Whether it was given up or lost while it was dormant. */
  #isClosed = false;

  constructor(options: LazyShardOptions) {
    this.#options = options;
    this.checked = this.#check();
  }

  /** The running shard, once there is one. */
  get awake(): Shard | undefined {
    return this.#awake;
  }

  get claim(): Claim {
    return this.#awake?.gate.claim ?? this.#options.claim;
  }

  get actors(): LivingActors {
    return this.#wake().actors;
  }

  get isOpen(): boolean {
    return this.#awake?.isOpen ?? !this.#isClosed;
  }

  get forwards(): boolean {
    return this.#awake !== undefined;
  }

  get isBusy(): boolean {
    return this.#awake?.isBusy ?? false;
  }

  get passingOn(): Promise<unknown> | undefined {
    return this.#awake?.passingOn;
  }

  get passingTo(): string | undefined {
    return this.#awake?.passingTo;
  }

  operate(stream: string, operation: Operation, options?: SendOptions): Promise<unknown> {
    return this.#wake().operate(stream, operation, options);
  }

  /** Wakes the shard if a timer is due soon. Call it with each heartbeat. */
  wakeIfDue(now: number = this.#options.now()): void {
    if (!this.#isClosed && this.#nextTimerAt - WAKE_AHEAD_MS <= now) this.#wake();
  }

  /** Ends a shard whose claim no longer holds. */
  lose(error: ShardLostError): void {
    if (this.#awake !== undefined) return this.#awake.gate.lose(error);
    this.#isClosed = true;
    this.#options.lost(error);
  }

  async close(next?: string): Promise<void> {
    if (this.#awake !== undefined) return await this.#awake.close(next);
    if (this.#isClosed) return;
    this.#isClosed = true;
    await this.#options.release();
  }

  async #check(): Promise<void> {
    const { store } = this.#options;
    try {
      const [tells, timerAt = Infinity, { unfinished, isIndexed }] = await Promise.all([
        store.tells(undefined),
        store.nextTimerAt(AT_START - 1),
        store.countRuns(kindOf(store.id)),
      ]);
      this.#nextTimerAt = tells.length === 0 && unfinished === 0 && isIndexed ? timerAt : -Infinity;
    } catch {
      // A running shard reports the failure, and retries.
      this.#nextTimerAt = -Infinity;
    }
    this.wakeIfDue();
  }

  #wake(): Shard {
    if (this.#awake !== undefined) return this.#awake;
    const shard = this.#awake = this.#options.open();
    // A caller has found the shard just before it closed. It gets the refusal of a closed shard, and looks again.
    if (this.#isClosed) {
      shard.gate.close(new Error("The shard has moved"));
      shard.close().catch(ignore("It has no actors"));
    }
    return shard;
  }
}
