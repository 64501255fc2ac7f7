/**
 * Counts a queue for its readers: a small one for each of them, and a large one in the background.
 * @module
 */

import { waitAtMost } from "../../base/waiting/delay.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import type { Shard } from "../../durable/shard/shard.ts";
import { type CensusRequest, type JobCensus, jobCountOf } from "../../store/jobs.ts";
import { takeCensus } from "./census.ts";
import { CENSUS_REUSE } from "./limits.ts";

/** The counts of a queue. */
export interface Count {
  readonly census: JobCensus;
  /** When the count began, as Unix time in ms. It is set only for a large queue, whose counts may be outdated. */
  readonly at?: number;
}

/** A count in progress. */
interface Counting {
  readonly whole: Promise<Count>;
  /** Resolves when `part` is set. */
  readonly firstPage: Promise<void>;
  part?: Count;
}

/** Counts the jobs of one kind. One count at a time is enough, however many readers there are. */
export class JobCounter {
  readonly #shard: Shard;
  readonly #kind: string;
  /** The latest count, if the queue was large, and when the next is due on the local clock. */
  #latest: { readonly count: Count; readonly dueAt: number } | undefined;
  #counting: Counting | undefined;

  constructor(shard: Shard, kind: string) {
    this.#shard = shard;
    this.#kind = kind;
  }

  /** With `acceptsPart`, the pages so far will do while a large queue has no recent count. */
  async read(request: CensusRequest, acceptsPart: boolean): Promise<Count> {
    const { clock } = this.#shard;
    const { count, dueAt = -Infinity } = this.#latest ?? {};
    if (clock.now() < dueAt) return count!;
    const latest = clock.now() < dueAt + CENSUS_REUSE.staleMs ? count : undefined;
    const next = this.#next(request);
    if (latest === undefined && !acceptsPart) return await next;
    let fresh: Count | undefined;
    const counted = next.then((count) => fresh = count, ignore("The next reader counts again"));
    await waitAtMost(clock, CENSUS_REUSE.waitMs, counted);
    const counting = this.#counting;
    return fresh ?? latest ?? await Promise.race([next, counting?.firstPage.then(() => counting.part!) ?? next]);
  }

  async #next(request: CensusRequest): Promise<Count> {
    // A count in progress may lack the reader's latest jobs, so it will do only if the queue turns out to be large.
    const earlier = await this.#counting?.whole.catch(ignore("Its own reader gets the error"));
    if (earlier?.at !== undefined) return earlier;
    return await (this.#counting ??= this.#begin(request)).whole;
  }

  #begin(request: CensusRequest): Counting {
    const { store, clock, now } = this.#shard;
    const [at, startedAt] = [now(), clock.now()];
    const { promise: firstPage, resolve } = Promise.withResolvers<void>();
    const onPage = (census: JobCensus): void => {
      counting.part = { census, at };
      resolve();
    };
    const whole = takeCensus({ store, kind: this.#kind, onPage }, request).then((census): Count => {
      const isLarge = jobCountOf(census.total) > CENSUS_REUSE.jobs;
      const dueAt = clock.now() + CENSUS_REUSE.factor * (clock.now() - startedAt);
      this.#latest = isLarge ? { count: { census, at }, dueAt } : undefined;
      return this.#latest?.count ?? { census };
    }).finally(() => this.#counting = undefined);
    const counting: Counting = { whole, firstPage };
    return counting;
  }
}
