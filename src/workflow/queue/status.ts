/**
 * Computes the status of a queue from its actor and the `job` table.
 * @module
 */

import { waitAtMost } from "../../base/waiting/delay.ts";
import type { Shard } from "../../durable/shard/shard.ts";
import {
  ADMITTED_STATES,
  backlogOf,
  type CensusRequest,
  jobCountOf,
  type JobCounts,
  NO_JOBS,
} from "../../store/jobs.ts";
import { takeCensus } from "./census.ts";
import { PAUSED_INDEFINITELY } from "./group_rules.ts";
import { type Count, JobCounter } from "./job_counter.ts";
import { MIGRATION, QUEUE_SEARCH_MAX, QUEUE_SHOWN_MAX } from "./limits.ts";
import type { StatusRequest, StoredStatus } from "./messages.ts";
import type { QueueStatus } from "./options.ts";
import { queuesIn } from "./shard_queues.ts";
import { askOwnQueue } from "./term.ts";

type ShownCounts = Pick<QueueStatus, "running" | "idle" | "waiting" | "delayed">;

/** Reads the status of one queue whose actor is in `shard`. */
export class StatusReader {
  readonly #shard: Shard;
  readonly #kind: string;
  readonly #working: () => number;
  readonly #counter: JobCounter;

  /** `working` tells how many jobs the dispatcher counts as working. */
  constructor(shard: Shard, kind: string, working: () => number) {
    this.#shard = shard;
    this.#kind = kind;
    this.#working = working;
    this.#counter = new JobCounter(shard, kind);
  }

  /** Returns undefined if the kind never had a queue. With a group, the status counts only its jobs. */
  async read({ group: only, acceptsPart = false }: StatusRequest): Promise<StoredStatus | undefined> {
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
    const oldest = ruleCounts?.paused ? QUEUE_SEARCH_MAX : QUEUE_SHOWN_MAX;
    const count = await this.#count({ named: ruled, largest: QUEUE_SHOWN_MAX, oldest }, { group: only, acceptsPart });
    const { groupCount, groups } = count.census;
    const total = only === undefined ? count.census.total : groups.get(only) ?? NO_JOBS;
    const withJobs = [...groups.keys()].filter((name) => jobCountOf(groups.get(name)!) > 0)
      .sort((a, b) => jobCountOf(groups.get(b)!) - jobCountOf(groups.get(a)!) || (a < b ? -1 : 1));
    const all = [...new Set([...ruled, ...withJobs])];
    const settings = ruleCounts && await askOwnQueue(shard, kind, { type: "readGroups", groups: all });
    const rules = new Map(all.map((name, at) => [name, settings?.[at]?.rule]));
    const shown = only === undefined ? [...new Set([...ruled, ...withJobs.slice(0, QUEUE_SHOWN_MAX)])] : [only];
    const otherGroups = groupCount - shown.filter((name) => withJobs.includes(name)).length;
    const unpaused = withJobs.filter((name) => rules.get(name)?.pausedUntil === undefined);
    const ownConcurrency = only === undefined ? undefined : rules.get(only)?.groupConcurrency;
    const countsWork = (limits.concurrency ?? limits.groupConcurrency ?? ownConcurrency) !== undefined;
    // The table also counts the jobs that have freed their slots, and whose ends are about to be stored.
    const workingMax = Math.max(limits.concurrency ?? Infinity, this.#working());
    const capped = (counts: JobCounts): JobCounts => ({ ...counts, working: Math.min(counts.working, workingMax) });
    const [oldestMs, runningKeys] = await Promise.all([
      this.#oldestMs(count, unpaused),
      this.#runningKeys(capped(total), countsWork, only),
    ]);
    return {
      limits,
      hosted,
      ruleCounts,
      countAgeMs: count.at === undefined ? 0 : Math.max(0, Math.floor(shard.now() - count.at)),
      ...overrides && { overrides },
      ...isPaused && { isPaused, ...pausedUntil !== undefined && { pausedUntil } },
      ...shownCounts(capped({ ...total, waiting: total.waiting + (only === undefined ? unmigrated : 0) }), countsWork),
      oldestMs,
      runningKeys,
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

  async #count(request: CensusRequest, { group, acceptsPart = false }: StatusRequest): Promise<Count> {
    const scope = { store: this.#shard.store, kind: this.#kind };
    if (group !== undefined) return { census: await takeCensus({ ...scope, group }, request) };
    const count = await this.#counter.read(request, acceptsPart);
    if (count.at === undefined || acceptsPart) return count;
    // A group may have got its rule since the count began.
    const missing = request.named.filter((name) => !count.census.groups.has(name));
    const counts = await Promise.all(missing.map((group) => takeCensus({ ...scope, group }, request)));
    const groups = new Map([count.census, ...counts].flatMap(({ groups }) => [...groups]));
    return { ...count, census: { ...count.census, groups } };
  }

  /** The jobs of an earlier count may have begun since, so only those that are first in their groups go on aging. */
  async #oldestMs({ census, at }: Count, groups: readonly string[]): Promise<number> {
    const { store, now } = this.#shard;
    const since = Math.min(...groups.map((name) => census.groups.get(name)!.since ?? Infinity));
    const first = at === undefined ? [] : await store.jobsOfGroups(this.#kind, ["waiting", "ready"], groups, 1);
    const ages = first.map(({ run, since = run }) => now() - since);
    return Math.floor(Math.max(0, (at ?? now()) - since, ...ages));
  }

  async #runningKeys({ working, idle, ready }: JobCounts, countsWork: boolean, group?: string): Promise<string[]> {
    if (working + idle + ready === 0) return [];
    const states = countsWork ? ["working"] as const : ADMITTED_STATES.filter((state) => state !== "aside");
    const { store } = this.#shard;
    const jobs = group === undefined
      ? await store.jobsInStates(this.#kind, states, QUEUE_SHOWN_MAX)
      : await store.jobsOfGroups(this.#kind, states, [group], QUEUE_SHOWN_MAX);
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
