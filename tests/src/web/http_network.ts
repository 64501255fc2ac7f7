// Simulates the browser, proxies and load balancer between an HTTP client and its gateways, in virtual time.

import { connectOn } from "../../../src/web/browser/connect.ts";
import { type Fetch, HttpSocket } from "../../../src/web/browser/http_socket.ts";
import type { ClientSocket, Platform } from "../../../src/web/browser/platform.ts";
import { openWithFallback } from "../../../src/web/browser/transports.ts";
import type { Gateway } from "../../../src/web/mod.ts";
import { type ManualClock, SeededRandom } from "../../../src/testing/spi.ts";
import { Device } from "./device.ts";
import { ORIGIN, type Page } from "./site.ts";

/** The approximate size of a browser's request headers. */
const HEADER_BYTES = 650;

/** A simulated HTTP network. Its pages share one connection limit, like the tabs of a browser. */
export class HttpNetwork {
  /** The gateways, which receive requests round-robin. */
  replicas: Pick<Gateway<unknown>, "fetch">[];
  /** Whether a response arrives only when it has ended. */
  buffers = false;
  /** The share of requests that are lost, and of responses, and of their chunks. */
  loss = 0;
  latencyMs = 5;
  /** The bytes that travel in one ms, for all requests together. */
  uplink = 1e9;
  /** The bytes that one response carries in one ms. */
  downlink = 1e9;
  /** Nothing that is sent from now on arrives before this time. */
  stalledUntil = 0;
  /** The bytes of all responses so far. */
  receivedBytes = 0;
  #busyUntil = 0;
  /** The largest request body. Larger ones get status 413, as from a body parser. */
  bodyBytesMax = 1e9;
  requests = 0;
  /** The connections that are in use. A request waits while there are `connectionsMax`. */
  connections = 0;
  connectionsMax = 6;
  readonly #waiting: Set<() => void> = new Set();
  readonly #pages: Page[] = [];
  readonly #clock: ManualClock;
  readonly #random = new SeededRandom(5);

  constructor(clock: ManualClock, ...replicas: Gateway<unknown>[]) {
    this.#clock = clock;
    this.replicas = replicas;
  }

  /** Creates a real client. With `openSocket`, it tries that socket before it falls back to HTTP. */
  page(token: string | (() => string), openSocket?: () => ClientSocket): Page {
    const [statuses, retries]: [string[], string[]] = [[], []];
    const device = new Device(this.#clock, this.#random);
    const window = new EventTarget();
    const platform: Platform = { ...device.platform, page: window, open: () => openSocket!() };
    const client = connectOn(platform, {
      url: `${ORIGIN}/api`,
      token,
      transport: (url) =>
        openSocket ? openWithFallback(url, platform, this.#fetch) : new HttpSocket(url, platform, this.#fetch),
      onStatus: (status) => statuses.push(status),
      onRetry: ({ message }) => retries.push(message),
    });
    this.#pages.push({ ...client, device, window, statuses, retries } as unknown as Page);
    return this.#pages.at(-1)!;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const page of this.#pages) page.close();
    await this.#clock.advance(100);
  }

  readonly #fetch: Fetch = (url, { signal, ...init }) =>
    new Promise((resolve, reject) => {
      let out: ReadableStreamDefaultController | undefined;
      let reader: ReadableStreamDefaultReader<Uint8Array> | undefined;
      let isOver = false;
      const end = (error?: unknown) => {
        if (isOver) return;
        isOver = true;
        signal?.removeEventListener("abort", abort);
        if (error === undefined) out?.close();
        else [reject(error), out?.error(error), reader?.cancel()];
        if (this.#waiting.delete(start)) return;
        this.connections--;
        this.#next();
      };
      const abort = () => end(signal!.reason);
      const travel = async (bytes = 0, downBytes = 0) => {
        const now = this.#clock.now();
        if (bytes > 0) this.#busyUntil = Math.max(this.#busyUntil, now) + Math.floor(bytes / this.uplink);
        const ms = this.latencyMs + (bytes > 0 ? this.#busyUntil - now : Math.floor(downBytes / this.downlink));
        this.receivedBytes += downBytes;
        await new Promise<void>((resolve) => this.#clock.schedule(Math.max(ms, this.stalledUntil - now), resolve));
        if (isOver || this.#random.next() < this.loss) throw new TypeError("Failed to fetch");
      };
      const pass = async () => {
        const { length } = new TextEncoder().encode(init.body as string);
        await travel(HEADER_BYTES + length);
        if (length > this.bodyBytesMax) return resolve(new Response(null, { status: 413 }));
        const replica = this.replicas[this.requests++ % this.replicas.length]!;
        const response = await replica.fetch(new Request(url, { ...init, headers: { origin: ORIGIN } }));
        reader = response.body?.getReader();
        if (isOver) return void await reader?.cancel();
        const chunks: Uint8Array[] = [];
        for (let chunk; this.buffers && (chunk = (await reader?.read())?.value);) chunks.push(chunk);
        await travel();
        resolve(new Response(reader && new ReadableStream({ start: (given) => void (out = given) }), response));
        for (let chunk; (chunk = chunks.shift() ?? (await reader?.read())?.value);) {
          // Chunks end anywhere, also within an event or a character.
          out!.enqueue(chunk.slice(0, chunk.length >> 1));
          await travel(0, chunk.length);
          out!.enqueue(chunk.slice(chunk.length >> 1));
        }
      };
      const start = () => void pass().then(() => end(), end);
      this.#waiting.add(start);
      if (signal?.aborted) return abort();
      signal?.addEventListener("abort", abort);
      this.#next();
    });

  #next(): void {
    for (const start of this.#waiting) {
      if (this.connections === this.connectionsMax) return;
      this.#waiting.delete(start);
      this.connections++;
      start();
    }
  }
}
