/**
 * Results of handlers that may have to be waited for.
 * @module
 */

/** Whether `value` is a promise or behaves as one. */
export function isThenable(value: unknown): value is PromiseLike<unknown> {
  if (value === null || (typeof value !== "object" && typeof value !== "function")) return false;
  return typeof (value as { then?: unknown }).then === "function";
}

/** Calls `run`, and calls `next` once it has returned, thrown or settled. Returns the result of `run`. */
export function runThen(run: () => unknown, next: () => void): unknown {
  let result: unknown;
  let isPending = false;
  try {
    result = run();
    isPending = isThenable(result);
  } finally {
    if (!isPending) next();
  }
  if (!isPending) return result;
  // A custom `then` must run only once, so convert it to a native promise.
  const settled = Promise.resolve(result as PromiseLike<unknown>);
  settled.then(next, next);
  return settled;
}
