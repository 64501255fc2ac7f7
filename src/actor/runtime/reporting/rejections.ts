/**
 * Intercepts unhandled rejections before they end the process. Each runtime has its own way to do that.
 *
 * A rejection that a part of the library claims is hidden from the program. Of the others, one that an actor has
 * started is reported as that actor's failure: the program's listeners still get it, but it does not end the process.
 * One that cannot be traced to an actor may be the program's own, so it is left to the runtime unless a system opts in.
 * @module
 */

import { queueRealMicrotask } from "../../../base/clock.ts";
import { contextOwner } from "../running/context_owner.ts";
import { isOwnAbort, warnIfOutsideActors } from "./own_aborts.ts";
import { isFromCallback, type Reports } from "./reports.ts";
import { IS_WORKERD } from "../../../base/platform/workerd.ts";

/** Returns true to suppress an unhandled rejection. May be called more than once for the same rejection. */
type Claim = (promise: Promise<unknown>, reason: unknown) => boolean;

/** Called when a rejected promise gets a handler later. */
type HandledListener = (reason: unknown, promise: Promise<unknown>) => void;

/** The part of `process` that is used here. */
interface Process {
  readonly versions?: { readonly node?: string; readonly bun?: string };
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly execArgv: readonly string[];
  emit(name: string, ...args: unknown[]): boolean;
  prependListener(name: string, listener: (...args: never[]) => void): void;
  listeners(name: string): { readonly cinemaClaim?: Claim }[];
}

const platform = globalThis as unknown as { process?: Process };

/** An event by which this copy of the library finds out whether its wrapper is still a part of `process.emit`. */
const PROBE = "cinema:probe";

const interceptors: { readonly claim: Claim; readonly handled: HandledListener }[] = [];

/** The reports of the running systems with `surviveUnhandledRejections`. The oldest gets the untraced rejections. */
const survivors: Set<Reports> = new Set();

/** The promises that were reported as failures. */
const reported: WeakSet<Promise<unknown>> = new WeakSet();

/** The reasons of claimed promises. When a promise is handled late, `process` names it without its reason. */
const claimedReasons: WeakMap<Promise<unknown>, unknown> = new WeakMap();

let isListening = false;

/**
 * Offers each unhandled rejection to `claim`, from the first call of {@linkcode listenForRejections} on. `handled` is
 * called when a promise gets a handler later.
 */
export function interceptRejections(claim: Claim, handled: HandledListener): void {
  interceptors.push({ claim, handled });
}

/** Hooks into the runtime, once. No module calls this while it loads, so that an import changes nothing. */
export function listenForRejections(): void {
  if (isListening) return;
  isListening = true;
  // Deno and workerd have a `process` too, and so do some bundles for browsers.
  const process = "Deno" in globalThis || IS_WORKERD ? undefined : platform.process;
  if (process?.versions?.node === undefined) onWeb();
  else if (process.versions.bun === undefined) onNode(process);
  else onBun(process);
}

/** Passes untraced rejections to `reports`, until the returned function is called. */
export function surviveRejections(reports: Reports): () => void {
  survivors.add(reports);
  return () => void survivors.delete(reports);
}

function isClaimed(promise: Promise<unknown>, reason: unknown): boolean {
  if (!interceptors.some(({ claim }) => claim(promise, reason))) {
    if (!isOwnAbort(reason, "rejection")) return false;
    warnIfOutsideActors(reason);
  }
  claimedReasons.set(promise, reason);
  return true;
}

/** Returns whether the promise had been claimed. */
function handledLate(promise: Promise<unknown>): boolean {
  if (!claimedReasons.has(promise)) return false;
  for (const { handled } of interceptors) handled(claimedReasons.get(promise), promise);
  return claimedReasons.delete(promise);
}

/**
 * Reports a rejection to its actor, or else to a system that has opted in. Returns false if there is neither.
 *
 * Runtimes restore the context in which the promise was rejected. That is not the actor's if a callback from elsewhere
 * has rejected it, such as that of a shared connection. Bun has none at all if no JavaScript code was on the stack, as
 * when `Promise.all` or `then` passes a rejection on, and it has no promise hooks that could make up for that.
 */
function report(promise: Promise<unknown>, error: unknown): boolean {
  if (reported.has(promise)) return true;
  const cell = contextOwner();
  if (cell === undefined) {
    const [survivor] = survivors;
    if (survivor === undefined || isFromCallback(promise)) return false;
    survivor.failedUntraced(error);
  } else if (!cell.wasToldToEnd(error)) cell.survive({ error, isKnown: false });
  reported.add(promise);
  return true;
}

/** Whether the program listens for an event of `process`. The runtime then calls the listeners, and does not exit. */
function isListenedFor(name: "unhandledRejection" | "uncaughtException"): boolean {
  return (platform.process?.listeners?.(name).length ?? 0) > 0;
}

/** Installs the web listeners. The events are cast, because the types of workers and of Bun lack them. */
function onWeb(): void {
  globalThis.addEventListener?.("unhandledrejection", (event) => {
    const { promise, reason } = event as PromiseRejectionEvent;
    if (isClaimed(promise, reason)) {
      event.preventDefault();
      event.stopImmediatePropagation();
    } else if (report(promise, reason)) {
      // Deno calls the listeners of `process` only if the default is not prevented.
      if (!isListenedFor("unhandledRejection") && !isListenedFor("uncaughtException")) event.preventDefault();
    }
  });
  globalThis.addEventListener?.("rejectionhandled", (event) => handledLate((event as PromiseRejectionEvent).promise));
  globalThis.addEventListener?.("error", (event) => {
    if (isOwnAbort((event as ErrorEvent).error, "exception")) event.preventDefault();
  });
}

/**
 * Keeps `emit` wrapped. Whenever `signal-exit` (of execa and many others) adds or removes its listeners for signals, it
 * goes back to the `emit` that it saw at import. Node.js looks for unhandled rejections only after the microtasks.
 */
function onNode(process: Process): void {
  let checked = wrapEmit(process);
  function check(): void {
    if (process.emit !== checked) checked = process.emit(PROBE, interceptors) ? process.emit : wrapEmit(process);
  }
  for (const event of ["newListener", "removeListener"]) {
    process.prependListener(event, (name: unknown) => name === "SIGTERM" && queueRealMicrotask(check));
  }
}

/**
 * Wraps `emit`. A listener would turn off what Node.js does with all other rejections, and could not keep the event
 * from the listeners of the program, which often end the process.
 */
function wrapEmit(process: Process): Process["emit"] {
  const { emit } = process;
  return process.emit = function (name, ...args) {
    if (name === PROBE && args[0] === interceptors) return true;
    if (name === "rejectionHandled" && handledLate(args[0] as Promise<unknown>)) return true;
    if (name === "uncaughtException" && mutes(process, args[0], args[1])) return true;
    if (name !== "unhandledRejection") return emit.call(this, name, ...args);
    const [reason, promise] = args as [unknown, Promise<unknown>];
    if (isClaimed(promise, reason)) return true;
    const isReported = report(promise, reason);
    return emit.call(this, name, ...args) || (isReported && !isListenedFor("uncaughtException"));
  };
}

/**
 * Takes an uncaught exception if it is an abort by Cinema. A failed top-level `await` has the origin of a
 * rejection, and muting it would end the program there without an error. In the strict mode of Node.js, every unhandled
 * rejection arrives in the same way, and the muted ones must not end the process.
 */
function mutes(process: Process, error: unknown, origin: unknown): boolean {
  if (origin !== "unhandledRejection") return isOwnAbort(error, "exception");
  const flags = [process.env["NODE_OPTIONS"], ...process.execArgv].join(" ");
  // The options of a configuration file are not among the flags.
  const mayBeStrict = /--unhandled[-_]rejections\W+strict|-config-file/.test(flags);
  if (!mayBeStrict || !isOwnAbort(error, "rejection")) return false;
  warnIfOutsideActors(error);
  return true;
}

/**
 * Bun does not call `emit`, so a listener is needed. A listener stops Bun from exiting, so it rethrows rejections that
 * no copy of this library takes, unless the program has its own listener.
 *
 * An abort that is thrown as an exception is not muted. That would take a listener for `uncaughtException`, which
 * changes how every other error ends the process.
 */
function onBun(process: Process): void {
  const isTaken: Claim = (promise, reason) =>
    isClaimed(promise, reason) || (report(promise, reason) && !isListenedFor("uncaughtException"));
  function listener(reason: unknown, promise: Promise<unknown>): void {
    if (isTaken(promise, reason)) return;
    const listeners = process.listeners("unhandledRejection");
    if (listeners.every(({ cinemaClaim }) => cinemaClaim?.(promise, reason) === false)) throw reason;
  }
  process.prependListener("unhandledRejection", Object.assign(listener, { cinemaClaim: isTaken }));
  process.prependListener("rejectionHandled", handledLate);
}
