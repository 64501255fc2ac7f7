/**
 * Computes the status of a queue from its actor and the `job` table.
 * @module
 */

import { waitAtMost } from "../../base/waiting/delay.ts";
import { ignore } from "../../base/waiting/ignore.ts";
import type { Shard } from "../../durable/shard/shard.ts";
import {
  ADMITTED_STATES,
  backlogOf,
  type CensusRequest,
  type JobCensus,
  jobCountOf,
  type JobCounts,
  NO_JOBS,
} from "../../store/jobs.ts";
import { takeCensus } from "./census.ts";
import { PAUSED_INDEFINITELY } from "./group_rules.ts";
import { CENSUS_REUSE, MIGRATION, QUEUE_SEARCH_MAX, QUEUE_SHOWN_MAX } from "./limits.ts";
import type { StoredStatus } from "./messages.ts";
import type { QueueStatus } from "./options.ts";
import { queuesIn } from "./shard_queues.ts";
import { askOwnQueue } from "./term.ts";

type ShownCounts = Pick<QueueStatus, "running" | "idle" | "waiting" | "delayed">;

/** Reads the status of one queue whose actor is in `shard`. */
export class StatusReader {
  readonly #shard: Shard;
  readonly #kind: string;
  readonly #working: () => number;
  /** The latest census, if it was slow. */
  #reused: { readonly census: JobCensus; readonly at: number; readonly until: number } | undefined;
  /** The census in progress. One at a time is enough, however many callers there are. */
  #counting: Promise<JobCensus> | undefined;

  /** `working` tells how many jobs the dispatcher counts as working. */
  constructor(shard: Shard, kind: string, working: () => number) {
    this.#shard = shard;
    this.#kind = kind;
    this.#working = working;
  }

  /** Returns undefined if the kind never had a queue. With `only`, the status lists only that group. */
  async read(only: string | undefined): Promise<StoredStatus | undefined> {
    const [shard, kind] = [this.#shard, this.#kind];
    let stored = await askOwnQueue(shard, kind, { type: "look" });
    if (stored?.settings.unmigrated !== undefined) {
      const migrated = queuesIn(shard).dispatcherOf(kind)?.migrated.promise;
      if (migrated !== undefined) await waitAtMost(shard.clock, MIGRATION.statusWaitMs, migrated);
      stored = await askOwnQueue(shard, kind, { type: "look" });
    }
    if (stored === undefined) return undefined;
    const { limits, hosted, overrides, isPaused, pausedUntil, ruleCounts, unmigrated = 0 } = stored.settings;
    const ruled = only === undefined ? stored.ruledGroups : [only];
    const { total, groupCount, groups } = await this.#count(ruled, only, (ruleCounts?.paused ?? 0) > 0);
    const withJobs = [...groups.keys()].filter((name) => jobCountOf(groups.get(name)!) > 0)
      .sort((a, b) => jobCountOf(groups.get(b)!) - jobCountOf(groups.get(a)!) || (a < b ? -1 : 1));
    const all = [...new Set([...ruled, ...withJobs])];
    const settings = ruleCounts && await askOwnQueue(shard, kind, { type: "readGroups", groups: all });
    const rules = new Map(all.map((name, at) => [name, settings?.[at]?.rule]));
    const shown = only === undefined ? [...new Set([...ruled, ...withJobs.slice(0, QUEUE_SHOWN_MAX)])] : [only];
    const otherGroups = groupCount - shown.filter((name) => withJobs.includes(name)).length;
    const unpaused = withJobs.filter((name) => rules.get(name)?.pausedUntil === undefined);
    const since = Math.min(...unpaused.map((name) => groups.get(name)!.since ?? Infinity));
    const countsWork = limits.concurrency !== undefined || limits.groupConcurrency !== undefined;
    // The table also counts the jobs that have freed their slots, and whose ends are about to be stored.
    const workingMax = Math.max(limits.concurrency ?? Infinity, this.#working());
    const capped = (counts: JobCounts): JobCounts => ({ ...counts, working: Math.min(counts.working, workingMax) });
    return {
      limits,
      hosted,
      ruleCounts,
      countAgeMs: Math.floor(shard.clock.now() - (this.#reused?.at ?? shard.clock.now())),
      ...overrides && { overrides },
      ...isPaused && { isPaused, ...pausedUntil !== undefined && { pausedUntil } },
      ...shownCounts(capped({ ...total, waiting: total.waiting + unmigrated }), countsWork),
      oldestMs: Math.max(0, Math.floor(shard.now()) - since),
      runningKeys: await this.#runningKeys(capped(total), countsWork),
      groups: shown.map((name) => {
        const { pausedUntil, ...overrides } = rules.get(name) ?? {};
        return {
          name,
          ...shownCounts(capped(groups.get(name) ?? NO_JOBS), countsWork || overrides.groupConcurrency !== undefined),
          ...Object.keys(overrides).length > 0 && { overrides },
          ...pausedUntil !== undefined && { isPaused: true, ...pausedUntil !== PAUSED_INDEFINITELY && { pausedUntil } },
        };
      }),
      ...only === undefined && otherGroups > 0 && { otherGroups },
    };
  }

  async #count(named: readonly string[], only: string | undefined, hasPauses: boolean): Promise<JobCensus> {
    const { store, clock } = this.#shard;
    const request: CensusRequest = { named, largest: QUEUE_SHOWN_MAX, oldest: hasPauses ? QUEUE_SEARCH_MAX : 1 };
    // A census in progress may lack the caller's latest jobs, so it will do only if it turns out to be reusable.
    await this.#counting?.catch(ignore("Its own caller gets the error"));
    const reused = this.#reused !== undefined && clock.now() < this.#reused.until ? this.#reused.census : undefined;
    if (reused === undefined && this.#counting === undefined) {
      return await (this.#counting = this.#countAll(request).finally(() => this.#counting = undefined));
    }
    const census = reused ?? await this.#counting!;
    const missing = only === undefined ? named.filter((name) => !census.groups.has(name)) : [only];
    const counts = await Promise.all(missing.map((group) => takeCensus({ store, kind: this.#kind, group }, request)));
    return { ...census, groups: new Map([census, ...counts].flatMap(({ groups }) => [...groups])) };
  }

  async #countAll(request: CensusRequest): Promise<JobCensus> {
    const { store, clock } = this.#shard;
    const startedAt = clock.now();
    const census = await takeCensus({ store, kind: this.#kind }, request);
    const { total } = census;
    const isLarge = backlogOf(total) + total.delayed + total.idle + total.working > CENSUS_REUSE.jobs;
    const until = clock.now() + CENSUS_REUSE.factor * (clock.now() - startedAt);
    this.#reused = isLarge ? { census, at: startedAt, until } : undefined;
    return census;
  }

  async #runningKeys({ working, idle, ready }: JobCounts, countsWork: boolean): Promise<string[]> {
    if (working + idle + ready === 0) return [];
    const states = countsWork ? ["working"] as const : ADMITTED_STATES.filter((state) => state !== "aside");
    const jobs = await this.#shard.store.jobsInStates(this.#kind, states, QUEUE_SHOWN_MAX);
    const inOrder = jobs.toSorted((a, b) => a.group === b.group ? a.serial - b.serial : a.group < b.group ? -1 : 1);
    return inOrder.slice(0, Math.min(countsWork ? working : Infinity, QUEUE_SHOWN_MAX)).map(({ key }) => key);
  }
}

/** With `countsWork`, a limit on work applies, and only the working jobs count as running. */
function shownCounts(counts: JobCounts, countsWork: boolean): ShownCounts {
  const { working, idle, ready, lenders, delayed } = counts;
  const slots = countsWork
    ? { running: working, idle }
    : { running: Math.max(0, working + idle + ready - lenders.size) };
  return { ...slots, waiting: backlogOf(counts), ...delayed > 0 && { delayed } };
}
