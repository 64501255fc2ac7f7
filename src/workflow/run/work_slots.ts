/**
 * Frees a job's slot of `concurrency` as soon as its code has ended, so that the next job need not wait for the commit.
 *
 * That commit may be lost, and the store then shows a job as working whose slot another job has. So a job works only
 * with a slot that was granted since this process took the shard. Any other job asks for its slot again.
 * @module
 */

import type { JobChange } from "../queue/messages.ts";
import type { Limits } from "../queue/options.ts";
import { compareVersions } from "../../store/jobs.ts";

/** The jobs of one kind and shard that are known to have their slots. */
export class WorkSlots {
  /** The row that each grant has written, by key. */
  readonly #granted: Map<string, JobChange> = new Map();
  readonly #report: (change: JobChange) => void;

  /** `report` sends a change to the dispatcher. */
  constructor(report: (change: JobChange) => void) {
    this.#report = report;
  }

  /** Whether a queue frees its slots early. One that runs a job at a time keeps its order even after a crash. */
  static suits({ concurrency = 0, limit, groupConcurrency }: Limits = {}): boolean {
    return concurrency > 1 && (limit ?? groupConcurrency) === undefined;
  }

  has(key: string): boolean {
    return this.#granted.has(key);
  }

  /** Called in the turn of a grant. */
  granted(job: JobChange): void {
    this.#granted.set(job.key, job);
  }

  /** Called once a change of a row is committed. */
  changed(change: JobChange): void {
    const job = change.state === "working" ? undefined : this.#granted.get(change.key);
    if (job !== undefined && compareVersions(change, job) >= 0) this.#granted.delete(change.key);
  }

  /** Tells the dispatcher that a job is idle, before its row says so. */
  free(key: string): void {
    const job = this.#granted.get(key);
    if (this.#granted.delete(key)) this.#report({ ...job!, state: "idle", isEarly: true });
  }
}
