/**
 * Tells the layers above when an actor stops taking messages, which in a drain is long before its end.
 * @module
 */

import type { ActorRef } from "../../addr.ts";

/** The stop listeners by address. Few actors have any, so they are not a field of `Cell`. */
const listeners: WeakMap<ActorRef<never>, Set<() => void>> = new WeakMap();

let stopRequests = 0;

/** A counter that grows whenever a local actor is asked to stop. A list of living actors is valid until it changes. */
export function stopRequestCount(): number {
  return stopRequests;
}

/** Calls back, synchronously, when a local actor is next asked to stop. Returns a function that unsubscribes. */
export function onStopping(addr: ActorRef<never>, callback: () => void): () => void {
  const callbacks = listeners.get(addr) ?? new Set();
  listeners.set(addr, callbacks.add(callback));
  return () => void callbacks.delete(callback);
}

/** Counts a stop request. Call it before user code, such as an abort listener, can run. */
export function countStopRequest(): void {
  stopRequests++;
}

/** Calls the listeners of an actor, once. */
export function tellStopping(addr: ActorRef<never>): void {
  const callbacks = listeners.get(addr);
  if (callbacks === undefined) return;
  listeners.delete(addr);
  for (const callback of callbacks) callback();
}
