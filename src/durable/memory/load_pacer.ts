/**
 * Limits how much data of large actors a process reads from its store at a time.
 *
 * An actor's size is unknown until it is read, so a load reads first. If the budget is exhausted, the load drops its
 * rows and queues in three cases: the actor has further pages, memory is low, or it is a workflow for which no caller
 * waits. While loads are queued, further loads of a large kind join them without reading, so few actors are read twice.
 * Kinds with only small actors never wait here.
 *
 * A load waits only for the store and for replays, and never for a step or a handler, which may need another load.
 *
 * @module
 */

import type { Scheduler } from "../../actor/runtime/running/scheduler.ts";
import { Semaphore } from "../../base/waiting/semaphore.ts";
import type { PacedLoad } from "../actor/entity_host.ts";
import { HeldBy } from "../../keyed/errors.ts";
import { LARGE_LENGTH, LOW_MEMORY_LOADS_SHARE } from "../limits.ts";
import { isLastPage, type Loaded } from "../../store/store.ts";
import type { EventRow } from "../../store/turn.ts";
import { kindOf } from "../../keyed/entity_id.ts";
import { bytesOfTexts, historyBytesMax, oversizedHistoryText } from "./large_history.ts";
import { bulkLength, largeActors } from "./memory_pressure.ts";
import type { Shard } from "../shard/shard.ts";

/** A group of actor loads that share a memory budget. */
class LoadPool {
  /** Limits the total characters that the loads have read or reserved. */
  readonly budget: Semaphore = new Semaphore(bulkLength());
  /**
   * A history that is read page by page can outgrow the budget. Once twice the budget is in use, only the load that
   * holds this lock may read further pages.
   */
  readonly overdraft: Semaphore = new Semaphore(1);
  /**
   * Serializes the decoding of large actors. Otherwise concurrent loads would all measure the heap before any has grown
   * it, and none would unload other actors.
   */
  readonly decoding: Semaphore = new Semaphore(1);
  /** The size of the last large actor of each kind. */
  readonly lengths: Map<string, number> = new Map();
}

/** Throttles actor loads from one store. Asks with a timeout have their own pool, so a backlog cannot delay them. */
export class LoadPacer {
  /** Resolves when this store's most recently unloaded actor has stopped, which frees its memory. */
  unloading: Promise<unknown> | undefined;
  /** The workflows of each shard whose histories exceed the limit. Reading one again would only fill the heap. */
  readonly oversized: WeakMap<Shard, Set<string>> = new WeakMap();
  readonly #pools: Map<boolean, LoadPool> = new Map();
  readonly #scheduler: Scheduler;

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  /** See `EntityHost.beginLoad`. */
  begin(shard: Shard, entityId: string, timeoutMs: number | undefined, onRead: (length: number) => void): PacedLoad {
    const hasTimeout = (timeoutMs ?? Infinity) < Infinity;
    let pool = this.#pools.get(hasTimeout);
    if (pool === undefined) this.#pools.set(hasTimeout, pool = new LoadPool());
    const isBacklog = timeoutMs === undefined && shard.workflows.has(kindOf(entityId));
    return new BudgetedLoad(this, pool, { shard, entityId, isBacklog, onRead });
  }

  /**
   * Resolves when a loaded actor has had time to handle its message, so that its load can return its share of the
   * budget. It does not wait for an async handler.
   *
   * A workflow in a heavy backlog also waits for the replays of its kind, because no workflow can be parked before its
   * replay. While memory is low, the call also waits for the turn's commit, before which the actor cannot be unloaded,
   * and for the actors that were unloaded to make room for it.
   */
  async caughtUp({ slices, gate, workflows }: Shard, entityId: string, isBacklog: boolean): Promise<void> {
    const wasMemoryLow = largeActors.isMemoryLow;
    // A plain yield would overtake the actors that wait for the scheduler.
    await this.#scheduler.pause();
    await slices.wait(kindOf(entityId));
    if (isBacklog) await workflows.get(kindOf(entityId))?.hostedWorkflow.awaitReplays();
    if (wasMemoryLow || largeActors.isMemoryLow) await Promise.all([gate.idle(), this.unloading]);
  }
}

/** The actor that a {@linkcode BudgetedLoad} reads. */
interface LoadTarget {
  readonly shard: Shard;
  readonly entityId: string;
  /** Whether the actor is a workflow with no waiting caller. Most of its memory use appears only after its replay. */
  readonly isBacklog: boolean;
  readonly onRead: (length: number) => void;
}

/** Reads one actor from the store, within its pool's memory budget. */
class BudgetedLoad implements PacedLoad {
  readonly #pacer: LoadPacer;
  readonly #pool: LoadPool;
  readonly #shard: Shard;
  readonly #entityId: string;
  readonly #isBacklog: boolean;
  readonly #onRead: (length: number) => void;
  /** The number of characters read so far. */
  #readLength = 0;
  /** The number of characters reserved from the budget. */
  #reservedLength = 0;
  /** The size of the pages of a workflow's history, after the first. */
  #historyBytes = 0;
  #hasOverdraft = false;
  #isDecoding = false;

  constructor(pacer: LoadPacer, pool: LoadPool, { shard, entityId, isBacklog, onRead }: LoadTarget) {
    this.#pacer = pacer;
    this.#pool = pool;
    this.#shard = shard;
    this.#entityId = entityId;
    this.#isBacklog = isBacklog;
    this.#onRead = onRead;
  }

  async first(): Promise<Loaded> {
    if (this.#pacer.oversized.get(this.#shard)?.has(this.#entityId)) throw oversizedError();
    const { budget, lengths } = this.#pool;
    let expectedLength = budget.waiting > 0 ? lengths.get(kindOf(this.#entityId)) : undefined;
    for (;; expectedLength = this.#readLength) {
      if (expectedLength !== undefined) await this.#reserve(expectedLength);
      let loaded: Loaded | undefined = await this.#shard.store.load(this.#entityId);
      const length = this.#readLength = lengthOfLoaded(loaded);
      if (length < LARGE_LENGTH) {
        // Drop the kind's size estimate, or its small actors would keep queueing as if they were large.
        if (expectedLength !== undefined) lengths.delete(kindOf(this.#entityId));
        return loaded;
      }
      lengths.set(kindOf(this.#entityId), length);
      const { isMemoryLow } = largeActors;
      // Shrink the budget while memory is low. Restore it only when no load is queued, because a garbage collection
      // briefly makes memory look plentiful.
      if (isMemoryLow) budget.permits = LOW_MEMORY_LOADS_SHARE * bulkLength();
      else if (budget.waiting === 0) budget.permits = bulkLength();
      const fitsBudget = length <= 2 * this.#reservedLength || budget.taken - this.#reservedLength < budget.permits;
      const mayOverflow = isLastPage(loaded.events) && !isMemoryLow && !this.#isBacklog;
      if ((fitsBudget || mayOverflow) && await this.#prepareToDecode(fitsBudget)) return loaded;
      // Drop the rows before waiting, because a suspended async function keeps its variables alive.
      loaded = undefined;
    }
  }

  async eventsAfter(entityId: string, seq: number): Promise<readonly EventRow[]> {
    const { budget, overdraft } = this.#pool;
    if (!this.#hasOverdraft && budget.taken >= 2 * budget.permits) {
      await overdraft.acquire();
      this.#hasOverdraft = true;
      this.#setReserved(0);
    }
    const page = await this.#shard.store.eventsAfter(entityId, seq);
    this.#countHistoryPage(page);
    this.#readLength += lengthOfTexts(page);
    if (!this.#hasOverdraft) this.#setReserved(this.#readLength);
    this.#onRead(this.#readLength);
    return page;
  }

  end(): void {
    this.#endDecoding();
    if (this.#hasOverdraft) this.#pool.overdraft.release();
    if (this.#reservedLength === 0) return;
    if (!this.#isBacklog && !largeActors.isMemoryLow) return this.#setReserved(0);
    this.#pacer.caughtUp(this.#shard, this.#entityId, this.#isBacklog).then(() => this.#setReserved(0));
  }

  /**
   * Waits until earlier loads are decoded, and then frees memory for this actor. Returns `false` if memory is low by
   * then, and this load does not fit into the budget.
   */
  async #prepareToDecode(fitsBudget: boolean): Promise<boolean> {
    const { clock } = this.#shard;
    this.#setReserved(this.#readLength);
    if (largeActors.isWorthUnloading) {
      await this.#pool.decoding.acquire();
      this.#isDecoding = true;
    }
    const { isMemoryLow } = largeActors;
    if (isMemoryLow && !fitsBudget) {
      this.#endDecoding();
      return false;
    }
    this.#onRead(this.#readLength);
    // Yield, so that the actors that were just unloaded can stop.
    if (isMemoryLow) await clock.yield();
    // Release the decoding lock after one yield, so that a load that reads more pages does not block the others.
    if (this.#isDecoding) clock.yield().then(() => this.#endDecoding());
    return true;
  }

  #endDecoding(): void {
    if (this.#isDecoding) this.#pool.decoding.release();
    this.#isDecoding = false;
  }

  /** @throws {HeldBy} If this page takes a workflow's history beyond its limit. */
  #countHistoryPage(page: readonly EventRow[]): void {
    if (!this.#shard.workflows.has(kindOf(this.#entityId))) return;
    this.#historyBytes += bytesOfTexts(page);
    if (this.#historyBytes <= historyBytesMax()) return;
    const { oversized } = this.#pacer;
    oversized.set(this.#shard, (oversized.get(this.#shard) ?? new Set<string>()).add(this.#entityId));
    throw oversizedError();
  }

  async #reserve(length: number): Promise<void> {
    this.#setReserved(0);
    await this.#pool.budget.enter(false, length)?.granted;
    this.#reservedLength = length;
    const { closed } = this.#shard.gate;
    if (closed !== undefined) throw closed.cause;
  }

  #setReserved(length: number): void {
    this.#pool.budget.resize(this.#reservedLength, length);
    this.#reservedLength = length;
  }
}

function oversizedError(): HeldBy {
  return new HeldBy("the workflow", new RangeError(oversizedHistoryText()));
}

function lengthOfLoaded({ state, snapshot, events, timers }: Loaded): number {
  return (state?.text.length ?? 0) + (snapshot?.text.length ?? 0) + lengthOfTexts(events) + lengthOfTexts(timers);
}

function lengthOfTexts(rows: readonly { readonly text: string }[]): number {
  let length = 0;
  for (const { text } of rows) length += text.length;
  return length;
}
