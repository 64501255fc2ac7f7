/**
 * Microtasks that run outside of any async context. `AsyncLocalStorage` (and one day `AsyncContext`) propagates through
 * every promise, timer and microtask. Without this module, an actor woken by one request would handle the messages of
 * all other requests with that request's user and trace.
 *
 * The web has no call that leaves a context. But a callback that was given to `then` runs in the context of that call,
 * whoever resolves the promise; so a first callback is registered while this module loads, and each registers the next.
 * Where the module is loaded by an `import()` within a context, that one is kept instead of none.
 * @module
 */

/** A callback to be run. It must not throw. */
type Job = () => void;

// There is usually one job, which is stored without an array because this is on the path that wakes an actor.
let first: Job | undefined;
let others: Job[] | undefined;
let wake: () => void;

function keep(resolve: () => void): void {
  wake = resolve;
}

function runJobs(): void {
  // Re-arm first, so that jobs queued by these jobs get their own microtask in this same context.
  new Promise<void>(keep).then(runJobs);
  const job = first!;
  const more = others;
  first = others = undefined;
  job();
  if (more !== undefined) { for (const other of more) other(); }
}

new Promise<void>(keep).then(runJobs);

/** Calls `job` in a microtask, as `queueMicrotask` does, but in no async context. */
export function queueInRootContext(job: Job): void {
  if (first === undefined) {
    first = job;
    wake();
  } else (others ??= []).push(job);
}
