/**
 * Tells the layers above when a pool ends. A pool is not an actor, so its life is that of its last worker.
 * @module
 */

import type { ActorRef } from "../../addr.ts";
import { PoolAddr } from "../../pool.ts";
import type { Terminated } from "../../watch.ts";
import { onStopping } from "./stopping.ts";

/** The callbacks of {@linkcode followPool}. Each is called synchronously. */
interface PoolListener {
  /** Called when the last running worker is asked to stop. */
  readonly stopping: () => void;
  /** Called with the notice of the last worker when it has ended, or immediately if all workers have ended. */
  readonly ended: (last: Terminated) => void;
}

/**
 * Follows the workers of a pool that has only local ones. Returns a function that unsubscribes, because a worker may
 * outlive many pools. Returns undefined for any other address.
 */
export function followPool(ref: ActorRef<never>, { stopping, ended }: PoolListener): (() => void) | undefined {
  const workers = PoolAddr.cellsOf(ref);
  if (workers.length === 0) return undefined;
  let running = 0;
  let unended = workers.length;
  const subscriptions: (() => void)[] = [];
  // Each worker gets callbacks of its own, so that one which the pool lists twice is also counted twice.
  for (const worker of workers) {
    if (worker.isAlive) {
      running++;
      subscriptions.push(onStopping(worker.addr, () => {
        running--;
        if (running === 0) stopping();
      }));
    }
    subscriptions.push(worker.onClosed((notice) => {
      unended--;
      if (unended === 0) ended(notice);
    }));
  }
  return () => subscriptions.forEach((unsubscribe) => unsubscribe());
}
