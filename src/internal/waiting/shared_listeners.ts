/**
 * Makes several abort signals share their listeners, as if they were one signal.
 * @module
 */

/** The signal on which each listener is registered. */
export type ListenerSignals = WeakMap<object, AbortSignal>;

/**
 * Among the signals that share `signals`, a listener is registered only on the one that it was added to last, and can
 * be removed through any of them.
 */
export function shareListeners(signal: AbortSignal, homes: ListenerSignals): void {
  const { addEventListener: add, removeEventListener: remove } = EventTarget.prototype;
  signal.removeEventListener = (...[type, listener, options]: Parameters<typeof remove>): void => {
    remove.call((listener && homes.get(listener)) ?? signal, type, listener, options);
  };
  signal.addEventListener = (...[type, listener, options]: Parameters<typeof add>): void => {
    const home = listener && homes.get(listener);
    if (home && home !== signal) remove.call(home, type, listener, options);
    if (listener) homes.set(listener, signal);
    add.call(signal, type, listener, options);
  };
}
