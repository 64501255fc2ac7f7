/**
 * The jobs that keep their worker through a short wait. The next step of such a job may need a local file, or exist
 * only in this worker's release. A waiting workflow has no run, so nothing else shows that it has begun here.
 *
 * Nothing of this is stored, and the next owner of the shard does not inherit it.
 * @module
 */

import type { Clock } from "../../../clock.ts";
import { STICKY } from "../limits.ts";

/** What is remembered of a job. Times are by the local clock. */
interface StickyJob {
  /** What was left of `STICKY.totalMs` at `since`. */
  leftMs: number;
  /** When it began to wait; undefined from its next attempt on, because the time of steps does not count. */
  since: number | undefined;
  /** When a wait without a deadline turns out to be long. */
  expiresAt: number;
  hasReturned: boolean;
}

/** Remembers which workflows of a shard have run a step in this process, and have only waited briefly since. */
export class StickyJobs {
  readonly #clock: Clock;
  /** In the order of their latest waits. A job that has used up its time stays, or it would get new time. */
  readonly #jobs: Map<string, StickyJob> = new Map();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether any job that is between two steps keeps the shard here. */
  get keepShard(): boolean {
    const now = this.#clock.now();
    return this.#jobs.values().some(({ leftMs, since, expiresAt }) =>
      since !== undefined && now < Math.min(since + leftMs, expiresAt)
    );
  }

  /** Whether a job is back from its first wait. One that polls would starve new jobs if it always went before them. */
  isOnFirstReturn(key: string): boolean {
    return this.#jobs.get(key)?.hasReturned === false;
  }

  /** A job waits for a time, a message or a child, for at most `ms` if that is known. */
  waits(key: string, { ms, hasWorked }: { readonly ms: number | undefined; readonly hasWorked: boolean }): void {
    const known = this.#jobs.get(key);
    this.forget(key);
    if ((known === undefined && !hasWorked) || (ms ?? 0) > STICKY.waitMs) return;
    const now = this.#clock.now();
    const { leftMs = STICKY.totalMs, since = now, hasReturned = false } = known ?? {};
    const expiresAt = ms === undefined ? now + STICKY.waitMs : Infinity;
    this.#jobs.set(key, { leftMs, since, expiresAt, hasReturned });
    if (this.#jobs.size > STICKY.jobsMax) this.forget(this.#jobs.keys().next().value!);
  }

  /** The wait of a job is over. It may still have to wait for its queue, or for a permit. */
  woken(key: string): void {
    const job = this.#jobs.get(key);
    if (job === undefined) return;
    if (this.#clock.now() < job.expiresAt) job.expiresAt = Infinity;
    else this.forget(key);
  }

  /** An attempt of a job begins. */
  works(key: string): void {
    const job = this.#jobs.get(key);
    if (job?.since === undefined) return;
    job.leftMs -= this.#clock.now() - job.since;
    job.since = undefined;
    job.hasReturned = true;
  }

  /** A job has ended, or waits long. */
  forget(key: string): void {
    this.#jobs.delete(key);
  }
}
