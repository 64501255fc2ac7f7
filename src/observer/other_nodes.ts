/**
 * Serves the state of other nodes. Requests go over the cluster's connections, so a browser needs to reach only one
 * node.
 * @module
 */

import type { ClusterNode } from "../../cluster/mod.ts";
import type { Observers } from "../../cluster/node/observers.ts";
import { OTHER_NODE_TIMEOUT_MS } from "./limits.ts";
import { json, text } from "./responses.ts";
import { errorText } from "./shown_text.ts";

/** Forwards requests to the observers of other nodes. */
export class OtherNodes implements Disposable {
  readonly #node: ClusterNode;
  readonly #observers: Observers;
  readonly #sharing: Disposable | undefined;
  /** Identical concurrent requests share one ask, so that browsers cannot flood a node. */
  readonly #asks: Map<string, Promise<string | null>> = new Map();

  /** With `show`, other nodes can also fetch this node's state. */
  constructor(node: ClusterNode, show: ((route: string) => string | null) | undefined) {
    this.#node = node;
    this.#observers = node["~observers"] as Observers;
    this.#sharing = show && this.#observers?.share(show);
  }

  /** Returns the response of node `id` for a route, passed through `screen`, or a plain-text error. */
  async answer(id: string, route: string, screen: (json: string) => string): Promise<Response> {
    const status = this.#node.members.find((member) => member.id === id)?.status;
    if (status === undefined) return text(404, "There is no such node in this cluster");
    if (status === "down") return text(502, `${id} is down`);
    if (status === "left") return text(502, `${id} has left`);
    try {
      const shown = await this.#ask(id, route);
      if (shown !== null) return json(screen(shown));
      return text(
        502,
        `${id} has no observer or does not share it: call observer(system, { cluster: node }) on that node`,
      );
    } catch (error) {
      return text(502, `${id} is not responding (${errorText(error)})`);
    }
  }

  /** Asks every other node that may answer. An answer is `null` if that node does not share the route. */
  askAll(route: string): { readonly id: string; readonly answer: Promise<string | null> }[] {
    return this.#node.members
      .filter(({ id, status }) => id !== this.#node.id && status !== "down" && status !== "left")
      .map(({ id }) => ({ id, answer: this.#ask(id, route) }));
  }

  /** Stops sharing this node's state with other nodes. */
  [Symbol.dispose](): void {
    this.#sharing?.[Symbol.dispose]();
  }

  #ask(id: string, route: string): Promise<string | null> {
    const key = `${route} ${id}`;
    const ask = this.#asks.get(key) ??
      this.#observers.look(id, route, OTHER_NODE_TIMEOUT_MS).finally(() => this.#asks.delete(key));
    this.#asks.set(key, ask);
    return ask;
  }
}
