/**
 * Intercepts unhandled rejections before they end the process. Each runtime has its own way to do that.
 * @module
 */

/** Returns true to suppress an unhandled rejection. May be called more than once for the same rejection. */
type Claim = (promise: Promise<unknown>, reason: unknown) => boolean;

/** Learns that a rejected promise has got a handler after all. */
type Handled = (reason: unknown, promise: Promise<unknown>) => void;

/** As much of `process` as is used here. */
interface Process {
  readonly versions?: { readonly node?: string; readonly bun?: string };
  emit(name: string, ...args: unknown[]): boolean;
  prependListener(name: string, listener: (...args: never[]) => void): void;
  listeners(name: string): { readonly cinemaClaim?: Claim }[];
}

/**
 * Offers each unhandled rejection to `claim`; unclaimed ones get the runtime's default treatment. `handled` is called
 * when a promise gets a handler later.
 */
export function interceptRejections(claim: Claim, handled: Handled): void {
  // Deno has a `process` too, and so have some bundles for browsers.
  const process = "Deno" in globalThis ? undefined : (globalThis as unknown as { process?: Process }).process;
  if (process?.versions?.node === undefined) return onWeb(claim, handled);
  // When a promise is handled late, `process` names the promise without its reason.
  const reasons = new WeakMap<Promise<unknown>, unknown>();
  const claimAndNote: Claim = (promise, reason) => {
    if (!claim(promise, reason)) return false;
    reasons.set(promise, reason);
    return true;
  };
  const handledLate = (promise: Promise<unknown>): boolean => {
    if (reasons.has(promise)) handled(reasons.get(promise), promise);
    return reasons.delete(promise);
  };
  if (process.versions.bun === undefined) onNode(process, claimAndNote, handledLate);
  else onBun(process, claimAndNote, handledLate);
}

/** The events are cast, because the types of a worker and those of Bun do not know them. */
function onWeb(claim: Claim, handled: Handled): void {
  globalThis.addEventListener?.("unhandledrejection", (event) => {
    const { promise, reason } = event as PromiseRejectionEvent;
    if (!claim(promise, reason)) return;
    event.preventDefault();
    event.stopImmediatePropagation();
  });
  globalThis.addEventListener?.("rejectionhandled", (event) => {
    const { reason, promise } = event as PromiseRejectionEvent;
    handled(reason, promise);
  });
}

/**
 * Wraps `emit`. A listener would turn off what Node.js does with all other rejections, and could not keep the event
 * from the listeners of the program, which often end the process.
 */
function onNode(process: Process, claim: Claim, handledLate: (promise: Promise<unknown>) => boolean): void {
  const { emit } = process;
  process.emit = function (name, ...args) {
    if (name === "unhandledRejection" && claim(args[1] as Promise<unknown>, args[0])) return true;
    if (name === "rejectionHandled" && handledLate(args[0] as Promise<unknown>)) return true;
    return emit.call(this, name, ...args);
  };
}

/**
 * Bun does not call `emit`, so a listener is needed. A listener stops Bun from exiting, so it rethrows rejections that
 * no copy of this library claims, unless the program has its own listener.
 */
function onBun(process: Process, claim: Claim, handledLate: (promise: Promise<unknown>) => boolean): void {
  function listener(reason: unknown, promise: Promise<unknown>): void {
    if (claim(promise, reason)) return;
    const listeners = process.listeners("unhandledRejection");
    if (listeners.every(({ cinemaClaim }) => cinemaClaim?.(promise, reason) === false)) throw reason;
  }
  process.prependListener("unhandledRejection", Object.assign(listener, { cinemaClaim: claim }));
  process.prependListener("rejectionHandled", handledLate);
}
