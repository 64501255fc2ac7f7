/**
 * The connection of the transports without sockets, which have a pipe for each direction.
 * @module
 */

import type { Address, Connection } from "./transport.ts";

/** One direction of a connection. */
export interface BytePipe extends Pick<Connection, "read" | "write"> {
  /** The writer has closed. */
  end(): void;
  /** The reader has closed. */
  stop(): void;
}

/** A connection that reads from one pipe and writes to another. */
export class PipeConnection implements Connection {
  readonly remote: Address;
  readonly #incoming: BytePipe;
  readonly #outgoing: BytePipe;

  constructor(remote: Address, incoming: BytePipe, outgoing: BytePipe) {
    this.remote = remote;
    this.#incoming = incoming;
    this.#outgoing = outgoing;
  }

  read(): Promise<Uint8Array | undefined> {
    return this.#incoming.read();
  }

  write(bytes: Uint8Array): Promise<void> {
    return this.#outgoing.write(bytes);
  }

  close(): void {
    this.#outgoing.end();
    this.#incoming.stop();
  }
}
