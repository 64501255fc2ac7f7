/**
 * Decides when data that can wait in the store must leave the memory of this process, and which data.
 *
 * The measured heap says when, and encoded sizes say what. A character of JSON takes between 1.4 and 25 bytes of heap,
 * so a budget of encoded sizes would either unload what fits, or keep what does not. Limits by count cover what has no
 * encoded size, such as the private fields of actors.
 *
 * All stores of a process share its heap, so the large actors of all of them are listed together.
 * @module
 */

import type { Cell } from "../../actor/runtime/life/cell.ts";
import { stopIfIdle } from "../../actor/runtime/life/idle_timer.ts";
import type { CommitGate } from "../actor/gate.ts";
import type { HostedKind } from "../actor/hosted_kind.ts";
import { BUSY_ACTORS_SKIPPED_MAX, HEAP_BYTES_PER_BULK_CHARACTER, LARGE_LENGTH, LOW_MEMORY_SHARE } from "../limits.ts";
import { heapLimits, heapUsed } from "../../base/platform/heap.ts";

/** A limit on how many items of one type a process keeps in memory. */
export interface MemoryLimit {
  readonly most: number;
  /** The lower limit that applies while more than half of the heap is in use. */
  readonly inFullHeap: number;
}

/** Whether `count` items exceed the limit. A lower limit applies while the heap is over half full. */
export function exceedsMemoryLimit(count: number, { most, inFullHeap }: MemoryLimit): boolean {
  return count >= most || (count >= inFullHeap && heapUsed() > heapLimits().cautious / 2);
}

/**
 * Returns the amount of data, in characters, that is significant for this heap. Less than that is safe to load at once,
 * and is not worth unloading.
 */
export function bulkLength(): number {
  return heapLimits().oldSpace / HEAP_BYTES_PER_BULK_CHARACTER;
}

/** A durable actor in memory. */
export interface ResidentActor {
  readonly cell: Cell;
  readonly kind: HostedKind;
  readonly entityId: string;
  readonly gate: CommitGate;
  /**
   * The load pacer of the actor's store. Only loads from the same store wait for this actor to stop, because another
   * store's clock may be a virtual one that has stopped.
   */
  readonly loads: { unloading: Promise<unknown> | undefined };
}

/** A loaded actor that is or once was large. */
interface SizedActor extends ResidentActor {
  /** The actor's serialized size, or 0 if that is below `LARGE_LENGTH`. */
  length: number;
}

/** The actors whose sizes lie between two powers of two, the least recently used first, and the sum of their sizes. */
interface SizeClass {
  readonly actors: Set<SizedActor>;
  length: number;
}

/**
 * Tracks the serialized sizes of this process's large durable actors, and unloads idle ones while memory is low.
 *
 * Whenever an actor grows while memory is low, twice its growth is freed, so that the heap keeps shrinking. Actors are
 * grouped by size, and the group with the most data is unloaded first. So a small actor that holds a session's
 * connection stays loaded while large documents are unloaded.
 */
class LargeActors {
  readonly #actors: Map<Cell, SizedActor> = new Map();
  readonly #sizeClasses: SizeClass[] = [];
  #totalLength = 0;
  /** The number of characters that still have to be freed. It is negative after unloading a very large actor. */
  #lengthToFree = 0;

  /** Whether large actors take enough of the heap that unloading them would help. */
  get isWorthUnloading(): boolean {
    return this.#totalLength > 0 && this.#totalLength > bulkLength();
  }

  /** Whether the heap is near its limit, and unloading would help. */
  get isMemoryLow(): boolean {
    return this.isWorthUnloading && heapUsed() > LOW_MEMORY_SHARE * heapLimits().oldSpace;
  }

  /**
   * Whether an actor must stay loaded although it is idle, because it is the journal of a running workflow with a large
   * history.
   */
  readonly isHeldByRun = (cell: Cell): boolean => {
    const actor = this.#actors.get(cell);
    return actor?.kind.runOf?.(actor.entityId) !== undefined;
  };

  /** Records the size of an actor that is in use. If it has grown while memory is low, unloads other actors. */
  resize(resident: ResidentActor, length: number): void {
    const { cell } = resident;
    if (!cell.isAlive) return;
    let actor = this.#actors.get(cell);
    if (actor === undefined) {
      this.#actors.set(cell, actor = { ...resident, length: 0 });
      cell.onClosed(() => this.#forget(cell));
    }
    const growth = length - actor.length;
    this.#setLength(actor, length < LARGE_LENGTH ? 0 : length);
    if (growth <= 0 || actor.length === 0) return;
    this.#lengthToFree = this.isMemoryLow ? this.#lengthToFree + 2 * growth : 0;
    if (this.#lengthToFree > 0) this.#freeMemoryFor(actor);
  }

  /** Unloads a large actor that is unlikely to be used again, if it is idle and memory is low. */
  dismiss(cell: Cell): void {
    if (this.#actors.has(cell) && !this.isHeldByRun(cell) && this.isMemoryLow) stopIfIdle(cell);
  }

  #freeMemoryFor(growing: SizedActor): void {
    const threshold = bulkLength();
    const classes = this.#sizeClasses.filter(({ length }) => length > 0).sort((a, b) => b.length - a.length);
    for (const { actors } of classes.filter(({ length }, rank) => rank === 0 || length > threshold)) {
      let skipsLeft = Math.min(actors.size, BUSY_ACTORS_SKIPPED_MAX);
      for (const actor of actors) {
        // Do not unload a large actor to free a small amount, because reloading it would force even more actors to
        // unload.
        if (this.#lengthToFree < Math.min(actor.length, threshold)) return;
        if (skipsLeft === 0) break;
        const isLeaving = actor !== growing && this.#unload(actor, growing);
        if (isLeaving) this.#lengthToFree -= actor.length;
        else skipsLeft--;
        // A busy actor counts as just used, so the next search begins with others.
        this.#setLength(actor, isLeaving ? 0 : actor.length);
      }
    }
    // Cap the amount still to free, or the next growth would unload all the actors that were busy this time.
    this.#lengthToFree = Math.min(this.#lengthToFree, threshold);
  }

  /** Unloads an idle actor, or parks the run that holds its history. Returns whether the actor is leaving memory. */
  #unload({ cell, kind, entityId, gate, loads }: SizedActor, growing: SizedActor): boolean {
    const run = kind.runOf?.(entityId);
    // If the growing actor is of the same workflow kind, keep the order of that kind's backlog: new runs are then
    // evicted instead of those that already wait, so that steps start in order.
    if (run !== undefined) return run.evict({ keepsOrder: kind.name === growing.kind.name });
    // Unload only an actor that has no uncommitted turns, and is idle. Loads wait for `unloading`, so its stop must
    // depend neither on a handler nor on a commit.
    if (!cell.isAlive || gate.hasTurnsOf(entityId)) return false;
    stopIfIdle(cell);
    if (!cell.isAlive) loads.unloading = cell.addr.closed;
    return !cell.isAlive;
  }

  #forget(cell: Cell): void {
    this.#setLength(this.#actors.get(cell)!, 0);
    this.#actors.delete(cell);
  }

  /** Moves an actor to the most recently used end of the size class for its new length. */
  #setLength(actor: SizedActor, length: number): void {
    if (actor.length > 0) {
      const from = this.#classOf(actor.length);
      from.actors.delete(actor);
      from.length -= actor.length;
    }
    if (length > 0) {
      const to = this.#classOf(length);
      to.actors.add(actor);
      to.length += length;
    }
    this.#totalLength += length - actor.length;
    actor.length = length;
  }

  #classOf(length: number): SizeClass {
    return this.#sizeClasses[Math.floor(Math.log2(length))] ??= { actors: new Set(), length: 0 };
  }
}

/** The large actors of this process. */
export const largeActors: LargeActors = new LargeActors();
