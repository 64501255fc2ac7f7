/**
 * The numbers of the client. The limits of a gateway come with its `ready` frame.
 * @module
 */

/** How long a call is tried by default: long enough for a silent node to be replaced. */
export const CALL_TIMEOUT_MS = 30_000;

/** How many items a subscription may have on their way or unread. */
export const CREDIT = 256;

/** After this silence the client pings, because a frozen server closes nothing. */
export const PING_AFTER_MS = 5_000;

/** How long the answer to a ping may take. */
export const PONG_MS = 2_500;

/** The characters that may be on their way to the gateway. Further calls wait in the page, and can still be given up. */
export const UNCONFIRMED_MAX = 65_536;

/** The longest pause before the first retry. It doubles with each failure. */
export const PAUSE_MIN_MS = 100;

/** The longest pause before any retry. */
export const PAUSE_MAX_MS = 5_000;

/** The part of a gateway's frames per second that the client sends at once, since a network may bunch them up. */
export const BURST_SHARE = 0.5;

/** The part of them that it sends in the long run, since the two clocks differ. */
export const RATE_SHARE = 0.9;
