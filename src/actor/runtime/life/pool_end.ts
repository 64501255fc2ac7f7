/**
 * Tells the layers above when a pool ends or backs off. A pool is not an actor, so its life is that of its last worker.
 * @module
 */

import type { ActorRef } from "../../addr.ts";
import { PoolAddr } from "../sending/pool_addr.ts";
import type { Terminated } from "../../watch.ts";
import { cellOf } from "../sending/sending.ts";
import { isInLongBackoff, onLongBackoff } from "./long_backoff.ts";
import { onStopping } from "./stopping.ts";

/** The callbacks of {@linkcode followPool}. Each is called synchronously, and immediately if its event has passed. */
interface PoolListener {
  /** Called when no worker takes messages any more. */
  readonly stopping?: () => void;
  /** Called when all workers have ended, with the last notice, or the last worker's if all had ended before. */
  readonly ended: (last: Terminated) => void;
}

/**
 * Follows a pool that has only local workers. It listens to one worker at a time, so that registering stays cheap.
 * Returns a function that unsubscribes, because a worker may outlive many pools, or undefined for any other address.
 */
export function followPool(ref: ActorRef<never>, { stopping, ended }: PoolListener): (() => void) | undefined {
  const workers = PoolAddr.cellsOf(ref);
  if (workers.length === 0) return undefined;
  let unsubscribe: (() => void) | undefined;

  function awaitStop(index: number): void {
    while (workers[index]?.isAlive === false) index++;
    const worker = workers[index];
    if (worker !== undefined) {
      unsubscribe = onStopping(worker.addr, () => awaitStop(index + 1));
    } else {
      stopping?.();
      awaitEnd(0, workers.at(-1)!.terminated);
    }
  }

  function awaitEnd(index: number, last: Terminated | undefined): void {
    while (workers[index]?.terminated !== undefined) index++;
    const worker = workers[index];
    if (worker === undefined) ended(last!);
    else unsubscribe = worker.onClosed((notice) => awaitEnd(index + 1, notice));
  }

  awaitStop(0);
  return () => unsubscribe?.();
}

/**
 * Reports whether a local actor, or every living worker of a local pool, is in a long backoff: immediately, and
 * whenever that may have changed. Returns a function that unsubscribes.
 */
export function followBackoff(ref: ActorRef<never>, report: (isInBackoff: boolean) => void): () => void {
  const cell = cellOf(ref);
  const workers = cell === undefined ? PoolAddr.cellsOf(ref) : [cell];
  const check = () => {
    report(workers.every((worker) => isInLongBackoff(worker) || !worker.isAlive) && workers.some(isInLongBackoff));
  };
  const subscriptions = workers.map((worker) => onLongBackoff(worker, check));
  check();
  return () => subscriptions.forEach((unsubscribe) => unsubscribe());
}

/** Whether `next` has all living workers of `pool`. It is true if `pool` is no pool of local workers. */
export function hasLivingWorkersOf(next: ActorRef<never>, pool: ActorRef<never>): boolean {
  const workers = new Set(PoolAddr.cellsOf(next));
  return PoolAddr.cellsOf(pool).every((worker) => !worker.isAlive || workers.has(worker));
}
