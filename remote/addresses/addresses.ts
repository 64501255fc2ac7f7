/**
 * Addresses inside messages. When a local address is first sent, its actor gets a random token, which works like a
 * secret name until the actor ends. Holders are not counted, so an address is forwarded without asking its owner.
 * @module
 */

import type { ActorRef, AnyMessage, StopReason } from "../../mod.ts";
import { cellOf, type Clock, type LiveType, type Random, toHex } from "../../src/spi.ts";
import type { Outbox } from "../client/outbox.ts";
import type { ClientContext } from "../client/remote_addr.ts";
import { NoRouteError } from "../errors.ts";
import { codecsOfMethods, CodecTable, type MessageCodecs } from "../protocol.ts";
import type { Route } from "../server/router.ts";
import { ReceivedAddr, type SentAddress } from "./received_addr.ts";
import { TOKEN_PREFIX } from "./watches.ts";

const TOKEN = /^\u2063#[0-9a-f]{32}$/;

/** How many reasons other than `"stopped"` are kept for watches that come after the end. */
const REASONS_KEPT = 1_024;

/** The node, server or client that sends and receives addresses. */
export interface AddressHost {
  readonly clock: Clock;
  readonly random: Random;
  /** Its identity in the handshake. A client has none, because nobody can connect to it. */
  readonly self?: () => Pick<SentAddress, "node" | "uid">;
  /** The connection to the process of an address; undefined while that is down. */
  readonly reach?: (address: SentAddress) => ClientContext | undefined;
  /** Called before an address on `node` is sent. */
  readonly introduce?: (node: string) => void;
  /** See `awaitLastTells`. Only a node can be told. */
  readonly lastTells?: (client: ClientContext, watcher: object | undefined) => Promise<void>;
  /** The only node that a client reaches. */
  readonly server?: () => string;
  /** Reports the tells and the unawaited asks that cannot leave this process. */
  readonly outbox: Outbox;
}

type Table = ReadonlyMap<string, MessageCodecs>;

/** The addresses that one host has sent and received. */
export class Addresses implements LiveType {
  readonly name = "Addr";
  readonly host: AddressHost;
  /** How many actors with a token have ended. */
  ended = 0;
  /** By class, or by the address of a single actor. */
  readonly #exposed: WeakMap<object, Table> = new WeakMap();
  readonly #living: Map<string, { ref: ActorRef<AnyMessage>; release: () => void }> = new Map();
  readonly #reasons: Map<string, StopReason> = new Map();
  // An address keeps its identity after the actor's end, for as long as the program has the object.
  readonly #tags: WeakMap<object, SentAddress> = new WeakMap();
  readonly #objects: Map<string, WeakRef<object>> = new Map();
  readonly #unused: FinalizationRegistry<string> = new FinalizationRegistry((key) => {
    if (this.#objects.get(key)?.deref() === undefined) this.#objects.delete(key);
  });

  constructor(host: AddressHost) {
    this.host = host;
  }

  /** See `RemoteServer.expose`. */
  expose(actors: object, methods: object): void {
    const name = typeof actors === "function" ? actors.name : cellOf(actors as ActorRef<never>)?.addr.id;
    if (name === undefined || methods === undefined) {
      throw new TypeError('Cannot expose this: pass a class or a local address, as in expose(Counter, ["add"])');
    }
    const table = Array.isArray(methods) ? codecsOfMethods(methods) : CodecTable.of(methods);
    const other = table.values().find((codecs) => !codecs.isJson);
    if (other !== undefined) {
      throw new TypeError(
        `Cannot expose ${name}: "${other.type}" must use json(), and only its request may have a check`,
      );
    }
    const known = this.#exposed.get(actors) ?? table;
    if (known.size !== table.size || table.values().some((one) => known.get(one.type)?.isChecked !== one.isChecked)) {
      throw new TypeError(`Cannot expose ${name} in two ways: list all of its methods in one call`);
    }
    this.#exposed.set(actors, table);
  }

  encode(part: object): SentAddress | undefined {
    const tag = this.#tags.get(part) ?? this.#addLocal(part as ActorRef<AnyMessage>);
    if (tag === undefined) return undefined;
    this.host.introduce?.(tag.node);
    // A node may raise its uid when it hears of its previous run.
    return part instanceof ReceivedAddr ? tag : { ...tag, ...this.host.self!() };
  }

  decode(data: unknown): object {
    const { node, uid, token, path } = data as SentAddress;
    const isValid = [node, uid, token, path].every((text) => typeof text === "string") && TOKEN.test(token);
    if (!isValid) throw new TypeError("Its tag is damaged");
    const known = (this.#objects.get(token) ?? this.#objects.get(token + uid))?.deref();
    if (known !== undefined) return known;
    const tag = { node, uid, token, path };
    const addr = new ReceivedAddr(this.host, tag, uid === this.host.self?.().uid ? this.#reasonOf(token) : undefined);
    this.#remember(token + uid, addr, tag);
    return addr;
  }

  /** The actor of a token, while it lives. */
  refOf(token: string): ActorRef<AnyMessage> | undefined {
    return this.#living.get(token)?.ref;
  }

  /** The target of a message as events and errors name it. A token is a secret. */
  shown(target: string): string {
    return target.startsWith(TOKEN_PREFIX) ? this.refOf(target)?.id ?? "(an actor that has ended)" : target;
  }

  /** The route of a message, or why it is refused; undefined if the target is not a token. */
  find(target: string, messageType: string): Route | "closed" | NoRouteError | undefined {
    const ref = this.refOf(target);
    if (ref === undefined) return target.startsWith(TOKEN_PREFIX) ? "closed" : undefined;
    const codecs = this.#tableOf(ref)?.get(messageType);
    if (codecs !== undefined) return { ref, codecs };
    const text = `expose() on ${this.host.self!().node} does not list "${messageType}" for ${cellOf(ref)!.className}`;
    return new NoRouteError(text, { target: ref.id, messageType });
  }

  /** Calls back when the actor of a token has ended. Returns a function that unsubscribes, unless it has already. */
  onEnd(token: string, ended: (reason: StopReason) => void): (() => void) | undefined {
    const own = this.#living.get(token);
    if (own === undefined) return void ended(this.#reasonOf(token));
    return cellOf(own.ref)!.onClosed(({ reason }) => ended(reason));
  }

  /** Lets go of the actors, which may outlive the host. */
  close(): void {
    for (const { release } of this.#living.values()) release();
    this.#living.clear();
    this.host.outbox.close();
  }

  #addLocal(ref: ActorRef<AnyMessage>): SentAddress | undefined {
    if (ref instanceof ReceivedAddr) {
      throw new TypeError(`only the node, server or client that received ${ref.id} can pass it on`);
    }
    const cell = cellOf(ref);
    if (cell === undefined) return undefined;
    const self = this.host.self?.();
    if (self === undefined) throw new TypeError(`a server cannot call ${ref.id} of its client: use a cluster`);
    // If its factory has thrown, the actor has no class. The holder then learns of the failure, as a local one would.
    if (cell.loop.actorClass !== undefined && this.#tableOf(ref) === undefined) {
      const how = `call expose(${cell.className}, ["method"]) or expose(address, protocol)`;
      throw new TypeError(`${ref.id} is not exposed: ${how} on ${self.node}`);
    }
    const token = TOKEN_PREFIX + toHex(this.host.random.bytes(16));
    const tag = { ...self, token, path: ref.id };
    this.#remember(token, ref, tag);
    const release = cell.onClosed(({ reason }) => this.#end(token, reason));
    if (cell.terminated === undefined) this.#living.set(token, { ref, release });
    return tag;
  }

  #tableOf(ref: ActorRef<AnyMessage>): Table | undefined {
    let table = this.#exposed.get(ref);
    let type: object | undefined = cellOf(ref)!.loop.actorClass;
    for (; table === undefined && type; type = Object.getPrototypeOf(type)) table = this.#exposed.get(type);
    return table;
  }

  #remember(key: string, addr: object, tag: SentAddress): void {
    this.#tags.set(addr, tag);
    this.#objects.set(key, new WeakRef(addr));
    this.#unused.register(addr, key);
  }

  #end(token: string, reason: StopReason): void {
    this.#living.delete(token);
    this.ended++;
    if (reason !== "stopped") this.#reasons.set(token, reason);
    if (this.#reasons.size > REASONS_KEPT) this.#reasons.delete(this.#reasons.keys().next().value!);
  }

  #reasonOf(token: string): StopReason {
    return this.#reasons.get(token) ?? "stopped";
  }
}
