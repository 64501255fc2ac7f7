/**
 * A slow link between two processes, made of TCP proxies on the loopback interface.
 * @module
 */

import { delay } from "@std/async";
import type { Conditions } from "./conditions.ts";

/** How long a connection sends before the next one has its turn, as behind a fair queue. */
const TURN_MS = 20;

const TURN_BYTES_MAX = 131_072;

/** The bytes in flight at which a connection stops reading, like a TCP window. */
const WINDOW_BYTES = 4_000_000;

/** One direction of the link. Its connections share the bandwidth. */
export class Direction {
  readonly delayMs: number;
  readonly #bytesPerMs: number;
  #freeAt = 0;

  constructor({ megabitsPerSecond, roundTripMs }: Conditions) {
    this.delayMs = roundTripMs / 2;
    this.#bytesPerMs = megabitsPerSecond * 125;
  }

  /** Forwards bytes until `from` ends, and then ends `to`. */
  async forward(from: Deno.Conn, to: Deno.Conn): Promise<void> {
    const buffer = new Uint8Array(Math.min(TURN_BYTES_MAX, this.#bytesPerMs * TURN_MS));
    let arrived = Promise.resolve();
    let inFlightBytes = 0;
    for (;;) {
      const length = await from.read(buffer).catch(ignoreReset);
      if (!length) break;
      const bytes = buffer.slice(0, length);
      // A turn may begin in the past, so that late timers do not lower the bandwidth.
      this.#freeAt = Math.max(this.#freeAt, performance.now() - TURN_MS) + length / this.#bytesPerMs;
      const dueAt = Math.max(this.#freeAt, performance.now()) + this.delayMs;
      inFlightBytes += length;
      arrived = arrived.then(async () => {
        await until(dueAt);
        await writeAll(to, bytes).catch(ignoreReset);
        inFlightBytes -= length;
      });
      await until(this.#freeAt);
      if (inFlightBytes > WINDOW_BYTES) await arrived;
    }
    await arrived;
    await to.closeWrite().catch(ignoreReset);
  }
}

/** Stands in front of one node, which advertises the proxy's address instead of its own. */
export class SlowProxy implements Disposable {
  /** The port of the node, which starts after its proxy. Connections wait until it is known. */
  readonly target: PromiseWithResolvers<number> = Promise.withResolvers();
  readonly #listener = Deno.listen({ hostname: "127.0.0.1", port: 0, tcpBacklog: 1_024 });
  readonly #there: Direction;
  readonly #back: Direction;

  constructor(there: Direction, back: Direction) {
    this.#there = there;
    this.#back = back;
    this.#accept().catch(reportError);
  }

  get addr(): string {
    return `127.0.0.1:${this.#listener.addr.port}`;
  }

  [Symbol.dispose](): void {
    this.#listener.close();
  }

  async #accept(): Promise<void> {
    for await (const outer of this.#listener) this.#serve(outer).catch(ignoreReset);
  }

  async #serve(accepted: Deno.TcpConn): Promise<void> {
    using outer = accepted;
    // TCP's own handshake takes a round trip.
    await until(performance.now() + this.#there.delayMs + this.#back.delayMs);
    using inner = await Deno.connect({ hostname: "127.0.0.1", port: await this.target.promise });
    for (const connection of [outer, inner]) connection.setNoDelay(true);
    await Promise.all([this.#there.forward(outer, inner), this.#back.forward(inner, outer)]);
  }
}

/** A peer that is gone is no failure of the proxy. The other peer sees its connection end. */
function ignoreReset(): undefined {}

async function until(time: number): Promise<void> {
  const ms = time - performance.now();
  if (ms >= 1) await delay(ms);
}

async function writeAll(to: Deno.Conn, bytes: Uint8Array): Promise<void> {
  for (let sent = 0; sent < bytes.length;) sent += await to.write(bytes.subarray(sent));
}
