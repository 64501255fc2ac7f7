/**
 * The limits and defaults of presence tracking, with their reasons.
 * @module
 */

import type { Backoff } from "../../base/waiting/backoff.ts";

/**
 * How long a tab stays present after its gateway last reported it. That leaves time to reconnect, since a client
 * detects a frozen gateway in 7.5 s.
 */
export const UNREPORTED_TAB_MS = 15_000;

/**
 * If the owner notices a tab's expiry this late, the owner itself may have stalled and missed the gateway's reports.
 * The expiry is then extended once.
 */
export const LATE_EXPIRY_MS = 1_000;

/** How long a closed tab stays present, which allows for a page reload. */
export const CLOSED_TAB_MS = 4_500;

/** The retry backoff after a failed presence notification. Later changes also wait for the retry. */
export const NOTIFICATION_RETRY: Backoff = { minMs: 1_000, maxMs: 8_000 };
