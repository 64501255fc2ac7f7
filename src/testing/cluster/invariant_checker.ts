/**
 * Checks the invariants of a simulation by comparing the nodes' views with the true state.
 * @module
 */

import type { CoreEvent } from "../../../cluster/node/core.ts";
import { isAlive, type MemberRecord, type NodeStatus } from "../../../cluster/membership/member.ts";
import type { SimulatedHost } from "./host.ts";
import type { SimulatedNetwork } from "./network.ts";

/** The options of an {@linkcode InvariantChecker}. */
export interface InvariantCheckerOptions {
  /** All hosts. */
  readonly hosts: ReadonlyMap<string, SimulatedHost>;
  /** The network. */
  readonly network: SimulatedNetwork;
  /** The clock. */
  readonly now: () => number;
  /** How long after a fault the affected nodes may still be declared down. */
  readonly graceMs: number;
  /** Whether false downs are only counted. */
  readonly countsFalseDowns: boolean;
  /** Fails the simulation. */
  readonly fail: (message: string) => never;
}

/** A false positive: a healthy member that was declared down. */
export interface FalseDown {
  /** When, in virtual milliseconds. */
  readonly at: number;
  /** The host that declared the member down. */
  readonly observer: string;
  /** The host of the healthy member. */
  readonly subject: string;
  /** False if the observer itself was paused recently. */
  readonly isObserverHealthy: boolean;
}

/** Fails the simulation when a node's view contradicts what really happened. */
export class InvariantChecker {
  /** Healthy members that were declared down. */
  readonly falseDowns: FalseDown[] = [];
  readonly #options: InvariantCheckerOptions;
  // The time at which each observer first reported a status for a node, since that node's last fault. The outer key is
  // the node's id with the status, and the inner key is the observer's name.
  readonly #firstAt: Map<string, Map<string, number>> = new Map();
  // When each run of a node started, by its id and uid.
  readonly #starts: Map<string, number> = new Map();
  // Since when no node has considered a dead run alive.
  readonly #forgotten: Map<string, number> = new Map();
  // For each pair of partitioned hosts, when the partition ended; Infinity while it lasts.
  readonly #partedAt: Map<string, number> = new Map();
  // When the network has last changed.
  #changedAt = -Infinity;

  constructor(options: InvariantCheckerOptions) {
    this.#options = options;
  }

  /** A process has started, or has raised its uid. */
  started({ id, uid }: MemberRecord): void {
    this.#starts.set(`${id} ${uid}`, this.#options.now());
  }

  /** A fault was injected into a node. Detection times are measured again from now. */
  faulted(id: string): void {
    for (const status of ["suspect", "down", "left", "up"]) this.#firstAt.delete(`${id} ${status}`);
  }

  /** When each observer first reported this status for a node, since the node's last fault. */
  firstAt(id: string, status: NodeStatus): ReadonlyMap<string, number> {
    return this.#firstAt.get(`${id} ${status}`) ?? new Map();
  }

  /** Recomputes reachability after a change of the network or its hosts. */
  looked(): void {
    const { network, now } = this.#options;
    if (network.isWhole && this.#partedAt.size === 0) return;
    this.#changedAt = now();
    this.#updatePartitions();
  }

  /** Recomputes reachability after a pause or resume, because a paused process relays no indirect pings. */
  stopped(): void {
    if (!this.#options.network.isWhole || this.#partedAt.size > 0) this.#updatePartitions();
  }

  #updatePartitions(): void {
    const { hosts, network, now } = this.#options;
    const all = [...hosts.values()].filter(({ isThere }) => isThere);
    for (const a of all) {
      for (const b of all) {
        if (a === b) continue;
        const key = `${a.name} ${b.name}`;
        if (!network.isWhole && this.#isParted(a, b, all)) this.#partedAt.set(key, Infinity);
        else if (this.#partedAt.get(key) === Infinity) this.#partedAt.set(key, now());
      }
    }
  }

  /** Checks an event emitted by a node. */
  heard(observer: SimulatedHost, event: CoreEvent): void {
    if (event.kind !== "status") return;
    const { member } = event;
    this.#noteFirstReport(observer, member);
    if (isAlive(member)) this.#checkAlive(observer, member, event.before);
    else if (member.status === "down" && (event.before === undefined || isAlive(event.before))) {
      this.#checkDown(observer, member, event.before !== undefined);
    }
  }

  #noteFirstReport(observer: SimulatedHost, { id, status }: MemberRecord): void {
    const key = `${id} ${status}`;
    let observers = this.#firstAt.get(key);
    if (observers === undefined) this.#firstAt.set(key, observers = new Map());
    if (!observers.has(observer.name)) observers.set(observer.name, this.#options.now());
  }

  #checkAlive(observer: SimulatedHost, { id, uid }: MemberRecord, before: MemberRecord | undefined): void {
    const { fail, now, graceMs } = this.#options;
    const run = `${id} ${uid}`;
    if (!this.#starts.has(run)) fail(`${observer.name} knows a run of ${id} that never existed`);
    const forgottenAt = this.#forgotten.get(run);
    // Stale gossip may reach a node that is new or did not know this run, and any node after a network fault.
    const isCalm = now() - this.#changedAt >= graceMs;
    if (forgottenAt === undefined || before?.uid !== uid || !isCalm) return;
    const isNew = (this.#starts.get(`${observer.id} ${observer.uid}`) ?? 0) > forgottenAt;
    if (!isNew) fail(`${observer.name} believes that ${id} is back, but it is dead`);
  }

  #checkDown(observer: SimulatedHost, { id, uid }: MemberRecord, wasBelieved: boolean): void {
    const { hosts, now, graceMs, countsFalseDowns, fail } = this.#options;
    const run = `${id} ${uid}`;
    const subject = [...hosts.values()].find(({ core: { self }, isThere }) =>
      isThere && self.id === id && self.uid === uid
    );
    if (subject === undefined) {
      if (!this.#forgotten.has(run) && this.#isDeadToAll(id, uid)) this.#forgotten.set(run, now());
      return;
    }
    // A node that did not know the member only repeats the verdict of other nodes.
    if (!wasBelieved) return;
    const isLately = (at: number) => now() - at < graceMs;
    const parted = this.#partedAt.get(`${observer.name} ${subject.name}`) ?? -Infinity;
    if (isLately(subject.pausedAt) || isLately(parted)) return;
    this.falseDowns.push({
      at: now(),
      observer: observer.name,
      subject: subject.name,
      isObserverHealthy: !isLately(observer.pausedAt),
    });
    if (!countsFalseDowns) fail(`${observer.name} declared ${subject.name} down, although it is healthy and connected`);
  }

  /** Whether no live process considers this run of a node alive, and none can start to do so later. */
  #isDeadToAll(id: string, uid: number): boolean {
    const { hosts, now } = this.#options;
    return [...hosts.values()].filter(({ isThere }) => isThere).every(({ pausedAt, core }) => {
      // A process that is paused, or is resuming right now, still has old gossip to read.
      if (pausedAt >= now()) return false;
      const known = core.member(id);
      return known === undefined || known.uid !== uid || !isAlive(known);
    });
  }

  /**
   * Whether fewer than half of the paths between two hosts work, counting the direct path and one through each other
   * host. A paused host relays nothing, which only matters if the direct path is cut too.
   */
  #isParted(a: SimulatedHost, b: SimulatedHost, all: readonly SimulatedHost[]): boolean {
    const { network } = this.#options;
    const isLinked = (x: SimulatedHost, y: SimulatedHost) =>
      network.isOpen(x.name, y.name) && network.isOpen(y.name, x.name) && network.mayConnect(x.name, y.name);
    const isDirect = isLinked(a, b);
    let open = isDirect ? 1 : 0;
    for (const helper of all) {
      if (helper === a || helper === b || (!isDirect && helper.state === "paused")) continue;
      if (isLinked(a, helper) && isLinked(helper, b)) open++;
    }
    return open * 2 < all.length - 1;
  }
}
