/**
 * A grace period that lets nodes keep their shards through a store outage that affects all of them. A node whose lease
 * is expiring asks each node that could claim its shards to promise not to (to _spare_ it). This only avoids repeated
 * work: the claim alone decides who may write. `outage_grace_rules.ts` has the policy.
 * @module
 */

import { ignore } from "../../base/waiting/ignore.ts";
import type { Heartbeat } from "./heartbeat.ts";
import { OUTAGE_GRACE } from "./limits.ts";
import type { Sharding } from "../../sharding/ownership/sharding.ts";
import { grantsGrace, type LeaseStatus, leaseStatusOf } from "./outage_grace_rules.ts";

/** Tracks the promises between this node and others not to claim each other's shards during a store outage. */
export class OutageGrace {
  readonly #heartbeat: Heartbeat;
  readonly #sharding: Sharding;
  /** For each other node, the time until which it has promised not to claim this node's shards. */
  readonly #promisesReceived: Map<string, number> = new Map();
  /** For each other node, the time until which this node has promised not to claim its shards. */
  readonly #promisesGiven: Map<string, number> = new Map();

  constructor(sharding: Sharding, heartbeat: Heartbeat) {
    this.#heartbeat = heartbeat;
    this.#sharding = sharding;
  }

  get leaseStatus(): LeaseStatus {
    const promises = this.#competitors().map((node) => this.#promisesReceived.get(node));
    return leaseStatusOf({ hasLease: !this.#heartbeat.isLeaseExpired, promises }, this.#sharding.context.clock.now());
  }

  /** Whether another node may be claiming this node's shards. The check is cheap while the lease is valid. */
  get isExposed(): boolean {
    return this.#heartbeat.isLeaseExpired && this.leaseStatus === "exposed";
  }

  /** The nodes whose shards this node has promised not to take. */
  get spared(): Pick<ReadonlySet<string>, "has" | "size"> {
    return this.#promisesGiven;
  }

  /** Handles a node's request not to claim its shards during an outage. Returns whether this node agrees. */
  spare(node: string): boolean {
    const { isLeaseExpiring: isInOutage, msSinceRecovery, liveNodes } = this.#heartbeat;
    const agrees = grantsGrace({
      honorsRequester: liveNodes.has(node) || this.#promisesGiven.has(node),
      isInOutage,
      msSinceRecovery,
    });
    if (agrees) this.#promisesGiven.set(node, this.#sharding.context.clock.now() + OUTAGE_GRACE.promiseMs);
    return agrees;
  }

  /** Drops expired grace periods, and requests new ones if the lease is expiring. Called with each heartbeat. */
  renew(): void {
    const now = this.#sharding.context.clock.now();
    for (const [node, until] of this.#promisesGiven) if (until <= now) this.#promisesGiven.delete(node);
    if (!this.#heartbeat.isLeaseExpiring) return this.#promisesReceived.clear();
    for (const node of this.#competitors()) {
      this.#requestGrace(node).catch(ignore("A silent rival has promised nothing"));
    }
  }

  /** Requests a grace period. It is timed from the request, so it expires here before it does on the other node. */
  async #requestGrace(node: string): Promise<void> {
    const { context: { clock }, peers } = this.#sharding;
    const until = clock.now() + OUTAGE_GRACE.promiseMs;
    const options = { timeout: OUTAGE_GRACE.promiseMs, about: { target: node, messageType: "grace" } };
    const response = await peers.ask(node, { type: "grace", node: peers.self }, options);
    if (response.kind === "reply" && response.value === true) this.#promisesReceived.set(node, until);
  }

  /**
   * The nodes that could claim this node's shards. A process without a cluster cannot ask other processes, so its list
   * is empty, and it learns of a takeover from the store.
   */
  #competitors(): readonly string[] {
    const { peers, kinds } = this.#sharding;
    if (peers.isAlone) return [];
    const { liveNodes } = this.#heartbeat;
    const isHost = (node: string) => kinds.keys().some((kind) => peers.hosts(kind).has(node));
    return [...new Set([...liveNodes, ...peers.members()])].filter((node) =>
      node !== peers.self && !peers.hasEnded(node) && (liveNodes.has(node) || isHost(node))
    );
  }
}
