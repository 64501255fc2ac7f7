/**
 * Tracks the shards of one kind that this node owns, is claiming or is moving away.
 *
 * ```text
 *            take()              claimed            giveUp()
 * (absent) ----------> taking -----------> open -------------> leaving
 *    ^                   |                  |                     |
 *    |                   | another owner,   | lost()              | released,
 *    |                   | or an error      |                     | or lost()
 *    +-------------------+------------------+---------------------+
 * ```
 *
 * Only an open shard accepts messages. While a shard is `taking` or `leaving`, this node's messages wait in its
 * `ShardBuffer` until `settled` is called, and other nodes' requests wait for the promise of `take()`.
 *
 * An in-memory shard whose lease is in doubt is `suspended`, and then becomes open again or is lost. Its messages wait
 * in the same way.
 *
 * A shard's actors can outlive its state. Durable ones then forward their remaining messages to the next owner. New
 * messages wait behind those, for `forwarding()` on this node and for `expectedForwarding()` on the next owner.
 * @module
 */

import type { SendOptions } from "../../actor/addr.ts";
import type { Delay } from "../../base/waiting/delay.ts";
import type { LoadedActors } from "../../keyed/actors/loaded_actors.ts";
import type { Operation } from "../../keyed/routes.ts";

/** A shard whose actors run in this process. */
export interface LocalShard {
  /** The actors of the shard. Reading this property wakes a dormant shard. */
  readonly actors: LoadedActors;
  /** Runs an internal operation, such as a workflow call or a feed request, on this shard. */
  operate(entityId: string, operation: Operation, options?: SendOptions): Promise<unknown>;
  /** Whether the actors of a lost shard forward their queued messages to the next owner, instead of handling them. */
  readonly forwards: boolean;
  /** Whether the shard accepts messages. */
  readonly isOpen: boolean;
  /** Set if `close` has left messages to forward to the next owner. Resolves when all have been replied to. */
  readonly forwardingDone?: Promise<unknown> | undefined;
  /** Stops accepting messages, drains the actors, and releases the shard for other nodes, such as `next`. */
  close(next?: string): Promise<void>;
  /** Whether a durable shard has a running async handler. */
  readonly isBusy?: boolean;
  /** The async handlers of a running durable shard, which must pause before it moves. */
  readonly asyncTurns?: { pause(): Promise<unknown> | undefined; ended(): Promise<unknown> } | undefined;
  /** The commits of a running durable shard. */
  readonly gate?: { abandon(cause: Error): void } | undefined;
  /** Whether the shard is claimed, but has not been opened. */
  readonly isDormant?: boolean;
  /** Set if the shard started dormant. Resolves when the store has shown whether it has work, and never rejects. */
  readonly checked?: Promise<void> | undefined;
  /** Keeps a shard whose lease is in doubt. Resolves when it is open again, or has to close. */
  suspend?(): Promise<void> | undefined;
  /** Opens the shard if it is dormant. */
  wake?(): void;
  /** Lets a shard that can be dormant wake for a timer, or become dormant. Call it with each heartbeat. */
  tick?(now: number): void;
}

/** The result of an unsuccessful attempt to claim a shard. */
export interface OwnedElsewhere {
  readonly isOpen?: undefined;
  /** The node that owns the shard, if known. */
  readonly owner: string | undefined;
}

/** Whether a claim was unsuccessful. False for a shard that was claimed, even if it has closed since. */
export function isOwnedElsewhere(claimResult: LocalShard | OwnedElsewhere): claimResult is OwnedElsewhere {
  return claimResult.isOpen === undefined;
}

type Transition = "taking" | "leaving" | "suspended";

type OwnShardState =
  | { readonly kind: "open"; readonly shard: LocalShard }
  | {
    readonly kind: Transition;
    readonly shard: LocalShard | undefined;
    readonly done: Promise<LocalShard | OwnedElsewhere>;
  };

export interface TakeOptions {
  /** The epoch of a previous owner that is known to have ended, and whose claim may be overridden. */
  readonly over?: number | undefined;
  /** Whether no message waits for the shard, so that it may stay dormant. */
  readonly isBackground?: boolean;
}

export interface OwnShardsOptions {
  /** Claims a shard, unless another node owns it. */
  readonly claim: (index: number, options?: TakeOptions) => Promise<LocalShard | OwnedElsewhere>;
  /** Called when a shard was claimed, moved or lost, or a claim failed. `elsewhere` names any other owner. */
  readonly settled: (index: number, elsewhere: OwnedElsewhere | undefined) => void;
  /**
   * Called when new messages to a shard may be delivered again, because its previous owner has finished forwarding
   * older ones, or the wait for that has timed out.
   */
  readonly unblocked: (index: number) => void;
}

/** Tracks the state of this node's shards of one kind. */
export class OwnShards {
  readonly #options: OwnShardsOptions;
  readonly #states: Map<number, OwnShardState> = new Map();
  /** The pending closes of lost or released shards whose actors have not stopped yet. */
  readonly #closingShards: Map<Promise<unknown>, LocalShard> = new Map();
  /** For each lost or released shard, a promise that resolves when it has forwarded all of its messages. */
  readonly #forwarding: Map<number, Promise<unknown>> = new Map();
  /** The shards whose previous owner is still forwarding messages to this node. */
  readonly #expectedForwarding: Map<number, Delay> = new Map();

  constructor(options: OwnShardsOptions) {
    this.#options = options;
  }

  /** The indexes of the open shards. */
  get open(): readonly number[] {
    return this.indexes.filter((index) => this.#states.get(index)!.kind === "open");
  }

  /** The open shards that accept messages. */
  get shards(): readonly LocalShard[] {
    return this.indexes.flatMap((index) => this.get(index) ?? []);
  }

  /** The indexes of the shards that are open, being claimed or moving away. */
  get indexes(): readonly number[] {
    return [...this.#states.keys()];
  }

  /** All shards that may still have actors on this node, including those that are moving away or were lost. */
  get all(): readonly LocalShard[] {
    return [...this.#states.values().flatMap(({ shard }) => shard ? [shard] : []), ...this.#closingShards.values()];
  }

  /** The number of shards that are moving away. */
  get leaving(): number {
    return this.#states.values().filter(({ kind }) => kind === "leaving").toArray().length;
  }

  /** The shard, if it is open. */
  get(index: number): LocalShard | undefined {
    const state = this.#states.get(index);
    return state?.kind === "open" && state.shard.isOpen ? state.shard : undefined;
  }

  /** Whether a shard is open, being claimed or moving away. */
  has(index: number): boolean {
    return this.#states.has(index);
  }

  /** Whether a claim of the shard is in progress. */
  isClaiming(index: number): boolean {
    return this.#states.get(index)?.kind === "taking";
  }

  /**
   * Returns the shard, claiming it if it is free. Waits for a claim or move in progress. Callers share one
   * promise, so that their messages continue in the order of arrival.
   */
  take(index: number, options?: TakeOptions): Promise<LocalShard | OwnedElsewhere> {
    this.#checkOpen(index);
    const state = this.#states.get(index);
    if (state !== undefined) return state.kind === "open" ? Promise.resolve(state.shard) : state.done;
    return this.#trackTransition(index, "taking", this.#options.claim(index, options));
  }

  /** Takes a shard for which no message waits. Resolves when it is running, has no work, or has another owner. */
  async takeAndCheck(index: number): Promise<void> {
    const shard = await this.take(index, { isBackground: true });
    if (!shard.isOpen) return;
    await shard.checked;
    // Retry, because a shard that is lost during its check does not wake, even if it has work.
    if (!shard.isOpen) await this.takeAndCheck(index);
  }

  /**
   * Moves an open shard to `next`. Messages that arrive meanwhile wait, and are then sent to the node that
   * `currentOwner` names after the drain.
   */
  async giveUp(index: number, next: string | undefined, currentOwner = (): string | undefined => next): Promise<void> {
    const shard = this.get(index);
    if (shard === undefined) return;
    const released = shard.close(next).then(() => {
      if (shard.forwardingDone !== undefined) this.#trackClosingShard(index, shard, shard.forwardingDone);
      return { owner: currentOwner() };
    });
    await this.#trackTransition(index, "leaving", released, shard);
  }

  /** Drops a shard that has another owner or cannot be written, also during its move. Its actors then end. */
  lost(index: number, shard: LocalShard): void {
    const isCurrent = this.#states.get(index)?.shard === shard;
    if (isCurrent) this.#states.delete(index);
    this.#trackClosingShard(index, shard, shard.close());
    if (!shard.forwards && shard.forwardingDone !== undefined) {
      this.#trackClosingShard(index, shard, shard.forwardingDone);
    }
    if (isCurrent) this.#options.settled(index, undefined);
  }

  /** Delays new messages until `wait` ends, so that they do not overtake those that the previous owner forwards. */
  expectForwarding(index: number, wait: Delay): void {
    const earlier = this.#expectedForwarding.get(index);
    this.#expectedForwarding.set(index, wait);
    earlier?.end();
    wait.over.then(() => {
      if (this.#expectedForwarding.get(index) !== wait) return;
      this.#expectedForwarding.delete(index);
      this.#options.unblocked(index);
    });
  }

  /** Returns the pending wait for the messages that a shard's previous owner is forwarding, if any. */
  expectedForwarding(index: number): Delay | undefined {
    return this.#expectedForwarding.get(index);
  }

  /**
   * Returns a promise for the end of forwarding, if a lost or released shard is still forwarding its messages. Later
   * messages wait for it, so that they do not overtake the forwarded ones.
   */
  forwarding(index: number): Promise<unknown> | undefined {
    return this.#forwarding.get(index);
  }

  /** Whether messages of a shard are being forwarded, by this node or to it. */
  isForwarding(index: number): boolean {
    return this.#forwarding.has(index) || this.#expectedForwarding.has(index);
  }

  /** Suspends the in-memory shards whose lease is in doubt, and drops the shards that have closed. */
  suspendDoubtful(): void {
    for (const index of this.#states.keys()) this.#checkOpen(index);
  }

  /** Resolves when the actors of all lost or released shards have stopped. */
  async ended(): Promise<void> {
    await Promise.all(this.#closingShards.keys());
  }

  #checkOpen(index: number): void {
    const state = this.#states.get(index);
    if (state?.kind !== "open" || state.shard.isOpen) return;
    const { shard } = state;
    const decided = shard.suspend?.();
    if (decided === undefined) this.lost(index, shard);
    else this.#trackTransition(index, "suspended", decided.then(() => shard), shard);
  }

  #trackClosingShard(index: number, shard: LocalShard, ended: Promise<unknown>): void {
    const ending: Promise<unknown> = ended.finally(() => this.#closingShards.delete(ending));
    this.#closingShards.set(ending, shard);
    if (!shard.forwards) return;
    const all = Promise.allSettled([this.#forwarding.get(index), shard.actors.drained]).then(() => {
      if (this.#forwarding.get(index) !== all) return;
      this.#forwarding.delete(index);
      this.#options.settled(index, undefined);
    });
    this.#forwarding.set(index, all);
  }

  /** Tracks a shard while it is being claimed or moved, or is suspended. */
  #trackTransition(
    index: number,
    kind: Transition,
    change: Promise<LocalShard | OwnedElsewhere>,
    shard?: LocalShard,
  ): Promise<LocalShard | OwnedElsewhere> {
    const settle = (result: LocalShard | OwnedElsewhere): LocalShard | OwnedElsewhere => {
      // Ignore the result if the state has been replaced: the shard was lost during its move, and may have been claimed
      // again since.
      if (this.#states.get(index) !== state) return result;
      // A claimed shard may already be closed, if it was lost while it was opening.
      if (result.isOpen) this.#states.set(index, { kind: "open", shard: result });
      else this.#states.delete(index);
      if (result.isOpen === false) this.lost(index, result);
      this.#options.settled(index, isOwnedElsewhere(result) ? result : undefined);
      return result;
    };
    const done = change.then(settle, (error) => {
      settle({ owner: undefined });
      throw error;
    });
    const state: OwnShardState = { kind, shard, done };
    this.#states.set(index, state);
    return done;
  }
}
