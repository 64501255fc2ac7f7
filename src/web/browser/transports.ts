/**
 * The ways to a gateway besides a WebSocket. A bundler leaves them out of a page that does not import them.
 * @module
 */

import { type Fetch, HttpSocket } from "./http_socket.ts";
import { UPGRADE_MS } from "./limits.ts";
import type { ClientSocket, Platform } from "./platform.ts";
import type { Transport } from "./types.ts";

const webFetch: Fetch = (url, init) => fetch(url, init);

/**
 * Reaches the gateway with HTTP requests and an event stream, for a route that cannot accept a WebSocket, as in
 * Next.js. All guarantees stay the same, and the requests may reach any replica.
 *
 * @example
 * ```ts
 * import { connect, httpTransport } from "@cinema/cinema/client";
 *
 * const client = connect("https://chat.example/api", "a token", { transport: httpTransport });
 * client.close();
 * ```
 */
export const httpTransport: Transport = (url: string | URL, platform: Platform): ClientSocket =>
  new HttpSocket(url, platform, webFetch);

/**
 * Tries a WebSocket for each connection, and uses {@linkcode httpTransport} if that fails or takes more than 2 s to
 * open. Choose it if some of your users are behind a proxy that drops upgrades.
 *
 * @example
 * ```ts
 * import { connect, fallbackTransport } from "@cinema/cinema/client";
 *
 * const client = connect("https://chat.example/api", "a token", { transport: fallbackTransport });
 * client.close();
 * ```
 */
export const fallbackTransport: Transport = (url: string | URL, platform: Platform): ClientSocket =>
  openWithFallback(url, platform, webFetch);

/** A socket that stands for a WebSocket, or for an HTTP socket once that has failed to open. */
export function openWithFallback(url: string | URL, platform: Platform, fetch: Fetch): ClientSocket {
  let inner: ClientSocket;
  const outer: ClientSocket = {
    onopen: null,
    onmessage: null,
    onclose: null,
    send: (text) => inner.send(text),
    close() {
      cancelTimer();
      inner.onopen = inner.onmessage = inner.onclose = null;
      inner.close();
    },
  };
  const use = (socket: ClientSocket, failed: (event: never) => void) => {
    inner = socket;
    socket.onclose = failed;
    socket.onmessage = (event) => outer.onmessage?.(event);
    socket.onopen = (event) => {
      cancelTimer();
      socket.onclose = closed;
      outer.onopen?.(event);
    };
  };
  const closed = (event: never) => outer.onclose?.(event);
  const fallBack = () => {
    outer.close();
    use(new HttpSocket(url, platform, fetch), closed);
  };
  use(platform.open(url), fallBack);
  const cancelTimer = platform.schedule(UPGRADE_MS, fallBack);
  return outer;
}
