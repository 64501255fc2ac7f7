/**
 * Serves a gateway with `node:http` and the package `ws`, which users pass in.
 * @module
 */

import { backgroundClock, ignore, refuseUnknown } from "../actor/spi.ts";
import { SUBPROTOCOL } from "./browser/wire.ts";
import type { Gateway } from "./gateway.ts";
import { WAIT_MS } from "./limits.ts";
import { bodyOf } from "./node_body.ts";
import type { GatewaySocket } from "./upgrade.ts";

/** The part of an `IncomingMessage` of `node:http` that a gateway uses. */
export interface NodeRequest extends AsyncIterable<Uint8Array> {
  /** The HTTP method. */
  readonly method?: string | undefined;
  /** The path and query. */
  readonly url?: string | undefined;
  /** The request headers. */
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  /** The path and query before Express removed the mount path. */
  readonly originalUrl?: string | undefined;
  /** The parsed body, if a body parser has run. */
  readonly body?: unknown;
  /** Whether any of the body was read. */
  readonly readableDidRead?: boolean | undefined;
  /** Whether the whole body was read. */
  readonly readableEnded?: boolean | undefined;
}

/** The part of a writable stream of Node.js that a gateway uses. */
export interface NodeWritable {
  /** Whether the stream was destroyed. */
  readonly destroyed: boolean;
  /** Writes a chunk, and calls back on completion or failure. Returns `true` unless there is backpressure. */
  write(chunk: Uint8Array, written: () => void): unknown;
  /** Ends the stream after flushing pending writes. */
  end(ended?: () => void): unknown;
  /** Closes the stream immediately. */
  destroy(): unknown;
  /** Listens to an event. */
  on(event: "close" | "drain" | "error" | "finish", listener: () => void): unknown;
  /** Flushes the data that compression middleware has buffered. */
  flush?(): unknown;
}

/** The part of a `WebSocketServer` of `ws` that a gateway uses. */
export interface NodeSocketServer {
  /** The server's options, in which the gateway sets `maxPayload`. A wrapper without them must set its own limit. */
  readonly options?: { maxPayload?: number | undefined };
  /** Completes a handshake. */
  handleUpgrade(
    request: never,
    socket: never,
    head: never,
    accepted: (
      socket: GatewaySocket & { on(event: string, listener: (data: unknown, isBinary: boolean) => void): unknown },
    ) => void,
  ): void;
}

/** Listeners for the events of a server of `node:http`. */
export interface NodeHandlers {
  /**
   * The listener for the `"request"` event, which also works as Express middleware. If a parser has read the body, the
   * gateway takes it from `request.body`. Fastify and Koa keep it elsewhere, so pass it as `body`; without it, the call
   * fails with 500.
   *
   * ```ts ignore
   * app.use(express.json()).use("/api", request); // Express
   *
   * fastify.all("/api*", (req, reply) => request(req.raw, reply.hijack().raw, req.body)); // Fastify
   *
   * koa.use((ctx, next) => { // Koa
   *   if (!/^\/api(\/|$)/.test(ctx.path)) return next();
   *   ctx.respond = false;
   *   request(ctx.req, ctx.res, ctx.request.body);
   * });
   * ```
   */
  request(
    this: void,
    request: NodeRequest,
    response: NodeWritable & {
      readonly headersSent?: boolean;
      writeHead(status: number, headers: Record<string, string>): unknown;
    },
    body?: unknown,
  ): void;
  /**
   * The listener for the `"upgrade"` event. It leaves other WebSockets, such as Vite's, to the server's other
   * listeners. Create any second `WebSocketServer` with `noServer` too, because one with `server` answers every
   * upgrade.
   */
  upgrade(this: void, request: NodeRequest, socket: NodeWritable, head: Uint8Array): void;
}

/** Options for {@linkcode nodeHandlers}. */
export interface NodeOptions {
  /**
   * The path under which the gateway is mounted, such as `"/api"`.
   *
   * @default {every path}
   */
  readonly path?: string | undefined;
}

/** The additional members of the socket that the `"upgrade"` event passes. */
interface UpgradeSocket extends NodeWritable {
  readonly server?: { listenerCount(event: "upgrade"): number };
  readonly bytesWritten?: number;
  pause?(): unknown;
}

/** How long a client has to confirm a close. With the 30 s of `ws`, a client without network would delay a shutdown. */
const CLOSE_TIMEOUT_MS = 3_000;

/**
 * Adapts a gateway to a `node:http` server, or to a framework such as Express.
 *
 * @param api The gateway, from {@linkcode gateway}.
 * @param sockets A `WebSocketServer` of the package `ws`, created with `noServer: true`. The gateway sets its
 * `maxPayload`, so use it for no other sockets.
 * @param options The mount path.
 * @returns Listeners for the server's `"request"` and `"upgrade"` events.
 * @throws {TypeError} If `path` does not begin with a slash.
 *
 * @example
 * ```ts
 * import { Entities } from "@cinema/cinema/durable";
 * import { gateway, nodeHandlers, type NodeSocketServer } from "@cinema/cinema/web";
 * import { assertEquals } from "@std/assert";
 * import { once } from "node:events";
 * import { createServer } from "node:http";
 * import type { AddressInfo } from "node:net";
 *
 * await using entities = await Entities.open();
 * await using api = gateway(entities, { origins: [], authenticate: () => ({ id: "ada" }), kinds: () => ({}) });
 * // In your program, this is `new WebSocketServer({ noServer: true })`.
 * const sockets: NodeSocketServer = { handleUpgrade() {} };
 * const { request, upgrade } = nodeHandlers(api, sockets, { path: "/api" });
 * await using server = createServer(request).on("upgrade", upgrade).listen(0, "127.0.0.1");
 *
 * await once(server, "listening");
 * const response = await fetch(`http://127.0.0.1:${(server.address() as AddressInfo).port}/elsewhere`);
 * assertEquals([response.status, await response.text()], [404, ""]);
 * ```
 */
export function nodeHandlers(
  api: Gateway<unknown>,
  sockets: NodeSocketServer,
  options: NodeOptions = {},
): NodeHandlers {
  refuseUnknown({ call: "nodeHandlers()", names: ["path"] }, options);
  const { path } = options;
  if (path !== undefined && !/^\/[^?#]*$/.test(path)) {
    throw new TypeError(`Cannot serve a gateway at ${JSON.stringify(path)}: write a path such as "/api"`);
  }
  const prefix = path?.replace(/\/*$/, "/");
  const isAtPath = ({ url = "/", originalUrl = url }: NodeRequest) =>
    prefix === undefined || `${originalUrl.split("?")[0]}/`.startsWith(prefix);
  return {
    request(incoming, outgoing, third) {
      // Express passes its `next` here.
      const next = typeof third === "function" ? third : undefined;
      if (next !== undefined && !isAtPath(incoming)) return void next();
      const answer = async () => {
        const response = isAtPath(incoming)
          ? await api.fetch(requestOf(incoming, next !== undefined || third === undefined ? incoming.body : third))
          : new Response(null, { status: 404 });
        await writeResponse(response, outgoing);
      };
      answer().catch(() => outgoing.destroy());
    },
    upgrade(incoming, raw, head) {
      // Without a listener, a reset by the client would end the process.
      raw.on("error", () => raw.destroy());
      const offered = `${incoming.headers["sec-websocket-protocol"]}`.split(",").map((name) => name.trim());
      const isShared = ((raw as UpgradeSocket).server?.listenerCount("upgrade") ?? 1) > 1;
      if (isShared && !(isAtPath(incoming) && offered.includes(SUBPROTOCOL))) return refuseIfUnclaimed(raw);
      if (!isAtPath(incoming)) return refuse(raw, 404);
      // Any other upgrade, such as `h2c`, would be served as a plain call, but without its body and its response.
      if (`${incoming.headers["upgrade"]}`.toLowerCase() !== "websocket") return refuse(raw, 400);
      const answer = async () => {
        let isUpgraded = false;
        const response = await api.fetch(requestOf(incoming), (_, listener) => {
          raw.on("close", () => listener.closed());
          if (sockets.options !== undefined) sockets.options.maxPayload = api.limits.frameBytes;
          sockets.handleUpgrade(incoming as never, raw as never, head as never, (socket) => {
            socket.on("error", () => destroyIfSilent(raw));
            // After a client's own goodbye, `ws` ends only this side of the connection.
            raw.on("finish", () => destroyIfSilent(raw));
            // The socket closes after any error. Until then, `ws` resumes reading, and its garbage can exceed 100 MB.
            socket.on("error", () => backgroundClock.schedule(0, () => (raw as UpgradeSocket).pause?.()));
            socket.on("message", (data, isBinary) => listener.message(isBinary ? data : String(data)));
            listener.open({
              get bufferedAmount() {
                return socket.bufferedAmount;
              },
              send: (text) => socket.send(text),
              close(code, reason) {
                socket.close(code, reason);
                destroyIfSilent(raw);
              },
            });
          });
          isUpgraded = true;
          return new Response();
        });
        if (isUpgraded) return;
        await response.body?.cancel();
        refuse(raw, response.ok ? 400 : response.status);
      };
      answer().catch(() => raw.destroy());
    },
  };
}

/** Destroys a closing socket unless its client confirms the close in time. */
function destroyIfSilent(raw: NodeWritable): void {
  if (raw.destroyed) return;
  const timer = backgroundClock.schedule(CLOSE_TIMEOUT_MS, () => raw.destroy());
  raw.on("close", () => timer.cancel());
}

/** Rejects an upgrade to which no listener has written a handshake in time. Node.js would keep it open forever. */
function refuseIfUnclaimed(raw: UpgradeSocket): void {
  if (raw.bytesWritten !== 0) return;
  const timer = backgroundClock.schedule(WAIT_MS, () => raw.bytesWritten === 0 && refuse(raw, 400));
  raw.on("close", () => timer.cancel());
}

function refuse(raw: NodeWritable, status: number): void {
  raw.write(new TextEncoder().encode(`HTTP/1.1 ${status} Refused\r\nconnection: close\r\n\r\n`), () => raw.destroy());
}

/** @throws {TypeError} If the request has a host or a method that `Request` does not take. */
export function requestOf(incoming: NodeRequest, parsed?: unknown): Request {
  const { method = "GET", url = "/" } = incoming;
  const headers = new Headers();
  for (const [name, value = []] of Object.entries(incoming.headers)) {
    for (const one of [value].flat()) headers.append(name, one);
  }
  const body = method === "POST" || method === "PUT" ? bodyOf(incoming, parsed) : null;
  const init = { method, headers, body, duplex: "half" };
  return new Request(new URL(url, `http://${headers.get("host") ?? "localhost"}`), init);
}

/** Writes a `Response` to a `node:http` response. */
export async function writeResponse(
  response: Response,
  outgoing: Parameters<NodeHandlers["request"]>[1],
): Promise<void> {
  // A middleware, such as one for timeouts, has answered meanwhile.
  if (outgoing.headersSent) return await response.body?.cancel();
  // After a refusal the rest of the body is not read, so the connection cannot carry another request.
  if (!response.ok) response.headers.set("connection", "close");
  outgoing.writeHead(response.status, Object.fromEntries(response.headers));
  await copy(response.body, outgoing);
  // Pass no callback: middleware that wraps `end` would mistake it for the last chunk.
  outgoing.end();
}

/** Writes a body as fast as the client reads it, and cancels it when the client has gone. */
async function copy(body: ReadableStream<Uint8Array> | null, to: NodeWritable): Promise<void> {
  if (body === null) return;
  const reader = body.getReader();
  let written: (() => void) | undefined;
  const cancel = () => {
    written?.();
    reader.cancel().catch(ignore("Nobody reads it any more"));
  };
  if (to.destroyed) return cancel();
  to.on("close", cancel);
  // Middleware that wraps `write` may drop its callback, but keeps its result and this event, which `pipe` relies on.
  to.on("drain", () => written?.());
  for (let chunk: Uint8Array | undefined; (chunk = (await reader.read()).value) !== undefined;) {
    await new Promise<void>((resolve) => {
      if (to.write(chunk!, written = () => resolve()) === true) resolve();
      to.flush?.();
    });
  }
}
