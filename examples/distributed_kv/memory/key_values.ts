/**
 * The store without a database: one actor on one node, which the others call by its name.
 *
 * @module
 */

import { ClusterClient, type ClusterNode, type ClusterRemoteAddr } from "@cinema/cinema/cluster";
import type { KeyValues } from "../key_values.ts";
import { STORE, type StoreMessage, StoreProtocol } from "./messages.ts";

/** Reaches the store, whichever node has it. */
export class MemoryKeyValues implements KeyValues {
  readonly #node: ClusterNode;
  readonly #store: ClusterRemoteAddr<StoreMessage>;

  constructor(node: ClusterNode) {
    this.#node = node;
    this.#store = new ClusterClient(node).remoteAddr(STORE, StoreProtocol);
  }

  async get(key: string): Promise<string | null> {
    return (await this.#store.send({ type: "get", key })).value ?? null;
  }

  async set(key: string, value: string): Promise<void> {
    await this.#store.send({ type: "set", key, value });
  }

  async delete(key: string): Promise<boolean> {
    return (await this.#store.send({ type: "delete", key })).deleted;
  }

  async keys(prefix: string): Promise<readonly string[]> {
    return (await this.#store.send({ type: "keys", prefix })).keys;
  }

  actors(): Promise<readonly string[]> {
    return Promise.resolve(this.#node.actors.map(({ name, node, actorType }) => `${name}  ${actorType}  ${node}`));
  }
}
