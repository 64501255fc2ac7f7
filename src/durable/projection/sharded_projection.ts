/**
 * A projection over several shards. Each node delivers the events of the shards that it owns.
 * @module
 */

import type { Clock } from "../../base/clock.ts";
import { runOutside } from "../../base/platform/async_context.ts";
import { onAbort } from "../../base/waiting/abort_listeners.ts";
import { type Backoff, backoffMs } from "../../base/waiting/backoff.ts";
import { Sleeper, waitAtMost } from "../../base/waiting/delay.ts";
import { Semaphore } from "../../base/waiting/semaphore.ts";
import { STOP_TIMEOUT_MS } from "../../base/limits.ts";
import type { DurableEvent } from "../../keyed/events.ts";
import type { Projection, ProjectionSpec, ProjectionStatus, RunningProjection } from "./projection.ts";
import type { Shard } from "../shard/shard.ts";
import { RETRY } from "../../keyed/limits.ts";
import type { SharedStore } from "../../store/shared_store.ts";
import { AbsentProjection } from "./absent_projection.ts";
import { PROJECTION_ABSENT_MS, PROJECTION_BATCHES_MAX } from "../leases/limits.ts";
import type { Peers } from "../../sharding/protocol/peers.ts";

/** The backoff for polling the projection cursor of a shard that is not on this node. */
const CURSOR_POLL_BACKOFF: Backoff = { minMs: 10, maxMs: 500 };

export interface ShardedProjectionOptions {
  readonly store: SharedStore;
  readonly clock: Clock;
  readonly emit: (event: DurableEvent) => void;
  readonly peers: Peers;
}

/** Combines the projections of this node's shards. */
export class ShardedProjection implements Projection {
  readonly #spec: ProjectionSpec;
  readonly #store: SharedStore;
  readonly #clock: Clock;
  /** The per-shard projections that are running or stopping, each with its shard index. */
  readonly #shardProjections: Map<RunningProjection, number> = new Map();
  readonly #sleeper: Sleeper = new Sleeper();
  readonly #batchPermits: Semaphore;
  readonly #absenceCheck: AbsentProjection;
  readonly #cursorsCreated: Promise<void>;
  #isClosed = false;
  /**
   * Whether closing has finished. No cursor may be stored from then on, because that would recreate a projection that
   * has been retired meanwhile.
   */
  #hasEnded = false;

  constructor(spec: ProjectionSpec, { store, clock, emit, peers }: ShardedProjectionOptions) {
    const { name, kind } = spec;
    const report = (error: Error): void => {
      if (!this.#isClosed) emit({ kind: "projection-failed", name, id: this.status.toldId, error });
    };
    this.#absenceCheck = new AbsentProjection({ name, kind, store, peers, report });
    // Without a cluster the consumer gets one batch at a time, as on the other stores.
    this.#batchPermits = new Semaphore(peers.isAlone ? 1 : PROJECTION_BATCHES_MAX);
    this.#store = store;
    this.#clock = clock;
    this.#spec = spec;
    this.#cursorsCreated = this.#createCursors(emit);
  }

  get name(): string {
    return this.#spec.name;
  }

  /** The name of the kind whose events it delivers. */
  get kind(): string {
    return this.#spec.kind;
  }

  /** The status of a failing shard, if any; otherwise the highest id delivered on this node. */
  get status(): ProjectionStatus {
    const all = [...this.#shardProjections.keys()].map(({ status }) => status);
    const failing = all.find((status) => status.failing !== undefined);
    return failing ?? { toldId: Math.max(0, ...all.map(({ toldId }) => toldId)) };
  }

  /** Also delivers the events of `shard`, for as long as this node owns it. */
  add(index: number, shard: Shard): void {
    if (this.#isClosed) return;
    // Leave the current async context, because the projection outlives the request that caused the claim.
    runOutside(() => {
      const part = shard.project({
        ...this.#spec,
        into: this.#deliverBatch,
        closed: () => this.#shardProjections.delete(part),
      });
      this.#shardProjections.set(part, index);
    });
  }

  /** Waits for all shards, also those that are on other nodes or have no owner yet. */
  async caughtUp(): Promise<void> {
    await Promise.all([this.#cursorsCreated, ...this.#shardIndexes.map((index) => this.#waitForShard(index))]);
    this.#absenceCheck.caughtUp();
  }

  skip(id: number): boolean {
    return [...this.#shardProjections.keys()].some((part) => part.skip(id));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const wasClosed = this.#isClosed;
    this.#isClosed = true;
    this.#sleeper.wake();
    const stopped = [...this.#shardProjections.keys()].map((part) => part[Symbol.asyncDispose]());
    await Promise.all([...stopped, waitAtMost(this.#clock, STOP_TIMEOUT_MS, this.#cursorsCreated)]);
    this.#hasEnded = true;
    // Unregister only once: by the time of a second call, the name may belong to another projection.
    if (!wasClosed) this.#spec.closed();
  }

  /** Passes a batch to the consumer under the concurrency limit. An abandoned batch releases its permit. */
  readonly #deliverBatch: ProjectionSpec["into"] = (events, context) =>
    this.#batchPermits.run(async () => {
      const { signal } = context;
      signal.throwIfAborted();
      const stopped = Promise.withResolvers<void>();
      const removeAbortListener = onAbort(signal, () => stopped.resolve());
      const batch = Promise.resolve().then(() => this.#spec.into(events, context)).finally(removeAbortListener);
      await Promise.race([batch, stopped.promise]);
      if (!signal.aborted) return;
      let isDone = false;
      await waitAtMost(this.#clock, STOP_TIMEOUT_MS, batch.then(() => isDone = true));
      if (!isDone) throw signal.reason;
    });

  get #shardIndexes(): readonly number[] {
    return Array.from({ length: this.#store.shards }, (_, index) => index);
  }

  /**
   * Stores a cursor in every shard, whether or not it is open here. A shard retains its events only for the projections
   * that have a cursor in it.
   */
  async #createCursors(emit: (event: DurableEvent) => void): Promise<void> {
    const { name, kind, start } = this.#spec;
    const storeCursors = async (): Promise<void> => {
      if (this.#hasEnded) return;
      await Promise.all(this.#shardIndexes.map((index) => this.#store.shard(kind, index).moveCursor(name, 0)));
    };
    for (let failures = 1; !this.#isClosed; failures++) {
      try {
        return await start.begin(storeCursors);
      } catch (error) {
        emit({ kind: "projection-failed", name, id: 0, error });
        await this.#pause(backoffMs(failures, RETRY));
      }
    }
  }

  /** Waits until one shard has caught up, wherever it runs. For a remote shard, polls the stored cursor. */
  async #waitForShard(index: number): Promise<void> {
    const shard = this.#store.shard(this.kind, index);
    let endId = Infinity;
    let lastProgress = { cursor: -1, since: 0 };
    for (let polls = 1; !this.#isClosed; polls++) {
      const [part] = this.#shardProjections.entries().find(([part, at]) => at === index && !part.isClosed) ?? [];
      try {
        if (part !== undefined) {
          await part.caughtUp();
          // `caughtUp()` also resolves when the shard's projection stops, which does not mean that it has caught up.
          if (!part.isClosed) return;
        }
        const cursor = await shard.cursor(this.name) ?? 0;
        const { lastId, isLast } = await shard.history(this.kind, cursor);
        if (isLast) endId = Math.min(endId, lastId);
        if (cursor >= endId) return;
        const now = this.#clock.now();
        const isStalled = cursor === lastProgress.cursor && now - lastProgress.since >= PROJECTION_ABSENT_MS;
        if (isStalled) this.#absenceCheck.stalled(index);
        if (isStalled || cursor !== lastProgress.cursor) lastProgress = { cursor, since: now };
      } catch {
        // Ignore the error and poll again. The heartbeat already reports store outages.
      }
      await this.#pause(backoffMs(polls, CURSOR_POLL_BACKOFF));
    }
  }

  async #pause(ms: number): Promise<void> {
    if (!this.#isClosed) await this.#sleeper.sleep(this.#clock, ms);
  }
}
