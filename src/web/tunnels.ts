/**
 * Answers the HTTP requests of clients that have no WebSocket, whichever node has their tunnel.
 * @module
 */

import { type ClockTimer, ignore } from "../actor/spi.ts";
import { TUNNEL_HEAD_BYTES_MAX, type TunnelOpened, type TunnelRequest } from "./browser/tunnel_wire.ts";
import { BodyBudget, readBody } from "./body.ts";
import type { Connections } from "./connections.ts";
import { refusal, unavailable } from "./failure.ts";
import { isCount, isObject, parseJson } from "./frames.ts";
import { EVENT_STREAM_HEADERS } from "./http.ts";
import { BEAT_MS, TUNNEL_BODIES_BYTES, TUNNEL_BODIES_MIN, TUNNEL_REQUESTS_PER_SOCKET, WAIT_MS } from "./limits.ts";
import { SocketSession } from "./session.ts";
import { Tunnel, type TunnelOperation } from "./tunnel.ts";

type Read = Extract<TunnelRequest, { op: "read" }>;

/** The tunnels of one gateway, and the requests that pass through it. */
export class Tunnels {
  readonly #connections: Connections;
  readonly #own: Set<Tunnel> = new Set();
  /** A close function for each open event stream. */
  readonly #streams: Set<() => void> = new Set();
  readonly #bodyLimits: { readonly bytesMax: number; readonly budget: BodyBudget };
  #requests = 0;
  #isClosed = false;

  constructor(connections: Connections) {
    this.#connections = connections;
    const bytesMax = 2 * connections.limits.frameBytes + TUNNEL_HEAD_BYTES_MAX;
    const budget = new BodyBudget(Math.max(TUNNEL_BODIES_BYTES, TUNNEL_BODIES_MIN * bytesMax));
    this.#bodyLimits = { bytesMax, budget };
  }

  /** @throws {ClientFailure} If the request is invalid, or its tunnel is gone or out of reach. */
  async answer(request: Request): Promise<Response> {
    const { guard, limits } = this.#connections;
    if (this.#requests + this.#streams.size >= TUNNEL_REQUESTS_PER_SOCKET * limits.sockets) {
      throw unavailable("The gateway has too many connections");
    }
    this.#requests++;
    try {
      const asked = parseRequest(await readBody(request, guard, this.#bodyLimits));
      if (this.#isClosed) throw unavailable("The gateway is closing");
      if (asked.op === "open") return Response.json(this.#open(request));
      if (asked.op === "read") return await this.#stream(asked);
      const { tunnel, ...operation } = asked;
      const isDone = await this.#ask(tunnel, operation);
      if (!isDone) throw refusal(400, "Earlier frames are missing");
      return new Response(null, { status: 204 });
    } finally {
      this.#requests--;
    }
  }

  /** Ends all tunnels and streams. Until then, clients can read the answers to their last calls. */
  close(): void {
    this.#isClosed = true;
    for (const tunnel of this.#own) tunnel.end();
    for (const end of this.#streams) end();
  }

  #open(request: Request): TunnelOpened {
    const { guard: { clock, relay }, limits: { frameBytes, framesPerSecond } } = this.#connections;
    const session = new SocketSession(this.#connections, request);
    const tunnel: Tunnel = new Tunnel(session, {
      clock,
      relay,
      framesPerSecond,
      ended: () => this.#own.delete(tunnel),
    });
    this.#own.add(tunnel);
    session.open(tunnel);
    return { tunnel: tunnel.address, frameBytes };
  }

  async #ask(tunnel: string, operation: TunnelOperation): Promise<readonly string[] | boolean> {
    const reply = await this.#connections.guard.relay.ask(tunnel, operation, WAIT_MS)
      .catch(() => Promise.reject(unavailable("The server cannot reach the node that has this connection")));
    if (reply === undefined) throw refusal(410, "The connection was lost");
    return reply as readonly string[] | boolean;
  }

  async #stream({ tunnel, received, waitMs }: Read): Promise<Response> {
    let from = received;
    /** The next events; undefined if the client has begun another read. */
    const next = async (waitMs: number) => {
      const parts = await this.#ask(tunnel, { op: "read", received, from, waitMs });
      if (typeof parts === "boolean") return undefined;
      from += parts.length;
      return new TextEncoder().encode(parts.map((part) => `data: ${JSON.stringify(part)}\n\n`).join("") || ":\n\n");
    };
    // A stream sends its first bytes immediately, so that the client can detect a buffering proxy.
    const first = await next(Math.min(waitMs ?? 0, BEAT_MS));
    if (first === undefined) throw refusal(409, "A later request reads this connection");
    if (waitMs !== undefined || this.#isClosed) return new Response(first, { headers: EVENT_STREAM_HEADERS });
    let end: () => void;
    let unread: ClockTimer | undefined;
    const release = () => {
      unread?.cancel();
      return this.#streams.delete(end);
    };
    // Close a stream that is not being read, since it would never notice that its tunnel has ended. A client that is
    // merely slow still gets the queued data, and then sends a new read request.
    const offer = (out: ReadableStreamDefaultController<Uint8Array>, events: Uint8Array) => {
      unread = this.#connections.guard.clock.schedule(BEAT_MS, end);
      out.enqueue(events);
    };
    const body = new ReadableStream<Uint8Array>({
      start: (out) => {
        this.#streams.add(end = () => release() && out.close());
        offer(out, first);
      },
      pull: async (out) => {
        unread?.cancel();
        const events = await next(BEAT_MS).catch(ignore("The client reads again, and is then told what is wrong"));
        if (!events) end();
        else if (this.#streams.has(end)) offer(out, events);
      },
      cancel: () => void release(),
    });
    return new Response(body, { headers: EVENT_STREAM_HEADERS });
  }
}

/** @throws {ClientFailure} If the text is not a valid tunnel request. */
function parseRequest(text: string): TunnelRequest {
  const fields = parseJson(text)?.value;
  const { op, tunnel, received, sent, frames, waitMs } = isObject(fields) ? fields : {} as Record<string, unknown>;
  if (op === "open") return { op };
  if (typeof tunnel === "string" && tunnel.length <= TUNNEL_HEAD_BYTES_MAX) {
    if (op === "close") {
      return isCount(sent) && isTexts(frames) ? { op, tunnel, sent, frames } : { op, tunnel, sent: 0, frames: [] };
    }
    if (op === "write" && isCount(received) && isCount(sent) && isTexts(frames)) {
      return { op, tunnel, received, sent, frames };
    }
    if (op === "read" && isCount(received) && (waitMs === undefined || isCount(waitMs))) {
      return { op, tunnel, received, waitMs };
    }
  }
  throw refusal(400, "The request is not one of the client's HTTP transport");
}

function isTexts(value: unknown): value is string[] {
  return Array.isArray(value) && value.every((item) => typeof item === "string");
}
