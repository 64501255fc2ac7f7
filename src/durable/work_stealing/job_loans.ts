/**
 * Finds workers for the jobs of a queue that cannot begin here, because this worker is full or is closing.
 *
 * A queue admits no more jobs than its workers can run, so while a job waits here, another worker usually has room.
 * This worker therefore asks the others in turn for invitations; `workflow/lending/protocol.ts` has the rest.
 * @module
 */

import type { Clock, ClockTimer } from "../../base/clock.ts";
import { backoffMs } from "../../base/waiting/backoff.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import type { Peers } from "../../sharding/protocol/peers.ts";
import { JOB_LOANS } from "../leases/limits.ts";
import type { JobLoan, PermitUse } from "../shard/features.ts";

/** Lends one job, unless it has begun meanwhile. Never rejects. */
export type LendJob = (invitation: JobLoan) => Promise<void>;

export interface JobLoansOptions {
  readonly kind: string;
  readonly clock: Clock;
  readonly peers: Pick<Peers, "self" | "ask">;
  readonly permits: PermitUse;
  /** The nodes that may run the jobs of this one now. */
  readonly borrowers: () => readonly string[];
  /** The jobs that wait here, and could run elsewhere. */
  readonly lendable: () => readonly LendJob[];
  /** Invites jobs to one of this node's shards, once the store has replied to a new request. */
  readonly invite: (count: number) => Promise<readonly JobLoan[]>;
}

/** Lends and borrows the jobs of one kind. It has a timer only while jobs wait here. */
export class JobLoans {
  readonly #options: JobLoansOptions;
  /** The invited jobs that are on their way: their permits stay free until there are `requests`, or `until` a time. */
  #expected = { requests: 0, until: -Infinity };
  #asked = 0;
  /** The number of searches in a row that have left jobs waiting. */
  #failures = 0;
  #isSearching = false;
  #timer: ClockTimer | undefined;

  constructor(options: JobLoansOptions) {
    this.#options = options;
  }

  /** Notes that a job may have begun to wait, or that the other nodes have changed. */
  expectJob(): void {
    if (this.#options.borrowers().length === 0) return void (this.#timer = void this.#timer?.cancel());
    if (this.#failures > 0) this.#timer = void this.#timer?.cancel();
    this.#failures = 0;
    if (!this.#isSearching) this.#timer ??= this.#options.clock.schedule(JOB_LOANS.waitMs, () => this.#search());
  }

  /** Handles the request of a node that has `wanted` jobs to lend. */
  async receive(wanted: number): Promise<readonly JobLoan[]> {
    const { clock, permits, invite } = this.#options;
    const { requests, until } = this.#expected;
    const expected = clock.now() < until ? Math.max(0, requests - permits.requests) : 0;
    const count = clock.now() < permits.pausedUntil ? 0 : Math.min(wanted, permits.room - expected);
    if (count <= 0) return [];
    this.#expected = { requests: permits.requests + expected + count, until: clock.now() + JOB_LOANS.arrivalMs };
    return await invite(count);
  }

  async #search(): Promise<void> {
    const { clock, borrowers, lendable } = this.#options;
    this.#timer = undefined;
    this.#isSearching = true;
    const nodes = borrowers();
    for (let left = nodes.length; left > 0; left--) {
      const count = lendable().length;
      if (count === 0) break;
      const invitations = await this.#ask(nodes[this.#asked++ % nodes.length]!, count);
      const jobs = lendable().slice(0, invitations.length);
      await Promise.all(jobs.map((lend, at) => lend(invitations[at]!)));
    }
    this.#isSearching = false;
    if (borrowers().length === 0 || lendable().length === 0) return;
    this.#timer = clock.schedule(backoffMs(++this.#failures, JOB_LOANS.retry), () => this.#search());
  }

  async #ask(node: string, jobs: number): Promise<readonly JobLoan[]> {
    const { kind, peers } = this.#options;
    const options = { timeout: JOB_LOANS.timeoutMs, about: { target: node, messageType: "loan" } };
    const response = await peers.ask(node, { type: "loan", kind, from: peers.self, jobs }, options)
      .catch(ignore("The next node is asked"));
    return response?.kind === "reply" && Array.isArray(response.value) ? response.value : [];
  }
}
