/**
 * Carries a request to the one node that has something in its memory, such as the connection of a page.
 * @module
 */

import { textHash } from "../actor/messages/answers.ts";
import type { PeerResponse } from "./peer_response.ts";
import type { Call, PeerRequest, Peers } from "./peers.ts";

/** Answers the requests for one address. */
export type RelayHandler = (request: unknown) => Promise<unknown>;

/** Requests travel as messages for this kind. Earlier releases do not know it, and answer that it has moved. */
const PREFIX = "~relay/";

/** The handlers of one node, and the way to those of the others. */
export class Relay {
  /** Undefined without a cluster. */
  peers: Peers | undefined;
  readonly #handlers: Map<string, RelayHandler> = new Map();

  /** Serves requests until `close` is called. The address cannot be guessed, and does not show the node's name. */
  open(handler: RelayHandler): { readonly address: string; close(): void } {
    // deno-lint-ignore cinema/pure-core -- It is a secret, so it must not come from a seed.
    const address = `${textHash(this.peers?.self ?? "")}.${crypto.randomUUID()}`;
    this.#handlers.set(address, handler);
    return { address, close: () => void this.#handlers.delete(address) };
  }

  /**
   * The reply of the handler at an address, on any node; undefined if there is no such handler.
   *
   * @throws {MessageError} If its node does not answer.
   */
  async ask(address: string, request: unknown, timeout: number): Promise<unknown> {
    const handler = this.#handlers.get(address);
    if (handler !== undefined) return await handler(request);
    const { peers } = this;
    const node = peers?.members().find((node) => node !== peers.self && address.startsWith(`${textHash(node)}.`));
    if (node === undefined || peers!.hasEnded(node)) return undefined;
    const message = { type: "relay", request };
    const about = { target: node, messageType: message.type };
    const response = await peers!.ask(node, { type: "deliver", stream: PREFIX + address, message }, { timeout, about });
    return response.kind === "reply" ? response.value : undefined;
  }

  /** Answers another node; undefined if the request is not for a relay. */
  receive(request: PeerRequest, call: Call): Promise<PeerResponse> | undefined {
    if (request.type !== "deliver" || !request.stream.startsWith(PREFIX)) return undefined;
    call.accepted();
    const handler = this.#handlers.get(request.stream.slice(PREFIX.length));
    const reply = handler?.((request.message as { request?: unknown }).request);
    return Promise.resolve(reply).then((value) => ({ kind: "reply", value }));
  }
}
