/**
 * Keeps unhandled rejections of asks from ending the process.
 *
 * A handler may ask several actors at once and await the replies one by one. If it is told to stop, or all asks time
 * out, the first error ends the handler, and the others become unhandled rejections, which would end the process. This
 * module intercepts them. Code that awaits such a promise later still gets its error; a rejection that stays unhandled
 * is reported as a failure.
 * @module
 */

import { ASK_TIMEOUT_MS } from "../../../base/limits.ts";
import { Deadline, type Deadlines } from "../../../base/waiting/deadlines.ts";
import { warnIfOutsideActors } from "./own_aborts.ts";
import { interceptRejections, listenForRejections } from "./rejections.ts";

/** Receives the error of an ask whose rejection was never handled. */
export interface UnhandledAskHost {
  /** Times the grace period in which the rejection may still be handled. Without it, there is no grace period. */
  readonly deadlines?: Deadlines;
  /** Reports the error. */
  tell(error: unknown): void;
}

/** Where to report a rejection, keyed by the ask's promise or, for derived promises, its error. `null` mutes it. */
const hosts = new WeakMap<object, UnhandledAskHost | null>();

/**
 * An ask fails: its `promise` rejects with `error`.
 *
 * If an actor has asked (`isOfActor`), derived promises are covered too: a `Promise.all`, a `then`, an async function
 * that awaits the ask. Otherwise they are left to the platform, because a program whose `await` fails must end.
 */
export function trackRejectedAsk(
  promise: Promise<unknown>,
  error: unknown,
  host: UnhandledAskHost,
  isOfActor: boolean,
): void {
  // A client may ask in a process that has no system.
  listenForRejections();
  hosts.set(promise, host);
  if (!isObjectOrFunction(error) || hosts.get(error) === null) return;
  if (isOfActor) hosts.set(error, host);
  else hosts.delete(error); // The error may already be tracked, if an actor's own ask failed with it.
}

/** Covers every promise that rejects with `error`, as {@linkcode trackRejectedAsk} does for an actor. */
export function trackAskError(error: unknown, host: UnhandledAskHost): void {
  if (isObjectOrFunction(error) && hosts.get(error) !== null) hosts.set(error, host);
}

/** Marks `reason` as an abort reason, so that unhandled rejections with it are ignored. */
export function giveUpQuietly(reason: object): void {
  hosts.set(reason, null);
}

/** An unhandled rejection in its grace period. */
class UnhandledAsk extends Deadline {
  override isDone = false;
  readonly #error: unknown;
  readonly #host: UnhandledAskHost;

  constructor(error: unknown, host: UnhandledAskHost) {
    // A handler that first awaits another reply may take this long to get to this one.
    super(ASK_TIMEOUT_MS);
    this.#error = error;
    this.#host = host;
  }

  /** The rejection was handled after all. */
  handled(): void {
    this.isDone = true;
    this.freshIn?.remove(this);
    unhandled.delete(this.#error);
  }

  override expire(): void {
    this.handled();
    this.#host.tell(this.#error);
  }

  /** Reports the error at once when the system shuts down. */
  override closed(): void {
    this.expire();
  }
}

/** The unhandled rejections in their grace period, keyed by error because many asks may fail with the same one. */
const unhandled = new Map<unknown, UnhandledAsk>();

/** Takes an unhandled rejection if it belongs to an ask. */
function claim(promise: Promise<unknown>, reason: unknown): boolean {
  const ofError = isObjectOrFunction(reason) ? hosts.get(reason) : undefined;
  const host = ofError === undefined ? hosts.get(promise) : ofError;
  if (host === undefined) return false;
  if (host === null) warnIfOutsideActors(reason);
  if (host === null || unhandled.has(reason)) return true;
  if (host.deadlines === undefined) {
    host.tell(reason);
    return true;
  }
  const waiting = new UnhandledAsk(reason, host);
  unhandled.set(reason, waiting);
  host.deadlines.add(waiting);
  return true;
}

function isObjectOrFunction(value: unknown): value is object {
  return (typeof value === "object" && value !== null) || typeof value === "function";
}

interceptRejections(claim, (reason) => unhandled.get(reason)?.handled());
