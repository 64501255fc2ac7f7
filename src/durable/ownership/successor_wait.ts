/**
 * Keeps the shards of a closing node from code that cannot read them.
 *
 * In a deployment, a node may close just after its successor has started, and before the news has arrived. In a
 * rollback, no successor will come, and older code must take the shards. The node cannot tell these cases apart, so it
 * keeps serving its shards for as long as the news can take.
 * @module
 */

import { Delay } from "../../base/waiting/delay.ts";
import type { LeasedSharding } from "../leases/leased_sharding.ts";
import { SUCCESSOR_WAIT_MS } from "../leases/limits.ts";

/** The wait of a closing node for a host whose code can read its shards. */
export class SuccessorWait {
  readonly #sharding: LeasedSharding;
  #delay: Delay | undefined;
  #isOver = false;

  constructor(sharding: LeasedSharding) {
    this.#sharding = sharding;
  }

  /** Resolves when the shards may move. Returns undefined if they may move now. */
  wait(): Promise<void> | undefined {
    if (this.#isOver || !this.#lacksSuccessor()) return undefined;
    const { clock, deadline } = this.#sharding.context;
    // The moves need the other half of a short timeout.
    this.#delay ??= new Delay(clock, Math.min(SUCCESSOR_WAIT_MS, deadline.work.leftMs() / 2));
    return this.#delay.over.then(() => {
      this.#isOver = true;
    });
  }

  /** Ends the wait if the successor has become known. */
  hostsChanged(): void {
    if (this.#delay !== undefined && !this.#lacksSuccessor()) this.#delay.end();
  }

  /** Whether a shard of this node would go to code that is older than its data. */
  #lacksSuccessor(): boolean {
    const { kinds, peers, balancer } = this.#sharding;
    return kinds.entries().some(([name, kind]) => {
      const versions = [...balancer.hostsOf(name)].filter(([node]) => node !== peers.self).map(([, version]) =>
        version
      );
      const newest = Math.max(...versions);
      return versions.length > 0 && kind.own.indexes.some((index) => kind.versionOf(index) > newest);
    });
  }
}
