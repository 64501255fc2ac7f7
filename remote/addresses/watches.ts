/**
 * Tells the holders of a sent address of its actor's end. A subscription is one frame, and lasts as long as its
 * connection. Unlike an open ask, it needs no credit, and does not delay a shutdown.
 * @module
 */

import type { StopReason } from "../../mod.ts";
import type { Link } from "../link.ts";
import type { WireEnvelope } from "../wire/envelope.ts";
import type { Addresses } from "./addresses.ts";

/** The message type of a subscription and of its notice. The target is the token, and the notice's key the reason. */
export const WATCH_TYPE = "\u2063watch";

/** Sends a subscription, or with a reason, its notice. */
function say(link: Link | undefined, token: string, reason = ""): void {
  if (link === undefined || link.isClosed) return;
  link.writer.append({ messageType: WATCH_TYPE, targetActor: token, key: reason });
  link.wantFlush();
}

/** The subscriptions of a client, which it repeats on each connection. */
export class ClientWatches {
  /** The uid of the server, from the latest handshake. */
  uid: string | undefined;
  readonly #watches: Map<string, (reason: StopReason) => void> = new Map();
  #link: Link | undefined;

  add(token: string, ended: (reason: StopReason) => void): void {
    this.#watches.set(token, ended);
    say(this.#link, token);
  }

  /** Repeats the subscriptions, or ends them if the server has restarted. */
  connected(link: Link, uid: string | undefined): void {
    const hasRestarted = uid !== (this.uid ?? uid);
    this.uid = uid;
    this.#link = link;
    if (hasRestarted) this.lose();
    for (const token of this.#watches.keys()) say(link, token);
  }

  receive({ targetActor: token, key: reason }: Pick<WireEnvelope, "targetActor" | "key">): void {
    const ended = this.#watches.get(token);
    this.#watches.delete(token);
    ended?.(reason as StopReason);
  }

  /** Ends all subscriptions, because the server is gone. */
  lose(): void {
    for (const token of [...this.#watches.keys()]) this.receive({ targetActor: token, key: "node-down" });
  }
}

/** The subscriptions that came through one connection of a server. */
export class ServerWatches {
  readonly #addresses: Addresses;
  readonly #link: Link;
  readonly #releases: Map<string, () => void> = new Map();

  constructor(addresses: Addresses, link: Link) {
    this.#addresses = addresses;
    this.#link = link;
  }

  /** Only a living actor costs memory, and only once. Any other token gets its notice immediately. */
  add(token: string): void {
    if (this.#releases.has(token)) return;
    const release = this.#addresses.onEnd(token, (reason) => {
      this.#releases.delete(token);
      say(this.#link, token, reason);
    });
    if (release !== undefined) this.#releases.set(token, release);
  }

  close(): void {
    for (const release of this.#releases.values()) release();
  }
}
