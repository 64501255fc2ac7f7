/**
 * Tracks which attempt of a workflow's step the running code belongs to, also after an `await` and after the attempt
 * has ended.
 * @module
 */

import { type AsyncVariable, newAsyncVariable } from "../../internal/platform/async_variable.ts";

/** What an address needs to know about the step attempt that calls it. */
export interface AttemptScope {
  /** The name of its step, until the attempt is over. */
  readonly runningStep: string | undefined;
  /** Keeps an error from ending the process if the step awaits it late, or never. */
  mayGoUnhandled(error: unknown): void;
}

/** Created by the first attempt, so that programs without workflows do not load the module. */
let running: AsyncVariable<AttemptScope> | undefined;

/** Calls the code of an attempt. */
export function runInAttempt<R>(attempt: AttemptScope, code: () => R): R {
  return (running ??= newAsyncVariable()).run(attempt, code);
}

/**
 * The attempt whose code is running. If the runtime cannot tell, a step keeps its permit while it awaits a workflow.
 */
export function enclosingAttempt(): AttemptScope | undefined {
  return running?.getStore();
}

/** Throws the error of a call. If a step has made the call, no promise that rejects with it ends the process. */
export function failCall(error: unknown): never {
  enclosingAttempt()?.mayGoUnhandled(error);
  throw error;
}
