/**
 * Finds the members of the cluster that do not use this node's store. A copy of a database has its cluster key, so the
 * replicas of a staging system can become members of production.
 * @module
 */

import type { Peers } from "../../sharding/protocol/peers.ts";

/** Maps each member's name to the number that identifies its current process, if known. */
export type MemberUids = ReadonlyMap<string, number | undefined>;

/** Tracks the members that had no lease at the last heartbeat. They get no shards, even during a store outage. */
export class UnlistedMembers {
  readonly #peers: Pick<Peers, "members" | "runOf">;
  #unlisted: MemberUids = new Map();

  constructor(peers: Pick<Peers, "members" | "runOf">) {
    this.#peers = peers;
  }

  /**
   * Returns the current members. Call it before sending a heartbeat: a member that joins later may be missing from the
   * reply although it has a lease.
   */
  members(): MemberUids {
    return new Map(this.#peers.members().map((node) => [node, this.#peers.runOf?.(node)]));
  }

  /** Records which of `members` are missing from `liveNodes`, the lease holders that the store has listed. */
  recordLeaseHolders(members: MemberUids, liveNodes: ReadonlySet<string>): void {
    this.#unlisted = new Map([...members].filter(([node]) => !liveNodes.has(node)));
  }

  /** Whether a member had no lease at the last heartbeat. A node that has restarted since counts as a new member. */
  has(node: string): boolean {
    if (!this.#unlisted.has(node)) return false;
    const uid = this.#unlisted.get(node);
    return uid === undefined || uid === this.#peers.runOf?.(node);
  }
}
