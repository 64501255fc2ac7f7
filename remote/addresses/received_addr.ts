/**
 * An address that came in a message. It behaves like a local one, so that the code of its holder need not change.
 * @module
 */

import {
  type ActorRef,
  type AnyMessage,
  MailboxClosedError,
  type SendOptions,
  type SendResult,
  type StopReason,
  type Terminated,
  type TrySendResult,
} from "../../mod.ts";
import { Delay, noteSend, type RemoteWatch, setWatchable, showAs, typeOf } from "../../src/spi.ts";
import { ClientAddr, type ClientContext } from "../client/remote_addr.ts";
import { writableTo } from "../client/writable.ts";
import { WINDOW_MESSAGES } from "../limits.ts";
import { codecsOfMethods } from "../protocol.ts";
import type { AddressHost } from "./addresses.ts";
import { WATCH_TYPE } from "./watches.ts";

/** An address on the wire. */
export interface SentAddress {
  /** The actor's node or server, and the uid of its run. */
  readonly node: string;
  readonly uid: string;
  /** The secret name of the actor there. */
  readonly token: string;
  /** The actor's id there. */
  readonly path: string;
}

/** How often `ready` looks for room. */
const POLL_MS = 5;

type Ended = (reason: StopReason) => void;

/** Implements `Addr`. At its first use, it connects, and subscribes to the actor's end. */
export class ReceivedAddr {
  readonly id: string;
  readonly #host: AddressHost;
  readonly #tag: SentAddress;
  readonly #watchers: Set<Ended> = new Set();
  /** Only the owner knows what may be called, so each type gets its codecs at its first use. All share one target. */
  readonly #byType: Map<string, ClientAddr> = new Map();
  #client: ClientContext | undefined;
  /** Resolves when the asks that were open at the actor's end have their answers. */
  #answered: Promise<void> | undefined;
  /** Never `"node-down"`, because the node may come back. */
  #reason: StopReason | undefined;
  #closed: Promise<Terminated> | undefined;
  #wasFull = false;

  constructor(host: AddressHost, tag: SentAddress, reason: StopReason | undefined) {
    this.id = `${tag.path}@${tag.node}`;
    this.#host = host;
    this.#tag = tag;
    this.#reason = reason;
    setWatchable(this as unknown as ActorRef<never>, {
      watch: (ended, watcher) => this.#watch(ended, watcher),
      knowsLife: true,
    });
  }

  get isAlive(): boolean {
    return this.#reach() !== undefined;
  }

  get closed(): Promise<Terminated> {
    return this.#closed ??= new Promise((resolve) => {
      this.#watch((reason) => {
        if (reason === "node-down") this.#closed = undefined;
        resolve({ addr: this as unknown as ActorRef<never>, reason });
      });
    });
  }

  get "~load"(): number {
    return this.#reach()?.outbox.target(this.#tag.token, this.id).load ?? Infinity;
  }

  get desiredSize(): number | null {
    return this.isAlive ? WINDOW_MESSAGES - this["~load"] : null;
  }

  get ready(): Promise<void> {
    if (!this.#wasFull && (this.desiredSize ?? 1) > 0) return Promise.resolve();
    this.#wasFull = false;
    return new Delay(this.#host.clock, POLL_MS).over.then(() => this.ready);
  }

  send(msg: AnyMessage, options: SendOptions = {}): Promise<unknown> {
    return this.#addrFor(msg)?.send(msg, options) ??
      this.#host.outbox.ask(this.#closedError(msg), options, { message: msg, isRaw: false });
  }

  doSend(msg: AnyMessage, options?: SendOptions): Promise<SendResult> {
    const sending = this.#addrFor(msg)?.doSend(msg, options);
    if (sending === undefined) this.#host.outbox.dropTell(this, msg, "not-delivered", this.#closedError(msg));
    return sending ?? Promise.resolve("closed");
  }

  trySend(msg: AnyMessage): TrySendResult {
    const result = this.#addrFor(msg)?.trySend(msg) ?? "closed";
    this.#wasFull = result === "full";
    return result;
  }

  writable(): WritableStream<AnyMessage> {
    return writableTo(this);
  }

  toString(): string {
    return this.id;
  }

  #reach(): ClientContext | undefined {
    if (this.#client !== undefined || this.#reason !== undefined) return this.#client;
    const client = this.#client = this.#host.reach?.(this.#tag);
    client?.watches.add(this.#tag.token, (reason) => {
      if (reason !== "node-down") {
        this.#reason = reason;
        if (this.#byType.size > 0) this.#answered = client.outbox.target(this.#tag.token, this.id).whenAnswered();
      }
      this.#client = undefined;
      this.#byType.clear();
      for (const ended of this.#watchers) ended(reason);
      this.#watchers.clear();
    });
    return client;
  }

  #addrFor(message: AnyMessage): ClientAddr | undefined {
    const client = this.#reach();
    const type = typeOf(message);
    let addr = this.#byType.get(type);
    if (client === undefined || addr !== undefined) return addr;
    addr = new ClientAddr(client, client.outbox.target(this.#tag.token, this.id), codecsOf(type));
    this.#byType.set(type, addr);
    return addr;
  }

  #watch(ended: Ended, watcher?: object): RemoteWatch {
    let isWanted = true;
    const notify = async (reason: StopReason) => {
      await this.#answered;
      const isFar = reason !== "node-down" && this.#tag.uid !== this.#host.self?.().uid;
      const client = isFar ? this.#host.reach?.(this.#tag) : undefined;
      if (client !== undefined) await this.#host.lastTells?.(client, watcher);
      if (isWanted) ended(reason);
    };
    if (this.isAlive) this.#watchers.add(notify);
    else notify(this.#reason ?? "node-down");
    return {
      cancel: () => {
        isWanted = false;
        this.#watchers.delete(notify);
      },
    };
  }

  #closedError(message: AnyMessage): MailboxClosedError {
    noteSend();
    const about = { target: this.id, messageType: typeOf(message) };
    const server = this.#host.server?.() ?? this.#tag.node;
    const where = server === this.#tag.node
      ? "its process is unreachable or has ended"
      : `this client reaches only the actors of its server, which is ${server}`;
    const why = this.#reason === undefined ? where : "the actor has ended";
    return new MailboxClosedError(`Cannot send "${about.messageType}" to ${this.id}: ${why}`, about);
  }
}

/** The codecs of a message type; none if it cannot be a name on the wire, so that the message is refused. */
function codecsOf(type: string): ReturnType<typeof codecsOfMethods> {
  try {
    return codecsOfMethods(type === WATCH_TYPE ? [] : [type]);
  } catch {
    return new Map();
  }
}

showAs("Addr", ReceivedAddr.prototype);
