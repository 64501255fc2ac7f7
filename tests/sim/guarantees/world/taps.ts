/**
 * A transport that knows what a process has left open, and that can break or stall a single connection.
 * @module
 */

import type { Clock } from "@cinema/cinema";
import type { Address, Connection, Transport } from "@cinema/cinema/remote";
import { ignore } from "../../../../src/base/waiting/ignore.ts";
import { inProcess } from "../../../../remote/transport/transport.ts";

/** One end of a connection, behind a proxy that can hold its bytes back, or reset it. */
export class Tap implements Connection {
  readonly remote: Address;
  /** The bytes that it has carried. */
  bytes = 0;
  readonly #inner: Connection;
  readonly #clock: Clock;
  readonly #open: Set<Tap>;
  readonly #writtenAt: number[] = [];
  #held: Uint8Array[] | undefined;
  #state: "open" | "closed" | "reset" = "open";
  #endRead: (() => void) | undefined;

  constructor(inner: Connection, clock: Clock, open: Set<Tap>) {
    this.remote = inner.remote;
    this.#inner = inner;
    this.#clock = clock;
    this.#open = open.add(this);
  }

  /** How often it has written in the last 300 ms. Connections for messages are busier than those for gossip. */
  get recentWrites(): number {
    const since = this.#clock.now() - 300;
    return this.#writtenAt.length - 1 - this.#writtenAt.findLastIndex((at) => at < since);
  }

  async read(): Promise<Uint8Array | undefined> {
    const bytes = this.#state !== "open" ? undefined : await new Promise<Uint8Array | undefined>((resolve, reject) => {
      this.#endRead = () => resolve(undefined);
      this.#inner.read().then(resolve, reject);
    });
    if (this.#state === "reset") throw new Error("The connection was reset");
    this.bytes += bytes?.length ?? 0;
    return bytes;
  }

  async write(bytes: Uint8Array): Promise<void> {
    if (this.#state !== "open") throw new Error("The connection is closed");
    this.bytes += bytes.length;
    this.#writtenAt.push(this.#clock.now());
    if (this.#held === undefined) await this.#inner.write(bytes);
    else this.#held.push(bytes.slice());
  }

  close(): void {
    this.#open.delete(this);
    this.#end("closed");
  }

  /** Holds back what this end writes. It arrives after `ms`, even if this end has closed by then. */
  stall(ms: number): void {
    if (this.#held !== undefined || this.#state !== "open") return;
    const held: Uint8Array[] = [];
    this.#held = held;
    this.#clock.schedule(ms, () => {
      this.#held = undefined;
      for (const bytes of held) this.#inner.write(bytes).catch(ignore("The other end has closed"));
      if (this.#state !== "open") this.#inner.close();
    });
  }

  /** Fails this end. With `losesHeld`, what was held back never arrives. */
  reset(losesHeld: boolean): void {
    if (losesHeld) this.#held?.splice(0);
    this.#end("reset");
  }

  #end(state: "closed" | "reset"): void {
    if (this.#state !== "open") return;
    this.#state = state;
    this.#endRead?.();
    if (this.#held === undefined) this.#inner.close();
  }
}

/** Puts a tap on each connection of a transport, and keeps those that the process has not closed in `open`. */
export function tapped(transport: Transport, clock: Clock, open: Set<Tap>): Transport {
  return inProcess({
    connect: async (address, options) => new Tap(await transport.connect(address, options), clock, open),
    listen: async (address, options) => {
      const listener = await transport.listen(address, options);
      return {
        address: listener.address,
        close: () => listener.close(),
        accept: async () => {
          const connection = await listener.accept();
          return connection && new Tap(connection, clock, open);
        },
      };
    },
  });
}
