/**
 * Keeps an abort that Cinema has caused from ending the process. Files and child processes of Node.js emit the abort of
 * their signal as an `error`, and work that was started ahead rejects when no code is left to await it.
 * @module
 */

import { warnOnce } from "../../../base/log.ts";
import { textOf } from "../../../base/data/error_text.ts";
import { causeChainOf } from "../../../base/waiting/aborts.ts";
import { contextOwner } from "../running/context_owner.ts";

/** Whose code has a signal. Steps and projections run outside of any actor's async context. */
type Holder = "actor" | "background";

const holders: WeakMap<object, Holder> = new WeakMap();

/** Marks the reason with which Cinema aborts a signal of the program's code, and returns it. */
export function asAbortReason<R>(reason: R, holder: Holder): R {
  if (Object(reason) === reason) holders.set(reason as object, holder);
  return reason;
}

/** Creates a marked reason for an actor's signal, of the kind that `abort()` has by default. */
export function newAbortReason(message: string): DOMException {
  return asAbortReason(new DOMException(message, "AbortError"), "actor");
}

/**
 * Whether an uncaught error only says that Cinema has aborted a signal. An error that merely has the reason as its
 * cause may say that the program has failed.
 */
export function isOwnAbort(error: unknown, kind: "exception" | "rejection"): boolean {
  const reason = reasonIn(error);
  if (reason === undefined) return false;
  if (!hasLeftActors(reason)) return error === reason || isAbortError(error) || isAbortError(reason);
  // The rejection may be that of a top-level `await`. A program that has borrowed `ctx.signal` then has to fail.
  return isAbortError(error) && (kind === "exception" || isAbortError(reason));
}

/**
 * Call it when a rejection is ignored. If an actor's abort has reached other code, it may have ended a top-level
 * `await` or a `main()`, which the runtimes report like any other rejection.
 */
export function warnIfOutsideActors(error: unknown): void {
  const reason = reasonIn(error);
  if (reason === undefined || !hasLeftActors(reason)) return;
  const text = `Code outside of any actor has stopped at an abort that it did not catch: ${textOf(reason)}`;
  warnOnce("uncaught-abort", "", text);
}

function reasonIn(error: unknown): object | undefined {
  return causeChainOf(error).find((cause) => holders.has(cause));
}

function hasLeftActors(reason: object): boolean {
  return holders.get(reason) === "actor" && contextOwner() === undefined;
}

function isAbortError(error: unknown): boolean {
  try {
    return (error as Error).name === "AbortError";
  } catch {
    return false; // A getter or a proxy may throw.
  }
}
