// Jobs that belong to a tenant, and a record of when they work.

import { type Entities, MemoryStore, type QueueOptions } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { at, type Code, delay, live } from "../jobs.ts";

export const SECOND = 1_000;
export const MINUTE = 60_000;

/** Records the work of jobs whose input is their tenant. Where a tenant is optional, the default is all of them. */
export class Meter {
  readonly world: { readonly store: MemoryStore; readonly clock: ManualClock };
  #begun: { tenant: unknown; at: number; together: unknown[] }[] = [];
  readonly #working: unknown[] = [];

  constructor(store: MemoryStore = new MemoryStore({ forgets: false })) {
    this.world = { store, clock: new ManualClock() };
  }

  /** A job of one step that takes a second. */
  readonly code: Code = (tenant, { step }) => step("work", () => this.work(tenant));

  async work(tenant: unknown, ms: number = SECOND): Promise<void> {
    this.#working.push(tenant);
    this.#begun.push({ tenant, at: this.world.clock.now(), together: [...this.#working] });
    await delay(this.world.clock, ms);
    this.#working.splice(this.#working.indexOf(tenant), 1);
  }

  /** Runs one process, whose queue has a group for each tenant. */
  async live(
    queue: QueueOptions<unknown>,
    act: (entities: Entities, clock: ManualClock) => Promise<unknown>,
    code: Code = this.code,
  ): Promise<void> {
    const options = { queue: { group: String, ...queue } };
    await live(code, (_, clock, entities) => act(entities, clock), { ...this.world, options });
  }

  /** How often work has begun. */
  count(tenant?: string): number {
    return this.#of(tenant).length;
  }

  /** The highest number of jobs that were working when one began. */
  peak(tenant?: string): number {
    const counts = this.#of(tenant).map(({ together }) => together.filter((one) => one === (tenant ?? one)).length);
    return Math.max(0, ...counts);
  }

  /** The highest number of jobs that began within any `perMs`. */
  mostIn(perMs: number, tenant?: string): number {
    const times = this.#of(tenant).map(({ at }) => at);
    return Math.max(0, ...times.map((from) => times.filter((at) => at >= from && at < from + perMs).length));
  }

  /** Forgets the work that has begun so far. */
  reset(): void {
    this.#begun = [];
  }

  #of(tenant: string | undefined) {
    return this.#begun.filter((one) => tenant === undefined || one.tenant === tenant);
  }
}

/** Starts the given number of jobs for each tenant. Their keys are the tenant, a hyphen and a number. */
export async function startJobs(entities: Entities, counts: Readonly<Record<string, number>>): Promise<void> {
  for (const [tenant, length] of Object.entries(counts)) {
    await Promise.all(Array.from({ length }, (_, n) => at(entities, `${tenant}-${n}`).start(tenant)));
  }
}
