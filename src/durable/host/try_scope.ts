/**
 * Tells which try of a workflow's step the running code belongs to, also after an `await` and when the try is over.
 * @module
 */

import { type AsyncVariable, newAsyncVariable } from "../../internal/async_variable.ts";

/** A try of a workflow's step, as far as the addresses that its code calls need to know it. */
export interface TryScope {
  /** Keeps an error from ending the process if the step awaits it late, or never. */
  mayGoUnheard(error: unknown): void;
}

/** Made by the first try, so that programs without workflows do not load the module. */
let running: AsyncVariable<TryScope> | undefined;

/** Calls the code of a try. */
export function runInTry<R>(attempt: TryScope, code: () => R): R {
  return (running ??= newAsyncVariable()).run(attempt, code);
}

/** The try whose code is running. If the runtime cannot tell, a step keeps its permit while it awaits a workflow. */
export function enclosingTry(): TryScope | undefined {
  return running?.getStore();
}

/** Throws the error of a call. If a step has made the call, no promise that rejects with it ends the process. */
export function failCall(error: unknown): never {
  enclosingTry()?.mayGoUnheard(error);
  throw error;
}
