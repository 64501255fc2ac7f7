/**
 * Serves a gateway on Bun.
 * @module
 */

import { refuseMisplaced } from "../actor/spi.ts";
import { SUBPROTOCOL } from "./browser/wire.ts";
import { refusal } from "./failure.ts";
import type { Gateway } from "./gateway.ts";
import type { SocketListener } from "./upgrade.ts";

/** The part of Bun's `ServerWebSocket` that a gateway uses. */
export interface BunSocket {
  /** The listener that was passed to `server.upgrade`. */
  readonly data: SocketListener;
  /** Returns the number of bytes that are queued for sending. */
  getBufferedAmount(): number;
  /** Sends a text message. */
  send(text: string): unknown;
  /** Starts the closing handshake. */
  close(code: number, reason: string): void;
}

/** Options for `Bun.serve`. */
export interface BunHandlers {
  /** Handles an HTTP request, or upgrades it to a WebSocket. */
  fetch(request: Request, server: {
    upgrade(request: Request, options: { data: SocketListener; headers: Record<string, string> }): boolean;
    timeout(request: Request, seconds: number): void;
  }): Promise<Response | undefined>;
  /** The handlers and the limits of the sockets. */
  readonly websocket: {
    readonly maxPayloadLength: number;
    readonly closeOnBackpressureLimit: boolean;
    open(socket: BunSocket): void;
    message(socket: BunSocket, data: unknown): void;
    close(socket: BunSocket): void;
  };
}

/** An idle timeout longer than any call or gap in an event stream. Bun's default of 10 s would end both. */
const IDLE_SECONDS = 90;

/**
 * Adapts a gateway to Bun.
 *
 * @param api The gateway, from {@linkcode gateway}.
 * @returns The `fetch` and `websocket` options for `Bun.serve`.
 *
 * @example
 * ```ts
 * import { Entities } from "@cinema/cinema/durable";
 * import { bunHandlers, gateway } from "@cinema/cinema/web";
 *
 * await using entities = await Entities.open();
 * await using api = gateway(entities, { origins: [], authenticate: () => ({ id: "guest" }), kinds: () => ({}) });
 * const { fetch, websocket } = bunHandlers(api); // Bun.serve({ port: 8000, fetch, websocket });
 * ```
 */
export function bunHandlers(api: Gateway<unknown>): BunHandlers {
  refuseMisplaced("bunHandlers()", arguments[1]);
  return {
    async fetch(request, server) {
      server.timeout(request, IDLE_SECONDS);
      let isUpgraded = false;
      const response = await api.fetch(request, (_, data) => {
        isUpgraded = server.upgrade(request, { data, headers: { "sec-websocket-protocol": SUBPROTOCOL } });
        if (!isUpgraded) throw refusal(400, "The request is not a valid handshake of a WebSocket");
        return new Response();
      });
      return isUpgraded ? undefined : response;
    },
    websocket: {
      maxPayloadLength: api.limits.frameBytes,
      // Bun would otherwise drop frames, and the client would not know.
      closeOnBackpressureLimit: true,
      open: (socket) =>
        socket.data.open({
          get bufferedAmount() {
            return socket.getBufferedAmount();
          },
          send: (text) => socket.send(text),
          close: (code, reason) => socket.close(code, reason),
        }),
      message: (socket, data) => socket.data.message(data),
      close: (socket) => socket.data.closed(),
    },
  };
}
