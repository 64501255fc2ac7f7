/**
 * Routes a request to the node that holds an in-memory resource, such as a browser's connection, or to the listeners of
 * a given node.
 * @module
 */

import { runtimeCrypto } from "../base/random.ts";
import type { IncomingCall } from "../actor/peers.ts";
import { textHash } from "../keyed/text_hash.ts";
import type { Heartbeat } from "./leases/heartbeat.ts";
import type { PeerResponse } from "../sharding/protocol/peer_response.ts";
import type { PeerRequest, Peers } from "../sharding/protocol/peers.ts";

/** Handles the requests for one address. */
export type RelayHandler = (request: unknown) => Promise<unknown>;

/** Relay requests are sent as messages to this pseudo-kind. */
const RELAY_KIND_PREFIX = "~relay/";

/** The address of a node's listeners. It has no node prefix, so clients cannot reach it through `ask`. */
const LISTENERS_ADDRESS = "listeners";

/** Registers request handlers on this node, and sends requests to the handlers of other nodes. */
export class Relay {
  /** Undefined without a cluster. */
  peers: Peers | undefined;
  /** Undefined without a shared store. */
  heartbeat: Heartbeat | undefined;
  /** The callbacks for the notifications that other nodes send to this one with `notify`. */
  readonly listeners: Set<(notification: unknown) => void> = new Set();
  readonly #handlers: Map<string, RelayHandler> = new Map();

  /** The other nodes that may be running. */
  get others(): string[] {
    const { peers } = this;
    return peers?.members().filter((node) => node !== peers.self && !peers.hasEnded(node)) ?? [];
  }

  /**
   * Whether a node that does not respond may still be serving clients. A node that has also lost its lease in the store
   * has disconnected its clients.
   */
  mayServe(node: string): boolean {
    return this.heartbeat?.liveNodes.has(node) ?? true;
  }

  /** Serves requests until `close` is called. The address cannot be guessed, and does not show the node's name. */
  open(handler: RelayHandler): { readonly address: string; close(): void } {
    // The address is a secret, so it must not come from a seed.
    const address = `${textHash(this.peers?.self ?? "")}.${runtimeCrypto().randomUUID()}`;
    this.#handlers.set(address, handler);
    return { address, close: () => void this.#handlers.delete(address) };
  }

  /**
   * Returns the reply of the handler at an address, on any node, or undefined if there is no such handler.
   *
   * @throws {MessageError} If the handler's node does not reply.
   */
  async ask(address: string, request: unknown, timeout: number): Promise<unknown> {
    const handler = this.#handlers.get(address);
    if (handler !== undefined) return await handler(request);
    const node = this.others.find((node) => address.startsWith(`${textHash(node)}.`));
    return node === undefined ? undefined : await this.#send(node, { address, request }, timeout);
  }

  /**
   * Calls the listeners of another node.
   *
   * @throws {MessageError} If the node does not reply.
   */
  async notify(node: string, notification: unknown, timeout: number): Promise<void> {
    await this.#send(node, { address: LISTENERS_ADDRESS, request: notification }, timeout);
  }

  /** Handles a request from another node. Returns undefined if it is not a relay request. */
  receive(request: PeerRequest, call: IncomingCall): Promise<PeerResponse> | undefined {
    if (request.type !== "deliver" || !request.stream.startsWith(RELAY_KIND_PREFIX)) return undefined;
    call.accepted();
    const address = request.stream.slice(RELAY_KIND_PREFIX.length);
    const content = (request.message as { request?: unknown }).request;
    const reply = address === LISTENERS_ADDRESS ? this.#callListeners(content) : this.#handlers.get(address)?.(content);
    return Promise.resolve(reply).then((value) => ({ kind: "reply", value }));
  }

  #callListeners(notification: unknown): void {
    for (const listener of this.listeners) listener(notification);
  }

  async #send(
    node: string,
    { address, request }: { address: string; request: unknown },
    timeout: number,
  ): Promise<unknown> {
    const message = { type: "relay", request };
    const options = { timeout, about: { target: node, messageType: message.type } };
    const response = await this.peers!.ask(
      node,
      { type: "deliver", stream: RELAY_KIND_PREFIX + address, message },
      options,
    );
    return response.kind === "reply" ? response.value : undefined;
  }
}
