/**
 * How the frames of `wire.ts` travel without a WebSocket. Each request is a `POST` to the gateway's URL with the query
 * `?cinema-tunnel`. Its body is a {@linkcode TunnelRequest} as JSON, which any body parser accepts.
 *
 * The gateway's frames come back as server-sent events. The data of each is a JSON string, called a part, whose first
 * character says what the rest is.
 * @module
 */

/** The query parameter that marks requests of the HTTP transport. */
export const TUNNEL_QUERY = "cinema-tunnel";

/** The prefix of a frame fragment that is not the last. */
export const PARTIAL = "+";

/** Marks a whole frame, or the last part of one. */
export const FINAL = ".";

/** Marks the `code` and the `reason` with which the gateway closes the socket, as JSON. */
export const CLOSING = "!";

/** The size allowed for a request body besides its frames, which may take twice `frameBytes` once escaped. */
export const TUNNEL_HEAD_BYTES_MAX = 512;

/** The body of a request. `received` counts the parts that the client has, and `sent` its earlier frames. */
export type TunnelRequest =
  | { readonly op: "open" }
  | {
    readonly op: "write";
    readonly tunnel: string;
    readonly received: number;
    readonly sent: number;
    readonly frames: readonly string[];
  }
  /** With `waitMs`, the response ends after the first parts, or after that time. Without it, it stays open. */
  | { readonly op: "read"; readonly tunnel: string; readonly received: number; readonly waitMs?: number | undefined }
  /** The gateway handles the `frames` first, as for a `write`. */
  | { readonly op: "close"; readonly tunnel: string; readonly sent: number; readonly frames: readonly string[] };

/** The response to `open`. */
export interface TunnelOpened {
  /** A secret that stands for the socket. It is never part of a URL, because those are logged. */
  readonly tunnel: string;
  readonly frameBytes: number;
}
