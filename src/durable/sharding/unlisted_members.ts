/**
 * Finds the members of the cluster that do not use this node's store. A copy of a database has its cluster key, so the
 * replicas of a staging system can become members of production.
 * @module
 */

import type { Peers } from "./peers.ts";

/** Members by their names, each with the number of its run if that is known. */
export type MemberRuns = ReadonlyMap<string, number | undefined>;

/** The members that the store left out when it last answered. They get no shards, even while the store is silent. */
export class UnlistedMembers {
  readonly #peers: Pick<Peers, "members" | "runOf">;
  #unlisted: MemberRuns = new Map();

  constructor(peers: Pick<Peers, "members" | "runOf">) {
    this.#peers = peers;
  }

  /** The members now. Read them before the store is asked, because its answer says nothing of one that joins later. */
  members(): MemberRuns {
    return new Map(this.#peers.members().map((node) => [node, this.#peers.runOf?.(node)]));
  }

  /** The store has answered with the nodes that have a lease. */
  listed(members: MemberRuns, living: ReadonlySet<string>): void {
    this.#unlisted = new Map([...members].filter(([node]) => !living.has(node)));
  }

  /** Whether a member was left out. A node that has restarted under its name since then is a new member. */
  has(node: string): boolean {
    if (!this.#unlisted.has(node)) return false;
    const run = this.#unlisted.get(node);
    return run === undefined || run === this.#peers.runOf?.(node);
  }
}
