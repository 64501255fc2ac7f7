/**
 * The time in the store's thread, to which no `Clock` can be passed.
 * @module
 */

// deno-lint-ignore-file cinema/pure-core -- This file takes the place of the clock.

/** Milliseconds since the thread started. */
export function nowMs(): number {
  return performance.now();
}

/** Calls `act` at intervals, until the returned function is called. */
export function repeat(act: () => void, intervalMs: number): () => void {
  // On Deno, `setInterval` first loads the timers of Node.js, which would make the thread start a fifth slower.
  let signal: AbortSignal;
  function wait(): void {
    signal = AbortSignal.timeout(intervalMs);
    signal.addEventListener("abort", tick);
  }
  function tick(): void {
    wait();
    act();
  }
  wait();
  return () => signal.removeEventListener("abort", tick);
}

/** Blocks the thread. */
export function sleep(durationMs: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, durationMs);
}
