/**
 * Lets nodes keep their shards through an outage of the store that all of them have. A node whose lease is running out
 * asks each rival to spare it. That only saves work: the claim alone decides who may write.
 *
 * `outage_grace_rules.ts` decides, and this module asks and answers.
 * @module
 */

import type { Clock } from "../../clock.ts";
import { ignore } from "../../internal/waiting/ignore.ts";
import type { Heartbeat } from "./heartbeat.ts";
import { OUTAGE_GRACE } from "./limits.ts";
import { graceRequest } from "./owns_requests.ts";
import type { Peers } from "./peers.ts";
import { agreesToSpare, type Standing, standingOf } from "./outage_grace_rules.ts";

/** What an {@linkcode OutageGrace} needs. */
export interface OutageGraceOptions {
  readonly heartbeat: Heartbeat;
  readonly peers: Peers;
  readonly clock: Clock;
  /** Whether a member of the cluster hosts a kind which this node uses. It may look at all kinds. */
  readonly isHost: (node: string) => boolean;
}

/** The promises, got and given by this node, to spare each other's shards in an outage of the store. */
export class OutageGrace {
  readonly #heartbeat: Heartbeat;
  readonly #peers: Peers;
  readonly #clock: Clock;
  readonly #isHost: (node: string) => boolean;
  /** Until when each rival spares this node. */
  readonly #got: Map<string, number> = new Map();
  /** Until when this node spares others. */
  readonly #given: Map<string, number> = new Map();

  constructor({ heartbeat, peers, clock, isHost }: OutageGraceOptions) {
    this.#heartbeat = heartbeat;
    this.#peers = peers;
    this.#clock = clock;
    this.#isHost = isHost;
  }

  get standing(): Standing {
    const promises = this.#rivals().map((node) => this.#got.get(node));
    return standingOf({ hasLease: !this.#heartbeat.isLeaseExpired, promises }, this.#clock.now());
  }

  /** Whether another node may be taking the shards of this one. It is cheap while there is a lease. */
  get isExposed(): boolean {
    return this.#heartbeat.isLeaseExpired && this.standing === "exposed";
  }

  /** The nodes whose shards this one has promised not to take. */
  get spared(): Pick<ReadonlySet<string>, "has" | "size"> {
    return this.#given;
  }

  /** Answers a node that asks to be spared. */
  spare(node: string): boolean {
    const { isLeaseExpiring: isInOutage, backForMs, living } = this.#heartbeat;
    const agrees = agreesToSpare({
      isAskerRespected: living.has(node) || this.#given.has(node),
      isInOutage,
      backForMs,
    });
    if (agrees) this.#given.set(node, this.#clock.now() + OUTAGE_GRACE.promiseMs);
    return agrees;
  }

  /** Ends the promises that have run out, and asks for new ones if need be. It is called with each heartbeat. */
  renew(): void {
    const now = this.#clock.now();
    for (const [node, until] of this.#given) if (until <= now) this.#given.delete(node);
    if (!this.#heartbeat.isLeaseExpiring) return this.#got.clear();
    for (const node of this.#rivals()) this.#ask(node).catch(ignore("A silent rival has promised nothing"));
  }

  /** A promise counts from the question, so it ends here before it does for the rival. */
  async #ask(node: string): Promise<void> {
    const until = this.#clock.now() + OUTAGE_GRACE.promiseMs;
    const options = { timeout: OUTAGE_GRACE.promiseMs, about: { target: node, messageType: "owns" } };
    const response = await this.#peers.ask(node, graceRequest(this.#peers.self), options);
    if (response.kind === "reply" && response.value === true) this.#got.set(node, until);
  }

  /** A process without a cluster can ask nobody, and learns from the store that it was replaced. */
  #rivals(): readonly string[] {
    const peers = this.#peers;
    if (peers.isAlone) return [];
    const { living } = this.#heartbeat;
    return [...new Set([...living, ...peers.members()])].filter((node) =>
      node !== peers.self && !peers.hasEnded(node) && (living.has(node) || this.#isHost(node))
    );
  }
}
