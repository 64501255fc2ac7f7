/**
 * Decides which node has the store: the first node of the cluster, or the next one when that is gone.
 *
 * @module
 */

import type { ActorSystem, Addr } from "@cinema/cinema";
import type { ClusterEvent, ClusterNode } from "@cinema/cinema/cluster";
import { STORE, StoreProtocol } from "./messages.ts";
import { Store } from "./store.ts";

/** Starts and stops the store of this node as the cluster needs it. */
export class Keeper {
  readonly #system: ActorSystem;
  readonly #node: ClusterNode;
  #store: Addr<never> | undefined;
  #lastOwner: string | undefined;

  constructor(system: ActorSystem, node: ClusterNode) {
    this.#system = system;
    this.#node = node;
  }

  /** Starts an empty store on this node, and registers it in the cluster. */
  start(): void {
    if (this.#store !== undefined) return;
    const store = this.#system.spawn(() => new Store(), { name: STORE });
    this.#store = store;
    this.#node.register(STORE, store, StoreProtocol, { actorType: "Store" });
  }

  /** Reacts to an event of the cluster. Returns a line for the user if the store has moved. */
  async follow(event: ClusterEvent): Promise<string | undefined> {
    if (event.kind === "unregistered" && event.name === STORE) this.#lastOwner = event.node;
    // The node that was next may itself go before it has taken over.
    if (["unregistered", "down", "left"].includes(event.kind) && this.#lastOwner !== undefined && this.#isNext()) {
      this.start();
      return `${this.#lastOwner} had the store: this node has taken over, with an empty one`;
    }
    if (event.kind === "name-lost" && event.name === STORE && this.#store !== undefined) {
      // Both sides of a partition had a store, and the directory has chosen the other one.
      const store = this.#store;
      this.#store = undefined;
      await this.#system.stop(store);
      return `${event.winner} also has a store, and keeps it: this node's store is closed`;
    }
    return undefined;
  }

  /** Whether no node has the store, and this node is the first of those that are up. */
  #isNext(): boolean {
    if (this.#node.lookupActor(STORE) !== undefined) return false;
    const first = this.#node.members.find(({ status }) => status === "up");
    return first?.id === this.#node.id;
  }
}
