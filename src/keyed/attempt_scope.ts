/**
 * Tracks which attempt of a workflow's step the running code belongs to, also after an `await` and after the attempt
 * has ended.
 * @module
 */

import { type AsyncVariable, newAsyncVariable } from "../base/platform/async_variable.ts";

/** What an address needs to know about the step attempt that calls it. */
export interface AttemptScope {
  /** The step's name, or undefined once the attempt is over. */
  readonly runningStep: string | undefined;
  /** Keeps an error from ending the process if the step awaits it late, or never. */
  mayGoUnhandled(error: unknown): void;
}

/** The async context of step attempts. It is created lazily, so programs without workflows do not pay for it. */
let currentAttempt: AsyncVariable<AttemptScope> | undefined;

/** Calls `code` with `attempt` as its async context. */
export function runInAttempt<R>(attempt: AttemptScope, code: () => R): R {
  return (currentAttempt ??= newAsyncVariable()).run(attempt, code);
}

/**
 * Returns the attempt whose code is running. On a runtime without async context the attempt is unknown, so a step keeps
 * its permit while it awaits a workflow.
 */
export function enclosingAttempt(): AttemptScope | undefined {
  return currentAttempt?.getStore();
}

/** Throws a call's error. Inside a step, the error is marked so that an unhandled rejection is not fatal. */
export function throwCallError(error: unknown): never {
  enclosingAttempt()?.mayGoUnhandled(error);
  throw error;
}
