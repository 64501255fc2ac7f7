// A store with an asynchronous replica, at one address.

import type { Clock } from "../../../mod.ts";
import type { Store } from "../../../src/durable/mod.ts";
import type { SharedStore } from "../../../src/store/shared_store.ts";
import { AuditedStore } from "../../support/audited.ts";
import { onlyShared, sharedStoreOf } from "../durable/engines.ts";

/** Makes each call on a primary and on its replica, until the replica falls behind. */
export class ReplicatedStore {
  readonly store: Store;
  readonly #replica: SharedStore;
  readonly #replicaTimeline: Promise<string>;
  #primary: SharedStore;
  #isReplicating = true;

  constructor(clock: Clock, shards: number) {
    this.#primary = sharedStoreOf(new AuditedStore({ shards }), clock);
    this.#replica = sharedStoreOf(new AuditedStore({ shards }), clock);
    this.#replicaTimeline = this.#replica.renewLease("").then(({ timeline }) => timeline);
    this.#replica.endLease("");
    this.store = onlyShared(this.#address((store) => store));
  }

  /** Stops replication. */
  fallBehind(): void {
    this.#isReplicating = false;
  }

  /** Promotes the replica to primary. */
  failOver(): void {
    this.fallBehind();
    this.#primary = this.#replica;
  }

  #address<T extends object>(part: (store: SharedStore) => T): T {
    const address: Record<string, unknown> = Object.assign({}, part(this.#primary) as never);
    const call = (store: SharedStore, name: string, args: unknown[]) =>
      Reflect.apply(Reflect.get(part(store), name) as () => unknown, part(store), args);
    for (let at = Object.getPrototypeOf(part(this.#primary)); at !== Object.prototype; at = Object.getPrototypeOf(at)) {
      for (const [name, { value, get }] of Object.entries(Object.getOwnPropertyDescriptors(at))) {
        if (get !== undefined) address[name] = Reflect.get(part(this.#primary), name);
        else if (name === "shard") address[name] = (kind: string, n: number) => this.#address((s) => s.shard(kind, n));
        else if (value !== at.constructor) {
          address[name] = async (...args: unknown[]) => {
            const timeline = await this.#replicaTimeline;
            const copies = args.map((arg) => Object(arg).timeline ? { ...Object(arg), timeline } : arg);
            const copied = this.#isReplicating && call(this.#replica, name, copies);
            return (await Promise.all([call(this.#primary, name, args), copied]))[0];
          };
        }
      }
    }
    return address as T;
  }
}
