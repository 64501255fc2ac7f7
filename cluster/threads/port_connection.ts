/**
 * A connection between two threads over a `MessagePort`, used without shared memory. A port's queue is unbounded, so
 * the reader acknowledges the bytes it has read, and the writer waits for those acknowledgements.
 * @module
 */

import type { Address } from "../../remote/mod.ts";
import type { FrameConnection } from "../../remote/spi.ts";
import { CinemaError } from "../../src/actor/spi.ts";
import { GatherPause } from "./gather.ts";
import { BUFFER_BYTES } from "./limits.ts";

/** What goes over the port: bytes, the number of bytes that were read, or the end. */
type Posted = Uint8Array | number | "closed";

/** One end of a connection. */
export class PortConnection implements FrameConnection {
  readonly remote: Address;
  /** How often this end has written. */
  writes = 0;
  readonly #port: MessagePort;
  readonly #onClose: () => void;
  #chunks: Uint8Array[] = [];
  /** Bytes that may still be written. */
  #room = BUFFER_BYTES;
  /** Bytes that were read and not reported yet. It is negative while the rest of a frame is reported in advance. */
  #taken = 0;
  #isClosed = false;
  #changed: PromiseWithResolvers<void> | undefined;

  /** Creates the end that has this port. */
  constructor(port: MessagePort, { remote, onClose }: { remote: Address; onClose: () => void }) {
    this.remote = remote;
    this.#port = port;
    this.#onClose = onClose;
    port.onmessage = ({ data }: MessageEvent<Posted>) => this.#receive(data);
  }

  async read(): Promise<Uint8Array | undefined> {
    while (this.#chunks.length === 0 && !this.#isClosed) await this.#change();
    const chunk = this.#chunks.shift();
    this.#taken += chunk?.length ?? 0;
    this.#report(this.#taken);
    return chunk;
  }

  readRest(missing: number): Promise<Uint8Array | undefined> {
    // A busy thread would otherwise take one buffer of a large frame between two handlers.
    this.#report(this.#taken + missing);
    return this.read();
  }

  async write(bytes: Uint8Array): Promise<void> {
    this.writes++;
    for (let at = 0; at < bytes.length;) {
      while (this.#room === 0 && !this.#isClosed) await this.#change();
      if (this.#isClosed) throw new CinemaError(`Cannot write to ${this.remote.hostname}: the connection is closed`);
      // Copy the bytes, because posting a view would clone its whole buffer.
      const chunk = bytes.slice(at, at + this.#room);
      at += chunk.length;
      this.#room -= chunk.length;
      this.#post(chunk);
    }
    for (const pause = new GatherPause(); pause.goesOn();) await undefined;
  }

  close(): void {
    this.#post("closed");
    this.#receive("closed");
    this.#chunks = [];
    this.#port.close();
    this.#onClose();
  }

  /** Lets the writer send `bytes` more, if that is worth a message. */
  #report(bytes: number): void {
    if (bytes < BUFFER_BYTES / 2) return;
    this.#post(bytes);
    this.#taken -= bytes;
  }

  #receive(posted: Posted): void {
    if (this.#isClosed) return;
    if (posted === "closed") this.#isClosed = true;
    else if (typeof posted === "number") this.#room += posted;
    else this.#chunks.push(posted);
    this.#changed?.resolve();
    this.#changed = undefined;
  }

  #post(posted: Posted): void {
    if (!this.#isClosed) this.#port.postMessage(posted);
  }

  #change(): Promise<void> {
    return (this.#changed ??= Promise.withResolvers<void>()).promise;
  }
}
