/**
 * The way from a page to the gateways, for sockets and for HTTP requests. A server's end runs only while its process
 * does.
 * @module
 */

import type { Clock } from "@cinema/cinema";
import type { Gateway, SocketListener } from "@cinema/cinema/web";
import { ignore } from "../../../../src/base/waiting/ignore.ts";
import type { Run } from "../world/run.ts";
import { ORIGIN } from "./server.ts";

/** A replica and its gateway. */
export interface Server {
  readonly run: Run;
  readonly api: Gateway<unknown>;
}

/** The link of one page to the load balancer. */
export class Link {
  /** A clock that no fault stops. */
  readonly clock: Clock;
  readonly latencyMs: number;
  /** Nothing arrives before this time. */
  stalledUntil = 0;
  /** The hosts of the gateways to which it has led. */
  readonly gateways: Set<string> = new Set();
  #socket: Socket | undefined;
  #requests = new AbortController();

  constructor(clock: Clock, latencyMs: number) {
    this.clock = clock;
    this.latencyMs = latencyMs;
  }

  open(server: Server): Socket {
    this.gateways.add(server.run.host);
    this.#socket = new Socket(server, this);
    return this.#socket;
  }

  /** Breaks the socket and the open requests. What the page has sent arrives after `lateMs`, or never. */
  cut(lateMs: number | "lost"): void {
    this.#socket?.cut(lateMs);
    this.#requests.abort(new TypeError("Failed to fetch"));
    this.#requests = new AbortController();
  }

  /** From now on, nothing reaches the page through its socket, and neither end is told. */
  silence(losesSent: boolean): void {
    this.#socket?.silence(losesSent);
  }

  /** One request of the HTTP transport. */
  async fetch({ run, api }: Server, url: URL, { signal: given, ...init }: RequestInit): Promise<Response> {
    this.gateways.add(run.host);
    const signal = AbortSignal.any(given ? [this.#requests.signal, given] : [this.#requests.signal]);
    const failure = new Promise<never>((_, reject) => {
      signal.addEventListener("abort", () => reject(signal.reason));
      run.ended.promise.then((isNoticed) => isNoticed && reject(new TypeError("Failed to fetch")));
    });
    const arrival = <T>(work: Promise<T>) => Promise.race([work.then((value) => this.#delayed(value)), failure]);
    const request = new Request(url, { ...init, headers: { origin: ORIGIN } });
    const response = await arrival(run.sleep(this.#travelMs).then(() => api.fetch(request)));
    const reader = response.body?.getReader();
    if (reader === undefined) return response;
    failure.catch(() => run.sleep(this.#travelMs).then(() => reader.cancel())).catch(ignore("The body has failed"));
    const body = new ReadableStream({
      async pull(controller) {
        const { done, value } = await arrival(run.sleep(0).then(() => reader.read()));
        if (done) controller.close();
        else controller.enqueue(value);
      },
    });
    return new Response(body, response);
  }

  get #travelMs(): number {
    return Math.max(this.latencyMs, this.stalledUntil - this.clock.now());
  }

  #delayed<T>(value: T): Promise<T> {
    return new Promise((resolve) => this.clock.schedule(this.#travelMs, () => resolve(value)));
  }
}

/** One direction of a socket, which keeps the order of its frames. */
class Direction {
  isLost = false;
  /** Nothing arrives before this time. */
  heldUntil = 0;
  readonly #frames: (() => unknown)[] = [];
  readonly #link: Link;
  readonly #receiversClock: Clock;

  constructor(link: Link, receiversClock: Clock) {
    this.#link = link;
    this.#receiversClock = receiversClock;
  }

  carry(arrive: () => unknown): void {
    this.#frames.push(arrive);
    this.#receiversClock.schedule(this.#link.latencyMs, () => this.#deliver());
  }

  dropFrames(): void {
    this.#frames.fill(() => {});
  }

  #deliver(): void {
    const waitMs = Math.max(this.heldUntil, this.#link.stalledUntil) - this.#link.clock.now();
    if (waitMs > 0.001) this.#receiversClock.schedule(waitMs, () => this.#deliver());
    else if (!this.isLost) this.#frames.shift()!();
  }
}

/** The page's end of a WebSocket. */
export class Socket {
  onopen: ((event: unknown) => unknown) | null = null;
  onmessage: ((event: unknown) => unknown) | null = null;
  onclose: ((event: unknown) => unknown) | null = null;
  readonly #link: Link;
  readonly #up: Direction;
  readonly #down: Direction;
  /** The server's end, while that is open. */
  #listener: SocketListener | undefined;

  constructor({ run, api }: Server, link: Link) {
    this.#link = link;
    this.#up = new Direction(link, run.process.clock);
    this.#down = new Direction(link, link.clock);
    run.ended.promise.then((isNoticed) => isNoticed && this.#down.carry(() => this.#closeClient()));
    this.#up.carry(() => this.#upgrade(api));
  }

  send(data: string): void {
    this.#up.carry(() => this.#listener?.message(data));
  }

  close(): void {
    this.#up.carry(() => {
      this.#listener?.closed();
      this.#listener = undefined;
    });
  }

  cut(lateMs: number | "lost"): void {
    this.#down.isLost = true;
    if (lateMs === "lost") this.#up.dropFrames();
    else this.#up.heldUntil = this.#link.clock.now() + lateMs;
    this.#closeClient();
    this.close();
  }

  silence(losesSent: boolean): void {
    this.#down.isLost = true;
    this.#up.isLost ||= losesSent;
  }

  async #upgrade(api: Gateway<unknown>): Promise<void> {
    const headers = { "upgrade": "websocket", "sec-websocket-protocol": "cinema.1", "origin": ORIGIN };
    const response = await api.fetch(new Request(`${ORIGIN}/api`, { headers }), (_, listener) => {
      this.#listener = listener;
      return new Response();
    });
    if (!response.ok) return this.#down.carry(() => this.#closeClient());
    this.#listener?.open({
      bufferedAmount: 0,
      send: (data) => this.#down.carry(() => this.onmessage?.({ data })),
      close: (code, reason) =>
        this.#down.carry(() => {
          this.#closeClient(code, reason);
          this.close();
        }),
    });
    this.#down.carry(() => this.onopen?.({}));
  }

  #closeClient(code = 1006, reason = ""): void {
    this.onclose?.({ code, reason });
    this.onopen = null;
    this.onmessage = null;
    this.onclose = null;
  }
}
