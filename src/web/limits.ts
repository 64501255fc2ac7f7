/**
 * The limits of a gateway, with their reasons.
 * @module
 */

/** The limits that a gateway imposes on its clients. */
export interface GatewayLimits {
  /**
   * The size of a client's frame or body. Beyond it, the socket is closed, or the status is 413.
   *
   * @default {65_536}
   */
  readonly frameBytes: number;
  /**
   * Sockets and HTTP requests that are open together. Beyond it, the status is 503.
   *
   * @default {10_000}
   */
  readonly sockets: number;
  /**
   * Unanswered calls on one socket. Further ones are refused, and the client retries them.
   *
   * @default {64}
   */
  readonly calls: number;
  /**
   * Subscriptions on one socket. Further ones are refused.
   *
   * @default {128}
   */
  readonly subscriptions: number;
  /**
   * Frames of one socket in a second. Beyond it, the socket is closed. The client keeps below it by itself.
   *
   * @default {100}
   */
  readonly framesPerSecond: number;
}

/** Enough for typing and pointer movements, and low enough that one socket cannot slow down the others. */
export const DEFAULT_LIMITS: GatewayLimits = {
  frameBytes: 65_536,
  sockets: 10_000,
  calls: 64,
  subscriptions: 128,
  framesPerSecond: 100,
};

/** How long a socket may be open without a user, since anybody can open one. */
export const HELLO_MS = 5_000;

/** How long a request may take to arrive, and `allow` and a schema to answer. Also the timeout of a call over HTTP. */
export const WAIT_MS = 30_000;

/** The longest timeout that a client gets for one attempt. It may then retry. */
export const CALL_MS_MAX = 60_000;

/** How deep a client's value may be nested. Schemas and handlers recurse. */
export const DEPTH_MAX = 64;

/** The length of an idempotency key, and of a cursor. */
export const ID_LENGTH_MAX = 128;

/** The length of a user's id, which must fit into an idempotency key beside that of the client. */
export const USER_ID_LENGTH_MAX = 800;

/** How much of a schema's error message is sent back. It may quote the value. */
export const ISSUE_LENGTH_MAX = 200;

/** The most credit that a subscription can have. */
export const CREDIT_MAX = 256;

/** With this much unsent, a connection gets no more items, and falls behind. */
export const UNSENT_BYTES_MAX = 1_048_576;

/** Items are cut into frames of about this length, since subscriptions take turns frame by frame. */
export const PAGE_LENGTH = 16_384;

/** A page is asked for a receipt after as many characters as its link has recently carried in this time. */
export const STRIDE_MS = 400;

/** The most characters between two receipts. On a link that turns slow, a call may wait behind twice as many. */
export const STRIDE_MAX = 65_536;

/**
 * The longest frame that goes in one message, on a fast link. Parts would slow down the broadcast of a burst of events.
 * If the link drops to 32 kbit/s, this still arrives before the client gives up.
 */
export const WHOLE_MAX = 24_576;

/** After this pause, a page may be about to ping. So a sign of life goes ahead of a message that may take long. */
export const PAUSE_MS = 1_000;

/** Such a message has more characters than these. */
export const ANNOUNCED_LENGTH = 1_024;

/** About how long subscriptions may delay a call, besides a round trip. Less would let jitter slow a fast link down. */
export const QUEUE_MS = 200;

/** The replies to a live question that may be on their way. With one, the link would idle for each round trip. */
export const LIVE_REPLIES_MAX = 2;

/** The receipts that a client may owe before its socket counts as full. The gateway remembers each. */
export const RECEIPTS_MAX = 2_048;

/** The interval at which a full socket is polled. No event says that it has room again. */
export const DRAIN_POLL_MS = 50;

/** The frames that a client may send while it reads nothing. Their answers would pile up. */
export const UNREAD_FRAMES_MAX = 1_000;

/** The interval at which silent sockets are pinged and then closed, and event streams are kept open through proxies. */
export const BEAT_MS = 10_000;

/** The least time between two asks of a live question. */
export const LIVE_INTERVAL_MS = 50;

/** How long a call waits for a presence at its key that was requested before it, and is still being checked. */
export const OPENING_MS = 1_000;

/** How long `close` waits for open calls by default. */
export const CLOSE_MS = 5_000;

/** How long it then waits for clients to confirm, so that the server's shutdown does not cut off the last answers. */
export const GOODBYE_MS = 1_000;

/** Over HTTP, frames are cut into parts of this length, so that any frame can be passed between nodes. */
export const TUNNEL_PART_LENGTH = 16_384;

/** One read of a tunnel returns no more parts once it has this length. */
export const TUNNEL_BATCH_LENGTH = 131_072;

/** How many ms of `framesPerSecond` a tunnel passes on at once. A socket is closed beyond a whole second. */
export const TUNNEL_BURST_MS = 900;

/** How long a closed tunnel waits for its client to read the rest, and why it was closed. */
export const TUNNEL_LINGER_MS = 10_000;

/** A client over HTTP has one request that reads, and one that writes. */
export const TUNNEL_REQUESTS_PER_SOCKET = 2;

/** The bytes that the bodies of tunnel requests share. Until a body is complete, it may be anybody's. */
export const TUNNEL_BODIES_BYTES = 33_554_432;

/** With a large `frameBytes`, they get more: room for this many of the largest size. */
export const TUNNEL_BODIES_MIN = 4;

/** The least that a chunk of such a body counts for, because keeping even one byte takes about this much memory. */
export const CHUNK_BYTES_MIN = 64;

/** The pause after a report of who is present, or a request to disconnect a user, has not reached its node. */
export const REPORT_RETRY_MS = 1_000;

/** For how long a request to disconnect a user is repeated. A node that is cut off closes its sockets sooner. */
export const DISCONNECT_MS = 60_000;
