/**
 * Finds a `Promise.race` or `Promise.any` that waits for something other than the promises of the context. The engine
 * cannot stop such a loser: an async helper continues to run steps and to take messages.
 *
 * A promise of a command is the context's own. So is what `then` or a combinator makes of such promises, unless a
 * handler returns another promise. That shows only when the handler runs, which may be before or after the race.
 * @module
 */

import type { Warning } from "../api/warning.ts";

/** The warning that a strict kind gets for such a race. */
export const BARE_RACE: Warning = {
  text: "The code gives Promise.race() or Promise.any() a promise that does not come from step, sleep, receive or " +
    "call, such as an async function's. If that function loses, it keeps running steps and taking messages. " +
    "Use race() of the context, which cancels the losers: race([() => helper(), () => sleep(ms)])",
  topic: "bare race",
  isAboutCode: true,
};

/** The promises that wait for something foreign to the context. */
const foreign: WeakSet<object> = new WeakSet();

/** Listeners for when a derived promise turns out to be foreign. The promise of a command never does. */
const listeners: WeakMap<object, (() => void)[]> = new WeakMap();

/** Notes a promise that `then` or a combinator has made. */
export function noteMade(promise: object): void {
  listeners.set(promise, []);
}

/** Notes that a promise waits for something foreign. */
export function noteForeign(promise: object): void {
  if (foreign.has(promise)) return;
  foreign.add(promise);
  for (const listener of listeners.get(promise)?.splice(0) ?? []) listener();
}

/** Calls `listener` once the promise is known to wait for something foreign. */
export function whenForeign(promise: object, listener: () => void): void {
  if (foreign.has(promise)) listener();
  else listeners.get(promise)?.push(listener);
}
