/**
 * The limits and defaults of the attendance of pages, with their reasons.
 * @module
 */

import type { Backoff } from "../../internal/waiting/backoff.ts";

/** Ms after its last report at which a tab has left its actor. A client notices a frozen gateway within 7.5 s. */
export const UNREPORTED_TAB_MS = 15_000;

/** An owner that notices the end of that time this many ms late may itself have missed the reports. */
export const LATE_EXPIRY_MS = 1_000;

/** Ms after which a closed tab has left its actor: time for a reload. */
export const CLOSED_TAB_MS = 4_500;

/** The pauses after an actor could not be told who is present. Later changes wait as long. */
export const NOTICE_RETRY: Backoff = { minMs: 1_000, maxMs: 8_000 };
