/**
 * Detects a `Promise.race` or `Promise.any` over a foreign promise, meaning one that the workflow context did not
 * create. The engine cannot cancel such a loser: an async helper keeps running steps and consuming messages.
 *
 * Promises that `then` or a combinator derives from commands are not foreign, unless a handler returns another promise.
 * That is known only once the handler runs, which may be before or after the race.
 *
 * @module
 */

import type { Warning } from "../api/warning.ts";

/** The warning for a workflow that races a promise which the engine cannot cancel. */
export const UNCANCELLABLE_RACE_WARNING: Warning = {
  text: "The code gives Promise.race() or Promise.any() a promise that does not come from step, sleep, receive or " +
    "call, such as an async function's. If that function loses, it keeps running steps and taking messages. " +
    "Use race() of the context, which cancels the losers: race([() => helper(), () => sleep(ms)])",
  topic: "bare race",
  isAboutCode: true,
};

/** The promises that depend on a promise from outside the workflow context. */
const foreignPromises: WeakSet<object> = new WeakSet();

/** Callbacks to run when a derived promise turns out to depend on a promise from outside the workflow context. */
const listeners: WeakMap<object, (() => void)[]> = new WeakMap();

/** Starts tracking a promise created by `then` or a combinator. */
export function trackDerived(promise: object): void {
  listeners.set(promise, []);
}

/** Marks a promise as depending on a promise from outside the workflow context, and notifies its listeners. */
export function markForeign(promise: object): void {
  if (foreignPromises.has(promise)) return;
  foreignPromises.add(promise);
  for (const listener of listeners.get(promise)?.splice(0) ?? []) listener();
}

/** Calls `listener` once `promise` is known to depend on a promise from outside the workflow context. */
export function whenForeign(promise: object, listener: () => void): void {
  if (foreignPromises.has(promise)) listener();
  else listeners.get(promise)?.push(listener);
}
