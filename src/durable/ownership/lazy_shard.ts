/**
 * A shard that costs almost nothing while it has no work. In an application with many kinds, most shards are idle, and
 * would otherwise dominate the heap, the startup time and the moves.
 *
 * The node owns an idle shard like any other, but the shard is _dormant_: only its claim exists. It opens on a message,
 * shortly before a timer, or immediately if it has tells, unfinished workflows, index entries or present browser tabs.
 * Only the owner writes to a shard, so one check of the store is enough. A shard that has been idle for a while becomes
 * dormant again, under the same claim. A shard with a projection stays open.
 *
 * @module
 */

import type { SendOptions } from "../../actor/addr.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import type { ShardLostError } from "../../keyed/errors.ts";
import type { LoadedActors } from "../../keyed/actors/loaded_actors.ts";
import type { Operation } from "../../keyed/routes.ts";
import type { Shard } from "../shard/shard.ts";
import { INDEX_KIND } from "../index/layout.ts";
import type { SharedShard } from "../../store/shared_store.ts";
import type { Claim } from "../../store/store.ts";
import { AT_START } from "../../store/turn.ts";
import { entityIdOf, kindOf } from "../../keyed/entity_id.ts";
import { DORMANT_AFTER_MS, WAKE_AHEAD_MS } from "../leases/limits.ts";
import type { LocalShard } from "../../sharding/placement/own_shards.ts";

export interface LazyShardOptions {
  readonly store: SharedShard;
  readonly claim: Claim;
  readonly isOfWorkflows: boolean;
  /** Whether the shard opens immediately, because it is known to have work. */
  readonly isAwake: boolean;
  /** Returns the store's current Unix time in ms. */
  readonly now: () => number;
  /** Starts running the shard. */
  readonly open: (claim: Claim, lazy: LazyShard) => Shard;
  /** Releases the claim of a shard that is not open. */
  readonly release: (claim: Claim) => Promise<void>;
  /** Called when the shard is lost while it is not open. An open shard reports its own loss. */
  readonly lost: (error: ShardLostError, lazy: LazyShard) => void;
}

/** A claimed shard of durable actors or workflows, which is open only while it has work. */
export class LazyShard implements LocalShard {
  /** Resolves when the store has shown whether the shard has work. It never rejects. */
  readonly checked: Promise<void> | undefined;
  readonly #options: LazyShardOptions;
  #runningShard: Shard | undefined;
  /** The shard's claim while the shard is not open. */
  #claim: Claim;
  /** When the shard must open or, if it is open, when its next idle check is due. */
  #dueAt = Infinity;
  /** Whether the shard has been used since the last idle check. */
  #wasUsed = false;
  /**
   * The number of operations in flight. They keep the shard awake, because one that waits for a workflow's result has
   * no loaded actor that would.
   */
  #operationsInFlight = 0;
  /** Whether the shard was released or lost while it was not open. */
  #isClosed = false;

  constructor(options: LazyShardOptions) {
    this.#options = options;
    this.#claim = options.claim;
    if (options.isAwake) this.wake();
    else this.checked = this.#checkForInitialWork();
  }

  /** The running shard, unless it is dormant. */
  get awake(): Shard | undefined {
    return this.#runningShard;
  }

  get isDormant(): boolean {
    return this.#runningShard === undefined;
  }

  get asyncTurns(): LocalShard["asyncTurns"] {
    return this.#runningShard?.asyncTurns;
  }

  get gate(): LocalShard["gate"] {
    return this.#runningShard?.gate;
  }

  get claim(): Claim {
    return this.#runningShard?.gate.claim ?? this.#claim;
  }

  get actors(): LoadedActors {
    return this.wake().actors;
  }

  get isOpen(): boolean {
    return this.#runningShard?.isOpen ?? !this.#isClosed;
  }

  get forwards(): boolean {
    return this.#runningShard !== undefined;
  }

  get isBusy(): boolean {
    return this.#runningShard?.isBusy ?? false;
  }

  get forwardingDone(): Promise<unknown> | undefined {
    return this.#runningShard?.forwardingDone;
  }

  async operate(entityId: string, operation: Operation, options?: SendOptions): Promise<unknown> {
    this.#operationsInFlight++;
    try {
      return await this.wake().operate(entityId, operation, options);
    } finally {
      this.#operationsInFlight--;
    }
  }

  /** Wakes the shard if a timer is due soon, or makes it dormant if it is idle. Call it with each heartbeat. */
  tick(now: number): void {
    if (now < this.#dueAt || this.#isClosed) return;
    if (this.#runningShard === undefined) return void this.wake();
    this.#dueAt = now + DORMANT_AFTER_MS;
    if (this.#isIdle(this.#runningShard)) this.#becomeDormant(this.#runningShard);
    this.#wasUsed = false;
  }

  /** Ends a shard whose claim no longer holds. */
  lose(error: ShardLostError): void {
    if (this.#runningShard !== undefined) return this.#runningShard.gate.lose(error);
    this.#isClosed = true;
    this.#options.lost(error, this);
  }

  async close(next?: string): Promise<void> {
    if (this.#runningShard !== undefined) return await this.#runningShard.close(next);
    if (this.#isClosed) return;
    this.#isClosed = true;
    await this.#options.release(this.#claim);
  }

  /** Opens the shard if it is dormant. */
  wake(): Shard {
    this.#wasUsed = true;
    if (this.#runningShard !== undefined) return this.#runningShard;
    this.#dueAt = this.#options.now() + DORMANT_AFTER_MS;
    const shard = this.#runningShard = this.#options.open(this.#claim, this);
    // If the shard closed just after the caller looked it up, return a closed `Shard`. That rejects the call, and the
    // caller retries.
    if (this.#isClosed) closeKeepingClaim(shard);
    return shard;
  }

  async #checkForInitialWork(): Promise<void> {
    const dueAt = await this.#readDueAt();
    if (this.#runningShard !== undefined || this.#claim !== this.#options.claim) return;
    this.#dueAt = dueAt;
    this.tick(this.#options.now());
  }

  /**
   * Whether the shard has no work. A shard with followed actors or present tabs is never idle, because the lease
   * renewals of subscribers and gateways set `#wasUsed`.
   */
  #isIdle({ isOpen, actors, gate, deliveries, workflows, projections, heldActors, unhosted }: Shard): boolean {
    const work = this.#operationsInFlight + actors.size + gate.waiting + deliveries.size + projections.size +
      heldActors.size;
    if (!isOpen || this.#wasUsed || work > 0) return false;
    // Sleeping workflows and tells to unhosted kinds also keep the shard open. The store would show them too, but
    // checking in memory saves reading their rows at each idle check.
    const hasWorkflows = workflows.values().some(({ load, index }) => load.workflows + index.unfinished > 0);
    return !hasWorkflows && unhosted.kindsWith("tell").length === 0;
  }

  /** Closes the shard but keeps its claim, if the store shows no work and nothing was committed during that read. */
  async #becomeDormant(shard: Shard): Promise<void> {
    const { position } = shard.gate.claim;
    const dueAt = await this.#readDueAt();
    const { claim } = shard.gate;
    if (dueAt <= this.#dueAt || claim.position !== position || !this.#isIdle(shard)) return;
    [this.#runningShard, this.#claim, this.#dueAt] = [undefined, claim, dueAt];
    closeKeepingClaim(shard);
  }

  /** Reads from the store when the shard must next be open. Never rejects. */
  async #readDueAt(): Promise<number> {
    const { store, isOfWorkflows } = this.#options;
    try {
      const [tells, timerAt = Infinity, hasOtherWork] = await Promise.all([
        store.tells(undefined),
        store.nextTimerAt(AT_START - 1),
        isOfWorkflows
          ? store.countRuns(kindOf(store.id)).then(({ unfinished, isIndexed }) => unfinished > 0 || !isIndexed)
          // A shard of actors also opens if its index collections are not empty. They then hold entries of removed
          // indexes, which must be deleted, or tabs that were present, whose departure must be reported.
          : store.collections(entityIdOf(INDEX_KIND, store.id)).then(({ length }) => length > 0),
      ]);
      return tells.length > 0 || hasOtherWork ? -Infinity : timerAt - WAKE_AHEAD_MS;
    } catch {
      // Open the shard now, because a running shard reports store failures and retries.
      return -Infinity;
    }
  }
}

/** Closes a shard that has no actors. Commits are shut off first, so that `close()` does not release the claim. */
function closeKeepingClaim(shard: Shard): void {
  shard.gate.close(new Error("The shard is no longer open"));
  shard.close().catch(ignore("It has no actors"));
}
