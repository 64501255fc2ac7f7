/**
 * The extension point through which a remote address makes its actor watchable.
 * @module
 */

import type { ActorRef } from "../addr.ts";
import type { StopReason } from "../watch.ts";

/** Reports the end of a remote actor. All addresses of the actor share one, so that a watcher is notified once. */
export interface Watchable {
  /** Calls back once, never synchronously: when the actor has ended, or soon where it has ended already. */
  watch(ended: (reason: StopReason) => void): { cancel(): void };
}

const watchables: WeakMap<object, Watchable> = new WeakMap();

/** Says how the actor behind an address is watched. */
export function setWatchable(ref: ActorRef<never>, watchable: Watchable): void {
  watchables.set(ref, watchable);
}

/** How the actor behind an address is watched; undefined where it cannot be. */
export function watchableOf(ref: object): Watchable | undefined {
  return typeof ref === "object" && ref !== null ? watchables.get(ref) : undefined;
}
