/**
 * The extension point through which a remote address makes its actor watchable.
 * @module
 */

import type { ActorRef } from "../../addr.ts";
import type { StopReason } from "../../watch.ts";

/** Reports the end of a remote actor. All addresses of a name share one, so that a watcher is notified once. */
export interface Watchable {
  /** Calls back once, never synchronously: when the actor has ended, or soon if it has already ended. */
  watch(ended: (reason: StopReason) => void, watcher?: object): RemoteWatch;
  /** Whether the address has an `isAlive`. That is false while its node is unreachable, and may then become true. */
  readonly knowsLife?: boolean;
}

/** The watch of one watcher. It needs `again` and `taken` if its address can pass from one actor to another. */
export interface RemoteWatch {
  /**
   * Handles a repeated `watch`. Calls back like `watch`, unless the address leads to an actor that is already watched.
   */
  again?(ended: (reason: StopReason) => void): void;
  /** The watcher has taken the oldest notice out of its mailbox. Returns whether another one may follow. */
  taken?(): boolean;
  /** Prevents all further callbacks. */
  cancel(): void;
}

const watchables: WeakMap<object, Watchable> = new WeakMap();

/** Defines how the actor behind an address is watched. */
export function setWatchable(ref: ActorRef<never>, watchable: Watchable): void {
  watchables.set(ref, watchable);
}

/** How the actor behind an address is watched; undefined if it cannot be. */
export function watchableOf(ref: object): Watchable | undefined {
  return typeof ref === "object" && ref !== null ? watchables.get(ref) : undefined;
}
