/**
 * The limits and defaults of hot reload, with their reasons.
 * @module
 */

/** Ms that entities which own their store wait for running steps when they close. Most platforms allow 10 to 30 s. */
export const CLOSING_STEPS_MS = 10_000;

/** Ms that entities which are being replaced wait for the answers to calls that they have accepted. */
export const RELOAD_CALLS_MS = 10_000;

/** Ms for which calls wait after a hot reload until the new code hosts their kind. It may await something first. */
export const RELOAD_HOSTING_MS = 5_000;

/** Ms for which a process of `next build` keeps the store open at a time, while others may be waiting for it. */
export const BUILD_OPEN_MS = 500;

/** Ms that a process of `next build` waits for its turn at the store. Next.js gives up on a page after a minute. */
export const BUILD_LOCK_MS = 30_000;
