/**
 * Work stealing: a node with a free permit borrows shards whose jobs are waiting for `maxSteps` on another node.
 *
 * 1. A node with overdue steps (see `loan_rule.ts`) sends an _offer_ to the nodes with the same code version.
 * 2. Each receiver keeps the offer until it has a free permit, so a fully busy cluster exchanges no more messages. A
 *    node whose steps keep failing counts as busy for a while.
 * 3. If the receiver can reach the store, it requests a loan from one node at a time, which consumes the offer.
 * 4. That node moves shards in which no work has started. This is the ordinary move, fenced by the store.
 * 5. The placement is unchanged, so the balancer moves a borrowed shard back once it has no work.
 *
 * Loans of shards are not stored. If a message is lost or a node dies, the shard's assigned node claims it.
 *
 * The jobs of a queue are also lent singly, and sooner; see `job_loans.ts`.
 * @module
 */

import type { Clock, ClockTimer } from "../../base/clock.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import { warnOnce } from "../../base/log.ts";
import { LEASE_MS } from "../../keyed/limits.ts";
import type { PermitUse, ShardLoad } from "../shard/features.ts";
import { LOAN_ARRIVAL_MS, LOAN_OFFER_RESEND_MS, LOAN_OFFERS_MAX, LOAN_POLL_MS } from "../leases/limits.ts";
import type { JobLoans } from "./job_loans.ts";
import { shardsToLend } from "./loan_rule.ts";
import type { LoanMessage, Peers } from "../../sharding/protocol/peers.ts";

/**
 * A warning recommends more shards if a kind has fewer than `perWorker` for each worker, and a job has waited for
 * `waitMs` while no step started or ended on its worker. Short jobs get no such advice, because more shards slow their
 * commits.
 */
const FEW_SHARDS_WARNING = { perWorker: 4, waitMs: 60_000 } as const;

export interface ShardLoansOptions {
  readonly kind: string;
  /** The number of shards of the kind. */
  readonly shards: number;
  readonly clock: Clock;
  readonly peers: Pick<Peers, "self" | "ask" | "trySend">;
  readonly permits: PermitUse;
  /** The nodes with which this one may exchange shards now. */
  readonly partners: () => readonly string[];
  /** Checks that the store is reachable: resolves once it has replied to a new request. */
  readonly probeStore: () => Promise<unknown>;
  /** Returns the workload of each open shard that is not about to move, by shard index. */
  readonly loads: () => ReadonlyMap<number, ShardLoad>;
  /** Moves a shard to `borrower`, and resolves to whether the move took place. */
  readonly lend: (index: number, borrower: string) => Promise<boolean>;
  /** Undefined if the kind has no queue. */
  readonly jobs?: JobLoans | undefined;
}

/** Lends and borrows the shards of one kind of workflow. It has a timer only while steps wait here or elsewhere. */
export class ShardLoans {
  readonly #options: ShardLoansOptions;
  /** For each node with an outstanding offer of work from this node, the time at which the offer was sent. */
  readonly #offeredAt: Map<string, number> = new Map();
  /** The nodes that have offered work to this node, oldest offer first. */
  readonly #offeringNodes: Set<string> = new Set();
  /**
   * The borrowed work that is still on its way. This node borrows no more until `permits.requests` has reached
   * `requests`, which shows that the steps have arrived, or until the time `until`.
   */
  #expectedWork = { until: -Infinity, requests: 0 };
  /** The free capacity at the previous poll. One sample would mistake the gap between two steps for idleness. */
  #previousCapacity = 0;
  #isProbingStore = false;
  #timer: ClockTimer | undefined;

  constructor(options: ShardLoansOptions) {
    this.#options = options;
  }

  /** Expires old offers, and starts or stops polling. Call it periodically, and when the hosts may have changed. */
  refresh(): void {
    const { clock, permits, partners, jobs } = this.#options;
    const nodes = new Set(partners());
    for (const [node, at] of this.#offeredAt) {
      if (!nodes.has(node) || clock.now() - at >= LOAN_OFFER_RESEND_MS) this.#offeredAt.delete(node);
    }
    permits.shareWith(nodes.size === 0 ? undefined : () => this.#stepWaits());
    if (permits.waiting > 0 || nodes.size === 0) jobs?.expectJob();
    if (nodes.size === 0) this.#timer = void this.#timer?.cancel();
    else if (permits.waiting > 0 || this.#offeringNodes.size > 0) this.#schedulePoll();
  }

  /** Handles another node's message. After a request for work, resolves to the number of waiting steps lent. */
  async receive({ from, room: capacity, jobs: wanted }: LoanMessage): Promise<unknown> {
    const { permits, partners, loads, lend, jobs } = this.#options;
    if (wanted !== undefined) return await jobs?.receive(wanted);
    if (capacity === undefined) this.#offeringNodes.add(from);
    else this.#offeredAt.delete(from);
    if (!partners().includes(from)) return 0;
    if (capacity === undefined) this.#pollForNewWork();
    else this.#schedulePoll();
    if (capacity === undefined || permits.waiting === 0) return 0;
    const all = loads();
    const moves = shardsToLend(all, capacity).map(async (index) =>
      await lend(index, from) ? all.get(index)!.waitingSteps : 0
    );
    return (await Promise.all(moves)).reduce((sum, steps) => sum + steps, 0);
  }

  #stepWaits(): void {
    this.#options.jobs?.expectJob();
    this.#pollForNewWork();
  }

  /**
   * Polls for new work. Borrowing normally needs free capacity at two polls in a row. If no attempt has begun or ended
   * here for a whole interval, the first poll would have seen the same capacity, so this method polls immediately.
   */
  #pollForNewWork(): void {
    const { clock, permits } = this.#options;
    if (clock.now() - permits.changedAt < LOAN_POLL_MS) return this.#schedulePoll();
    this.#timer = void this.#timer?.cancel();
    this.#schedulePoll(0);
  }

  #schedulePoll(ms = LOAN_POLL_MS): void {
    if (this.#timer !== undefined) return;
    this.#previousCapacity = this.#capacity;
    this.#timer = this.#options.clock.schedule(ms, () => this.#poll());
  }

  #poll(): void {
    this.#timer = undefined;
    const partners = this.#options.partners();
    const withoutOffer = this.#options.permits.waiting > 0 ? partners.filter((node) => !this.#offeredAt.has(node)) : [];
    if (withoutOffer.length > 0) this.#offerWork(withoutOffer.slice(0, LOAN_OFFERS_MAX));
    this.#borrow(Math.min(this.#previousCapacity, this.#capacity)).catch(ignore("The node offers again"));
    if (withoutOffer.length > 0 || this.#offeringNodes.size > 0) this.#schedulePoll();
  }

  #offerWork(nodes: readonly string[]): void {
    const { kind, clock, peers, loads } = this.#options;
    if (shardsToLend(loads(), 1).length === 0) return this.#warnOfFewShards();
    const offer = { type: "loan", kind, from: peers.self } as const;
    for (const node of nodes) {
      if (peers.trySend(node, offer) === "sent") this.#offeredAt.set(node, clock.now());
    }
  }

  /**
   * Recommends more shards if a waiting job cannot be lent because a long job of its shard is running, and there are so
   * many workers per shard that this is common.
   */
  #warnOfFewShards(): void {
    const { kind, shards, clock, permits, partners, loads, jobs } = this.#options;
    if (jobs !== undefined) return;
    const workers = partners().length + 1;
    if (
      workers * FEW_SHARDS_WARNING.perWorker <= shards || clock.now() - permits.changedAt < FEW_SHARDS_WARNING.waitMs
    ) return;
    if (!loads().values().some((load) => load.waitingSteps > 0 && load.waitedMs >= FEW_SHARDS_WARNING.waitMs)) return;
    const text = `A job of "${kind}" has waited a minute, and cannot go to another worker, because a long job of its ` +
      `shard is running. With ${workers} workers on ${shards} shards, that is common. If workers are idle meanwhile, ` +
      "give this kind a queue, or run it in a store with more shards";
    warnOnce("few-shards", kind, text);
  }

  /** How many steps this node can borrow now. Zero while borrowed work is still arriving or a shard is loading. */
  get #capacity(): number {
    const { clock, permits, loads } = this.#options;
    const { until, requests } = this.#expectedWork;
    if (permits.room <= 0 || clock.now() < permits.pausedUntil) return 0;
    if (clock.now() < until && permits.requests < requests) return 0;
    return loads().values().some(({ isLoading }) => isLoading) ? 0 : permits.room;
  }

  /** Asks each offering node in turn until one lends work. If one does not respond, a later poll tries the next. */
  async #borrow(capacity: number): Promise<void> {
    const { kind, clock, peers, permits, partners, probeStore } = this.#options;
    const mayBorrow = () => Math.min(capacity, this.#capacity) > 0 && partners().length > 0;
    if (this.#offeringNodes.size === 0 || this.#isProbingStore || !mayBorrow()) return;
    // Probe the store first: a node that is cut off from it looks idle, and heartbeats take seconds to show that.
    this.#isProbingStore = true;
    await probeStore().finally(() => this.#isProbingStore = false);
    for (const node of this.#offeringNodes) {
      if (!mayBorrow()) return;
      this.#offeringNodes.delete(node);
      const { requests } = permits;
      const expectedWork = this.#expectedWork = { until: clock.now() + LOAN_ARRIVAL_MS, requests: Infinity };
      const options = { timeout: LEASE_MS, about: { target: node, messageType: "loan" } };
      const request = { type: "loan", kind, from: peers.self, room: capacity } as const;
      const response = await peers.ask(node, request, options);
      const steps = response.kind === "reply" ? response.value as number : 0;
      expectedWork.until = clock.now() + LOAN_ARRIVAL_MS;
      expectedWork.requests = requests + Math.min(steps, capacity);
    }
  }
}
