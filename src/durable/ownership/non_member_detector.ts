/**
 * Finds nodes that use the store, but are not members of the cluster.
 * @module
 */

import { LEASE_MS } from "../../keyed/limits.ts";
import type { LeasedSharding } from "../leases/leased_sharding.ts";

/** Reports nodes that hold a lease in the store but are not cluster members, since their actors are unreachable. */
export class NonMemberDetector {
  readonly #options: LeasedSharding;
  /** The non-members that use the store, and by when each should have joined. */
  #joinDeadlines: ReadonlyMap<string, number> = new Map();
  #hasReported = false;

  constructor(options: LeasedSharding) {
    this.#options = options;
  }

  /** Compares the cluster's members with the lease holders that the last heartbeat listed. */
  check(): void {
    const { context: { clock, emit }, peers, heartbeat } = this.#options;
    const nodes = [...heartbeat.liveNodes].filter((node) => !peers.isMember(node));
    const now = clock.now();
    // A new node may appear in the store before it appears in the membership.
    const joinDeadlineOf = (node: string) =>
      this.#joinDeadlines.get(node) ?? now + LEASE_MS + (peers.joinMsMax?.(node) ?? 0);
    this.#joinDeadlines = new Map(nodes.map((node) => [node, joinDeadlineOf(node)]));
    if (nodes.length === 0) this.#hasReported = false;
    if (this.#hasReported || nodes.every((node) => now < joinDeadlineOf(node))) return;
    this.#hasReported = true;
    emit({ kind: "strangers", nodes });
  }
}
