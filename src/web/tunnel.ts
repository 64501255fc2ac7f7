/**
 * A socket whose frames travel in HTTP requests. It stays on the node that opened it, and the requests that reach other
 * nodes are relayed to it. `browser/tunnel_wire.ts` describes them.
 * @module
 */

import type { Relay } from "../entities/spi.ts";
import type { Clock, ClockTimer } from "../actor/spi.ts";
import { CLOSING, FINAL, PARTIAL } from "./browser/tunnel_wire.ts";
import { PART, RECEIPT } from "./browser/wire.ts";
import { TUNNEL_BATCH_LENGTH, TUNNEL_BURST_MS, TUNNEL_LINGER_MS, TUNNEL_PART_LENGTH } from "./limits.ts";
import type { GatewaySocket, SocketListener } from "./upgrade.ts";

/** An operation on an HTTP tunnel. Nodes relay it to each other, so its fields must stay compatible. */
export type TunnelOperation =
  /** Delivers client frames, starting at sequence number `sent`. The reply is `true` once they are handled. */
  | { readonly op: "write"; readonly received: number; readonly sent: number; readonly frames: readonly string[] }
  /** Reads outgoing fragments from sequence number `from`. The reply is `false` if a later read supersedes this. */
  | { readonly op: "read"; readonly received: number; readonly from: number; readonly waitMs: number }
  /** Delivers the last frames of the client, if it has any, and ends the tunnel. */
  | { readonly op: "close"; readonly sent?: number; readonly frames?: readonly string[] };

/** What a tunnel needs of its gateway. */
export interface TunnelOptions {
  readonly clock: Clock;
  readonly relay: Relay;
  readonly framesPerSecond: number;
  ended(): void;
}

/** The server end of a socket over HTTP. Sequence numbers in both directions make every request safe to retry. */
export class Tunnel implements GatewaySocket {
  /** The tunnel's secret address. Anyone who knows it can use the socket. */
  readonly address: string;
  /** The characters that the client has not confirmed. */
  bufferedAmount = 0;
  readonly #listener: SocketListener;
  readonly #options: TunnelOptions;
  readonly #unlist: () => void;
  /** The outgoing frame fragments that are not acknowledged yet. `#confirmed` counts the earlier ones. */
  readonly #parts: string[] = [];
  #confirmed = 0;
  #handledFrames = 0;
  /** The rate limiter's virtual clock, which each counted frame advances by one frame interval. */
  #spentUntil = 0;
  /** Wakes the pending long poll, with `false` if it was superseded or the tunnel has ended. */
  #wake: ((isCurrent: boolean) => void) | undefined;
  #linger: ClockTimer | undefined;
  #hasEnded = false;

  constructor(listener: SocketListener, options: TunnelOptions) {
    this.#listener = listener;
    this.#options = options;
    const { address, close } = options.relay.open((operation) => this.#perform(operation as TunnelOperation));
    this.address = address;
    this.#unlist = close;
  }

  send(text: string): void {
    let at = 0;
    for (; text.length - at > TUNNEL_PART_LENGTH; at += TUNNEL_PART_LENGTH) {
      this.#add(PARTIAL + text.slice(at, at + TUNNEL_PART_LENGTH));
    }
    this.#add(FINAL + text.slice(at));
  }

  close(code: number, reason: string): void {
    if (this.#hasEnded) return;
    this.#add(CLOSING + JSON.stringify({ code, reason }));
    this.#linger ??= this.#options.clock.schedule(TUNNEL_LINGER_MS, () => this.end());
  }

  /** Destroys the tunnel, even if the client has unread data. */
  end(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#linger?.cancel();
    this.#unlist();
    this.#wake?.(false);
    this.#options.ended();
    this.#listener.closed();
  }

  #add(part: string): void {
    this.#parts.push(part);
    this.bufferedAmount += part.length;
    this.#wake?.(true);
  }

  async #perform(operation: TunnelOperation): Promise<readonly string[] | boolean> {
    if (operation.op === "close") {
      if (operation.frames?.length) await this.#write(operation.sent!, operation.frames);
      this.end();
      return true;
    }
    const confirmed = this.#parts.splice(0, Math.max(0, operation.received - this.#confirmed));
    this.#confirmed += confirmed.length;
    for (const part of confirmed) this.bufferedAmount -= part.length;
    if (operation.op === "write") return await this.#write(operation.sent, operation.frames);
    return await this.#read(operation.from, operation.waitMs);
  }

  /** Delivers a request's frames at the allowed rate, so that a delayed batch does not trip the rate limit. */
  async #write(sent: number, frames: readonly string[]): Promise<boolean> {
    const { clock, framesPerSecond } = this.#options;
    if (sent > this.#handledFrames) return false;
    const frameMs = 1_000 / framesPerSecond;
    while (this.#handledFrames < sent + frames.length && !this.#hasEnded) {
      // A closed socket ignores frames. Pacing them would only hold memory, even for unauthenticated clients.
      if (this.#linger !== undefined) {
        this.#handledFrames = sent + frames.length;
        break;
      }
      const frame = frames[this.#handledFrames - sent]!;
      const isFree = frame === RECEIPT || frame[0] === PART;
      const waitMs = isFree ? 0 : this.#spentUntil - clock.now() - Math.max(0, TUNNEL_BURST_MS - frameMs);
      if (waitMs > 0) await new Promise<void>((resolve) => clock.schedule(Math.ceil(waitMs), resolve));
      else {
        if (!isFree) this.#spentUntil = Math.max(this.#spentUntil, clock.now()) + frameMs;
        this.#handledFrames++;
        this.#listener.message(frame);
      }
    }
    return true;
  }

  async #read(from: number, waitMs: number): Promise<readonly string[] | false> {
    this.#wake?.(false);
    if (from === this.#confirmed + this.#parts.length) {
      const { promise, resolve } = Promise.withResolvers<boolean>();
      const timer = this.#options.clock.schedule(waitMs, () => resolve(true));
      this.#wake = resolve;
      const isCurrent = await promise;
      timer.cancel();
      if (!isCurrent) return false;
    }
    if (from < this.#confirmed || from > this.#confirmed + this.#parts.length) return false;
    const batch: string[] = [];
    let length = 0;
    for (let at = from - this.#confirmed; at < this.#parts.length && length < TUNNEL_BATCH_LENGTH; at++) {
      batch.push(this.#parts[at]!);
      length += this.#parts[at]!.length;
    }
    return batch;
  }
}
