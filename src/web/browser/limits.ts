/**
 * The limits and timings of the client. The limits of a gateway come with its `ready` frame.
 * @module
 */

/** How long a call is retried by default: long enough for a silent node to be replaced. */
export const CALL_TIMEOUT_MS = 30_000;

/**
 * A call is no longer sent in this last fraction of its timeout. Its answer would come too late, and its caller would
 * not know whether it was handled. Calls that were made together reach this point together.
 */
export const LAST_SHARE = 0.01;

/** How many items a subscription may have on their way or unread. */
export const CREDIT = 256;

/** After this silence the client pings, because a frozen server closes nothing. */
export const PING_AFTER_MS = 5_000;

/** How long the answer to a ping may take. */
export const PONG_MS = 2_500;

/** The characters that may be in flight to the gateway. Further calls wait in the page, and can still be aborted. */
export const UNCONFIRMED_MAX = 65_536;

/** The longest pause before the first retry. It doubles with each failure. */
export const PAUSE_MIN_MS = 100;

/** The longest pause before any retry. */
export const PAUSE_MAX_MS = 5_000;

/** The part of a gateway's frames per second that the client sends at once, since a network may bunch them up. */
export const BURST_SHARE = 0.5;

/** The part of them that it sends in the long run, since the two clocks differ. */
export const RATE_SHARE = 0.9;

/** How long `fallbackTransport` waits for a WebSocket to open, and then for its first answer, before it tries HTTP. */
export const UPGRADE_MS = 2_000;

/** An HTTP request without any answer for this long seems to be held up by a proxy, or by the browser. */
export const STALL_MS = 1_000;

/** How long a request may stay open behind a proxy that buffers. It is less than the timeouts of proxies. */
export const LONG_POLL_MS = 10_000;

/** For how long a client that was short of connections keeps none open. */
export const YIELD_MS = 60_000;

/** How long the gateway may keep a request open meanwhile: enough for most replies. */
export const BRIEF_POLL_MS = 100;

/** The pause after such a request has brought nothing. */
export const BRIEF_PAUSE_MS = 400;

/** How often an HTTP request is tried before the connection counts as lost. */
export const REQUEST_ATTEMPTS = 4;

/** After this many characters the client confirms them, even if it has nothing else to send. */
export const CONFIRM_LENGTH = 65_536;

/** A request writes what the previous one has shown that the link carries in this time. It is less than `STALL_MS`. */
export const WRITE_AIM_MS = 800;

/** The bounds of that. The least is like one part on a WebSocket, and the most passes the default of a body parser. */
export const WRITE_BYTES = { min: 8_192, max: 65_536 } as const;

/** After this time a request that writes is repeated. A link that has been silent for so long is already given up. */
export const WRITE_MS = 8_000;
