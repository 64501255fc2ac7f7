// Fault injection between one node and a shared store: latency, outages, and responses lost after the write.

import type { Clock, Random } from "../../../mod.ts";
import type { Store } from "../../../src/durable/mod.ts";
import type { SharedStore } from "../../../src/store/shared_store.ts";
import { ignore } from "../../../src/base/waiting/ignore.ts";
import { distantStore } from "../../../src/testing/spi.ts";
import { onlyShared } from "../durable/engines.ts";

/** The state of the connection between a node and the store. */
export interface Link {
  /** Whether calls time out. Some of their requests still reach the store. */
  isCut: boolean;
  /** Whether the node has crashed, so that its calls neither reach the store nor return. */
  isDead: boolean;
  /** Additional latency in each direction. */
  slowMs: number;
}

const LOST = new Error("The store cannot be reached");

/** How long a call waits for an answer that does not come. */
const TIMEOUT_MS = 500;

/** One node's connection to the shared store, with injected faults. */
export class FaultyLink implements Store {
  readonly link: Link = { isCut: false, isDead: false, slowMs: 0 };
  readonly "~engine": unknown;
  readonly #clock: Clock;
  readonly #random: Random;

  constructor(store: SharedStore, clock: Clock, random: Random) {
    this.#clock = clock;
    this.#random = random;
    this["~engine"] = distantStore(onlyShared(store), (call) => this.#call(call))["~engine"];
  }

  async #call<T>(act: () => Promise<T>): Promise<T> {
    await this.#pause(this.#random.next() * 3 + this.link.slowMs);
    if (this.link.isDead) return await new Promise(() => {});
    if (this.link.isCut) {
      // Half of the requests still reach the store, after their caller has timed out.
      if (this.#random.next() < 0.5) {
        this.#pause(TIMEOUT_MS + this.#random.next() * 300).then(act).catch(ignore("Nobody waits for it"));
      }
      await this.#pause(TIMEOUT_MS);
      throw LOST;
    }
    const result = await act();
    await this.#pause(this.#random.next() * 3 + this.link.slowMs);
    if (!this.link.isCut) return result;
    await this.#pause(TIMEOUT_MS);
    throw LOST;
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#clock.schedule(ms, resolve));
  }

  async [Symbol.asyncDispose](): Promise<void> {}
}
