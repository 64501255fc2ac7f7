/**
 * A rate limiter that the steps of any kinds share, with weights and several sliding windows. It is a durable actor, so
 * it holds across replicas and crashes.
 *
 * Callers poll instead of reserving a time, so a cancelled job leaves no reservation for others to wait behind.
 *
 * @module
 */

import { ask, type Clock, type MessagesOf, Rejection } from "@cinema/cinema";
import { type DurableContextOf, DurableMethodActor, type Entities, type Entity, entity } from "@cinema/cinema/durable";

/**
 * A caller waits this long for the actor's reply, and units count for this much longer than their window, so a late
 * reply cannot move a request into the next window. Lower it if your windows last only seconds.
 */
const REPLY_TIMEOUT_MS = 2_000;
/** The longest time between two polls of a caller. It bounds how long a cancelled caller keeps its place. */
const POLL_INTERVAL_MAX_MS = 10_000;
/** Grants are added up in buckets, so that the state stays small at any rate. */
const BUCKETS_PER_WINDOW = 60;

/** At most `count` of a unit are granted within any `per` ms. */
export interface Limit {
  readonly unit: string;
  readonly count: number;
  readonly per: number;
}

/** How much of each unit a request uses, such as `{ requests: 1, tokens: 800 }`. */
export type Cost = Readonly<Record<string, number>>;

type Bucket = { amount: number; expiresAt: number };
type Waiter = { cost: Cost; expiresAt: number };

/** Each key, such as a provider or an account, has a quota of its own. */
export const Quotas: Entity<MessagesOf<Quota>> = entity<Quota>("quota");

class Quota extends DurableMethodActor<{ windows: Record<string, Bucket[]>; waiters: Map<string, Waiter> }> {
  readonly #limits: readonly Limit[];

  constructor(limits: readonly Limit[]) {
    super({ windows: {}, waiters: new Map() });
    this.#limits = limits;
  }

  /** Grants the whole cost and returns 0, or grants nothing and returns the ms after which to ask again. */
  take({ caller, cost }: { caller: string; cost: Cost }, { now }: DurableContextOf<Quota>): number {
    for (const { unit, count } of this.#limits) {
      const amount = cost[unit];
      if (amount === undefined || amount < 0 || amount > count) {
        throw new Rejection(`A request must cost from 0 to ${count} ${unit}, but costs ${amount}`);
      }
    }
    // Enough must remain for those who came earlier, or small requests would starve a large one.
    const costs = [...this.#costsAhead(caller, now), cost];
    const delays = this.#limits.map((limit) => this.#delayUntilFree(limit, costs, now));
    const delayMs = Math.min(Math.max(0, ...delays), POLL_INTERVAL_MAX_MS);
    if (delayMs > 0) {
      this.state.waiters.set(caller, { cost, expiresAt: now + delayMs + REPLY_TIMEOUT_MS });
    } else {
      this.state.waiters.delete(caller);
      for (const limit of this.#limits) this.#record(limit, cost[limit.unit]!, now);
    }
    return delayMs;
  }

  /** Returns the costs of the callers that have waited longer, and forgets those that have stopped polling. */
  #costsAhead(caller: string, now: number): Cost[] {
    const costs: Cost[] = [];
    for (const [id, { cost, expiresAt }] of this.state.waiters) {
      if (id === caller) break;
      if (expiresAt > now) costs.push(cost);
      else this.state.waiters.delete(id);
    }
    return costs;
  }

  /** Returns the ms until the window has capacity for all the costs, or its length if they do not fit together. */
  #delayUntilFree(limit: Limit, costs: readonly Cost[], now: number): number {
    let total = costs.reduce((sum, cost) => sum + (cost[limit.unit] ?? 0), 0);
    if (total > limit.count) return limit.per;
    for (const { amount, expiresAt } of this.#liveBuckets(limit, now).toReversed()) {
      total += amount;
      if (total > limit.count) return expiresAt - now;
    }
    return 0;
  }

  #record(limit: Limit, amount: number, now: number): void {
    const bucketMs = Math.ceil(limit.per / BUCKETS_PER_WINDOW);
    const expiresAt = Math.ceil(now / bucketMs) * bucketMs + limit.per + REPLY_TIMEOUT_MS;
    const buckets = this.#liveBuckets(limit, now);
    const newest = buckets.at(-1);
    if (newest?.expiresAt === expiresAt) newest.amount += amount;
    else buckets.push({ amount, expiresAt });
  }

  /** Drops the expired buckets of a window, and returns the others, oldest first. */
  #liveBuckets({ unit, per }: Limit, now: number): Bucket[] {
    const { windows } = this.state;
    const name = `${unit}/${per}`;
    windows[name] = (windows[name] ?? []).filter(({ expiresAt }) => expiresAt > now);
    return windows[name];
  }
}

/** Lets this process run its share of the quotas. */
export function hostQuotas(entities: Entities, limits: readonly Limit[]): void {
  entities.host(Quotas, () => new Quota(limits));
}

/**
 * Waits until the quota with this key has granted the cost. Call it in the step, directly before the request, so that
 * retries and repeats after a crash count too.
 *
 * @throws {Rejection} If the cost lacks a unit, or exceeds a whole limit.
 * @throws {MessageError} If the quota does not reply in time, as during a failover. The step is then retried.
 */
export async function takeQuota(
  entities: Entities,
  key: string,
  { cost, signal }: { cost: Cost; signal: AbortSignal },
): Promise<void> {
  const caller = crypto.randomUUID();
  while (true) {
    // Through the step's `at`, a retry would get the first attempt's grant again. Each call must count instead.
    const quota = entities.at(Quotas, key, { idempotencyKey: crypto.randomUUID() });
    const delayMs = await ask(quota).take({ caller, cost }, { signal, timeout: REPLY_TIMEOUT_MS });
    if (delayMs === 0) return;
    await sleep(entities.system.clock, delayMs, signal);
  }
}

/** Waits on the system's clock, so that tests can use virtual time. */
function sleep(clock: Clock, ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const timer = clock.schedule(ms, () => {
      signal.removeEventListener("abort", abort);
      resolve();
    });
    function abort(): void {
      timer.cancel();
      reject(signal.reason);
    }
    signal.addEventListener("abort", abort, { once: true });
  });
}
