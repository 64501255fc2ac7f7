/**
 * Finds out which nodes keep `caughtUp()` waiting, because they own shards and have not started the projection.
 * @module
 */

import { CinemaError } from "../../base/cinema_error.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import type { SharedStore } from "../../store/shared_store.ts";
import { PROJECTION_ABSENT_MS } from "../leases/limits.ts";
import type { Peers } from "../../sharding/protocol/peers.ts";

export interface AbsentProjectionOptions {
  /** The names of the projection, and of the kind that it follows. */
  readonly name: string;
  readonly kind: string;
  readonly store: SharedStore;
  readonly peers: Peers;
  readonly report: (error: Error) => void;
}

/** Asks the owners of stalled shards whether they run a projection, and reports once each owner that does not. */
export class AbsentProjection {
  readonly #options: AbsentProjectionOptions;
  readonly #stalledShards: Set<number> = new Set();
  readonly #reportedNodes: Set<string> = new Set();
  #pendingCheck: Promise<void> | undefined;

  constructor(options: AbsentProjectionOptions) {
    this.#options = options;
  }

  /** Checks the owner of a shard whose projection cursor has not moved for `PROJECTION_ABSENT_MS`. */
  stalled(index: number): void {
    this.#stalledShards.add(index);
    this.#pendingCheck ??= this.#checkOwners()
      .catch(ignore("The heartbeat reports that the store does not answer"))
      .finally(() => this.#pendingCheck = undefined);
  }

  /** Resets the state once the projection has caught up, so that a later stall is reported again. */
  caughtUp(): void {
    this.#stalledShards.clear();
    this.#reportedNodes.clear();
  }

  async #checkOwners(): Promise<void> {
    const { kind, store, peers } = this.#options;
    const shards = await store.owned([kind]);
    const owners = new Set<string>();
    for (const { index, owner = peers.self } of shards) {
      if (this.#stalledShards.delete(index) && owner !== peers.self && !this.#reportedNodes.has(owner)) {
        owners.add(owner);
      }
    }
    const asked = [...owners].map((node) => this.#checkNode(node));
    await Promise.all(asked.map((request) => request.catch(ignore("It is asked again if the shard stays stalled"))));
  }

  async #checkNode(node: string): Promise<void> {
    const { name, kind, peers, report } = this.#options;
    const options = { timeout: PROJECTION_ABSENT_MS, about: { target: `/${kind}`, messageType: "projection" } };
    const response = await peers.ask(node, { type: "projection", kind, name }, options);
    if (response.kind !== "reply" || response.value === true) return;
    this.#reportedNodes.add(node);
    const why = `has not started the projection "${name}"`;
    const remedy = `Start the projection on every node that hosts "${kind}"`;
    report(new CinemaError(`caughtUp() is waiting for the node "${node}", which ${why}. ${remedy}`));
  }
}
