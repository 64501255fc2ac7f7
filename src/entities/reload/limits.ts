/**
 * The limits and defaults of hot reload, with their reasons.
 * @module
 */

/** How long a hot reload waits for the calls in flight before it closes the old entities. */
export const RELOAD_CALLS_MS = 10_000;

/** How long calls wait after a hot reload for the new code to host their kind, since it may await something first. */
export const RELOAD_HOSTING_MS = 5_000;

/** How long a `next build` process keeps the store open at a time, while other processes may be waiting for it. */
export const BUILD_OPEN_MS = 500;

/** How long a `next build` process waits for the store's lock. Next.js gives up on a page after a minute. */
export const BUILD_LOCK_MS = 30_000;
