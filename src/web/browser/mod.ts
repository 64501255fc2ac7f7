/**
 * The client of a gateway of `@cinema/cinema/web`, for pages and for any runtime with `WebSocket`. It takes its types
 * from the server's definition, and contains none of the server's code. Begin with {@linkcode connect}. {@linkcode
 * ClientRef} has the calls and streams, and {@linkcode streamStore} adapts a stream to React or Svelte.
 *
 * ```ts ignore
 * import { connect } from "@cinema/cinema/client";
 * import type { api } from "./server.ts";
 *
 * const room = connect<typeof api>("/api", () => freshToken()).at("room", "lobby");
 * await room.send({ type: "say", text: "Hello" });
 * for await (const item of room.follow({ last: 50 })) console.log(item);
 * ```
 *
 * @module
 */
export { ask } from "./ask.ts";
export { connect } from "./connect.ts";
export { CallError } from "./errors.ts";
export { type StreamState, type StreamStore, streamStore } from "./store.ts";
export { fallbackTransport, httpTransport } from "./transports.ts";
export type { CallOptions, Client, ClientRef, ClientStatus, ConnectOptions, Listing, Transport } from "./types.ts";
export type { CallOutcome } from "./wire.ts";
