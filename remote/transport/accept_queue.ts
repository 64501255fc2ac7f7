/**
 * The listener of the transports that get their connections by a callback.
 * @module
 */

import type { Address, Connection, Listener } from "./transport.ts";

/** A listener that accepts the connections which are pushed to it, in their order. */
export class AcceptQueue implements Listener {
  readonly address: Address;
  readonly #onClose: () => void;
  readonly #unaccepted: Connection[] = [];
  readonly #accepting: ((connection: Connection | undefined) => void)[] = [];
  #isClosed = false;

  constructor(address: Address, onClose: () => void) {
    this.address = address;
    this.#onClose = onClose;
  }

  /** How many connections wait for `accept`. */
  get length(): number {
    return this.#unaccepted.length;
  }

  /** Hands a connection to the next `accept`, or closes it if the listener is closed. */
  push(connection: Connection): void {
    if (this.#isClosed) return connection.close();
    const accept = this.#accepting.shift();
    if (accept === undefined) this.#unaccepted.push(connection);
    else accept(connection);
  }

  accept(): Promise<Connection | undefined> {
    if (this.#isClosed || this.#unaccepted.length > 0) return Promise.resolve(this.#unaccepted.shift());
    return new Promise((resolve) => this.#accepting.push(resolve));
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#onClose();
    for (const connection of this.#unaccepted.splice(0)) connection.close();
    for (const accept of this.#accepting.splice(0)) accept(undefined);
  }
}
