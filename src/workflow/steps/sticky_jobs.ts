/**
 * Worker affinity for jobs in a short wait. A job's next step may need a local file, or exist only in this worker's
 * code version. A waiting workflow has no run, so nothing else records that it started here.
 *
 * The affinity is not stored, and the shard's next owner does not inherit it.
 *
 * @module
 */

import type { Clock } from "../../base/clock.ts";
import { STICKY_JOB_LIMITS } from "../limits.ts";

/** A job's affinity to this worker. Times are on the local clock. */
interface StickyJob {
  /** The remainder of the job's waiting budget (`STICKY_JOB_LIMITS.totalMs`) at the time `since`. */
  leftMs: number;
  /** When the job started waiting. Cleared by its next attempt, because time spent in steps does not count. */
  since: number | undefined;
  /** When the job loses its affinity to this worker, if its wait has no deadline. */
  expiresAt: number;
  hasReturned: boolean;
}

/** Remembers which workflows of a shard have run a step in this process, and have only waited briefly since. */
export class StickyJobs {
  readonly #clock: Clock;
  /**
   * The jobs, ordered by their latest wait. A job that has used up its waiting budget stays in the map, because it
   * would otherwise get a new budget at its next wait.
   */
  readonly #jobs: Map<string, StickyJob> = new Map();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether any job that is between two steps keeps the shard here. */
  get keepShard(): boolean {
    return this.#jobs.keys().some((key) => this.has(key));
  }

  /** Whether a job is between two steps, and should stay here. */
  has(key: string): boolean {
    const job = this.#jobs.get(key);
    return job?.since !== undefined && this.#clock.now() < Math.min(job.since + job.leftMs, job.expiresAt);
  }

  /**
   * Whether a job is resuming from its first wait. Only then does its next step get priority for a permit. If every
   * wait gave priority, jobs that poll would starve new jobs.
   */
  isOnFirstReturn(key: string): boolean {
    return this.#jobs.get(key)?.hasReturned === false;
  }

  /** Records that a job waits for a timer, a message or a child, for at most `ms` if that is known. */
  noteWait(key: string, { ms, hasWorked }: { readonly ms: number | undefined; readonly hasWorked: boolean }): void {
    const known = this.#jobs.get(key);
    this.forget(key);
    if ((known === undefined && !hasWorked) || (ms ?? 0) > STICKY_JOB_LIMITS.waitMs) return;
    const now = this.#clock.now();
    const { leftMs = STICKY_JOB_LIMITS.totalMs, since = now, hasReturned = false } = known ?? {};
    const expiresAt = ms === undefined ? now + STICKY_JOB_LIMITS.waitMs : Infinity;
    this.#jobs.set(key, { leftMs, since, expiresAt, hasReturned } satisfies Required<StickyJob>);
    if (this.#jobs.size > STICKY_JOB_LIMITS.jobsMax) this.forget(this.#jobs.keys().next().value!);
  }

  /** Records that a job's wait is over. The job may still have to wait for its queue or a permit. */
  noteWake(key: string): void {
    const job = this.#jobs.get(key);
    if (job === undefined) return;
    if (this.#clock.now() < job.expiresAt) job.expiresAt = Infinity;
    else this.forget(key);
  }

  /** Records that a job starts an attempt, and charges the preceding wait to its budget. */
  noteAttempt(key: string): void {
    const job = this.#jobs.get(key);
    if (job?.since === undefined) return;
    job.leftMs -= this.#clock.now() - job.since;
    job.since = undefined;
    job.hasReturned = true;
  }

  /** Drops a job's affinity to this worker, because the job has ended or is in a long wait. */
  forget(key: string): void {
    this.#jobs.delete(key);
  }
}
