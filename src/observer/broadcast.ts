/**
 * The server-sent event streams.
 * @module
 */

import type { Clock, ClockTimer } from "../actor/spi.ts";
import { INTERVAL_MS, RECONNECT_MS, STREAMS_MAX, STUCK_MS } from "./limits.ts";

/** What a broadcast needs. */
export interface BroadcastOptions {
  readonly clock: Clock;
  /** The data of the next event, as JSON. */
  readonly next: () => string;
  /** Called when the first viewer connects, and when the last one leaves. */
  readonly watched: (isWatched: boolean) => void;
}

/** One client's stream. A newer event replaces an unread one. */
class Viewer {
  readonly readable: ReadableStream<Uint8Array>;
  /** When it was opened. */
  readonly since: number;
  #controller!: ReadableStreamDefaultController<Uint8Array>;
  #unread: Uint8Array | undefined;
  #unreadSince = 0;
  #isWanted = false;

  constructor(now: number, gone: () => void) {
    this.since = now;
    this.readable = new ReadableStream<Uint8Array>(
      {
        start: (controller) => {
          this.#controller = controller;
        },
        pull: () => {
          this.#isWanted = true;
          this.#flush();
        },
        cancel: gone,
      },
      { highWaterMark: 0 },
    );
  }

  /** Sends `event` in place of one that was not read. */
  offer(event: Uint8Array, now: number): void {
    if (this.#unread === undefined) this.#unreadSince = now;
    this.#unread = event;
    this.#flush();
  }

  /** Whether an event has been unread for so long that the client is probably gone. */
  isStuck(now: number): boolean {
    return this.#unread !== undefined && now - this.#unreadSince >= STUCK_MS;
  }

  /** Sends any unread event, then `last`, and closes the stream. */
  end(last: Uint8Array | undefined): void {
    for (const event of [this.#unread, last]) if (event !== undefined) this.#controller.enqueue(event);
    this.#controller.close();
  }

  /** Aborts the stream. */
  fail(error: unknown): void {
    this.#controller.error(error);
  }

  #flush(): void {
    if (!this.#isWanted || this.#unread === undefined) return;
    this.#isWanted = false;
    const event = this.#unread;
    this.#unread = undefined;
    this.#controller.enqueue(event);
  }
}

/** Computes each state once, and sends it to all viewers. */
export class Broadcast {
  readonly #options: BroadcastOptions;
  readonly #viewers: Set<Viewer> = new Set();
  #timer: ClockTimer | undefined;
  #latest: string | undefined;

  constructor(options: BroadcastOptions) {
    this.#options = options;
  }

  /** The data of the latest event, or `undefined` if there are no viewers. */
  get latest(): string | undefined {
    return this.#latest;
  }

  /**
   * Opens a stream that starts with the current state, or returns `undefined` if there are too many viewers. Cancel the
   * stream to leave.
   *
   * Socket buffers can absorb events for minutes, so a dead viewer may appear to be reading. At the limit, the oldest
   * stream is therefore closed if it is at least `STUCK_MS` old. A live browser simply reconnects.
   */
  open(): ReadableStream<Uint8Array> | undefined {
    const { clock, next, watched } = this.#options;
    if (this.#viewers.size >= STREAMS_MAX) {
      const [oldest] = this.#viewers;
      if (clock.now() - oldest!.since < STUCK_MS) return undefined;
      this.#leave(oldest!)?.end(undefined);
    }
    const latest = this.#latest ??= next();
    const viewer = new Viewer(clock.now(), () => this.#leave(viewer));
    this.#viewers.add(viewer);
    if (this.#timer === undefined) {
      this.#schedule();
      watched(true);
    }
    viewer.offer(encode(`retry: ${RECONNECT_MS}\n${eventOf("state", latest)}`), clock.now());
    return viewer.readable;
  }

  /** Sends the current state and a last event to all viewers, and ends the streams. */
  end(data: string): void {
    if (this.#viewers.size === 0) return;
    this.#tryAll(() => {
      const last = encode(eventOf("state", this.#options.next()) + eventOf("end", data));
      for (const viewer of this.#viewers) this.#leave(viewer)?.end(last);
    });
  }

  #tick(): void {
    this.#schedule();
    const now = this.#options.clock.now();
    for (const viewer of this.#viewers) if (viewer.isStuck(now)) this.#leave(viewer)?.end(undefined);
    if (this.#viewers.size === 0) return;
    this.#tryAll(() => {
      this.#latest = this.#options.next();
      const event = encode(eventOf("state", this.#latest));
      for (const viewer of this.#viewers) viewer.offer(event, now);
    });
  }

  /** Runs `act`. If it throws, all streams fail with the error, so that observing can never crash the process. */
  #tryAll(act: () => void): void {
    try {
      act();
    } catch (error) {
      for (const viewer of this.#viewers) this.#leave(viewer)?.fail(error);
    }
  }

  #schedule(): void {
    this.#timer = this.#options.clock.schedule(INTERVAL_MS, () => this.#tick());
  }

  /** Removes a viewer. Returns undefined if it has already gone. */
  #leave(viewer: Viewer): Viewer | undefined {
    if (!this.#viewers.delete(viewer)) return undefined;
    if (this.#viewers.size > 0) return viewer;
    this.#timer?.cancel();
    this.#timer = this.#latest = undefined;
    this.#options.watched(false);
    return viewer;
  }
}

/** One event of an event stream; JSON has no line breaks. */
export function eventOf(name: string, data: string): string {
  return `event: ${name}\ndata: ${data}\n\n`;
}

function encode(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}
