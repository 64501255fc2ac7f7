/**
 * The option `busy`: judges each `new` job of a full group, in the order of their starts.
 * @module
 */

import { ADMITTED_STATES, ALL_JOBS, type JobHead, type StoredJob } from "../../store/jobs.ts";
import { FIRST_HEAD } from "./lane.ts";
import { JUDGED_GROUPS_MAX, QUEUE_GROUPS_KEPT, QUEUE_PAGE } from "./limits.ts";
import type { Judgement } from "./messages.ts";
import type { Limits } from "./options.ts";
import type { DispatcherTerm } from "./term.ts";

/** The policy of a group, and how many jobs fill the group. */
export interface BusyRule {
  readonly busy: NonNullable<Limits["busy"]>;
  readonly capacity: number;
}

type Dismissal = Pick<Judgement, "reason" | "code">;

const SKIPPED: Dismissal = { reason: "The workflow was skipped, because its group is busy", code: "skipped-by-queue" };

/** Judges the new jobs of one queue. Each group is judged by itself, so an unreachable journal delays no other. */
export class BusyPolicy {
  readonly #term: DispatcherTerm;
  readonly #ruleOf: (group: string) => Promise<BusyRule>;
  /** The groups that may have new jobs, and those that are being judged. */
  readonly #due: Set<string> = new Set();
  readonly #judging: Set<string> = new Set();
  /** How far the search for further groups has come, if there is one. */
  #cursor: JobHead | undefined;
  #needsSearch = false;
  #isSearching = false;

  constructor(term: DispatcherTerm, ruleOf: (group: string) => Promise<BusyRule>) {
    this.#term = term;
    this.#ruleOf = ruleOf;
  }

  /** Notes that a group has a new job or, without a group, that any may have. */
  expect(group?: string): void {
    if (group !== undefined && this.#due.size < QUEUE_GROUPS_KEPT) this.#due.add(group);
    else this.#needsSearch = true;
    this.#proceed();
  }

  #proceed(): void {
    if (this.#term.isOver) return;
    for (const group of this.#due) {
      if (this.#judging.size === JUDGED_GROUPS_MAX) return;
      if (this.#judging.has(group)) continue;
      this.#due.delete(group);
      this.#judging.add(group);
      this.#retry(() => this.#judge(group), () => this.#judging.delete(group));
    }
    if (this.#isSearching || (this.#cursor === undefined && !this.#needsSearch)) return;
    if (this.#cursor === undefined) [this.#cursor, this.#needsSearch] = [FIRST_HEAD, false];
    this.#isSearching = true;
    this.#retry(() => this.#search(), () => this.#isSearching = false);
  }

  async #retry(work: () => Promise<void>, ended: () => void): Promise<void> {
    for (let failures = 1; !this.#term.isOver; failures++) {
      try {
        await work();
        break;
      } catch (error) {
        await this.#term.failed(error, failures);
      }
    }
    ended();
    this.#proceed();
  }

  async #search(): Promise<void> {
    const { shard: { store }, kind } = this.#term;
    const heads = await store.jobHeads(kind, "new", this.#cursor!, QUEUE_PAGE);
    this.#cursor = heads[QUEUE_PAGE - 1];
    for (const { group } of heads) this.#due.add(group!);
  }

  async #judge(group: string): Promise<void> {
    const { shard: { store }, kind } = this.#term;
    const [{ busy, capacity }, newJobs] = await Promise.all([
      this.#ruleOf(group),
      store.jobsOfGroups(kind, ["new"], [group], QUEUE_PAGE),
    ]);
    if (newJobs.length === 0) return;
    const members = busy === "wait" || capacity >= ALL_JOBS ? [] : await this.#membersOf(group, capacity);
    const dismissed = new Map<StoredJob, Dismissal>();
    const inOrder = newJobs.toSorted(byArrival);
    for (const job of inOrder) {
      const isFull = busy !== "wait" && members.length >= capacity;
      if (isFull && busy === "replace") {
        // The old queue may have replaced a migrated job already, which must not replace its successor in turn.
        const isOvertaken = migratedPlaceOf(job) < 0 && job.run < members[0]!.run;
        const [loser, winner] = isOvertaken ? [job, members[0]!] : [members.shift()!, job];
        dismissed.set(loser, { reason: `The workflow was replaced by "${winner.key}"` });
      }
      if (isFull && busy === "skip") dismissed.set(job, SKIPPED);
      else if (!dismissed.has(job)) members.push(job);
    }
    // Dismiss first. If the term then ends, the next one finds room for the jobs that were to stay.
    await Promise.all([...dismissed].map(([job, dismissal]) => this.#send(job, dismissal)));
    // One at a time, because a job may begin as soon as it is accepted.
    for (const job of inOrder) if (!dismissed.has(job)) await this.#send(job, {});
    if (newJobs.length === QUEUE_PAGE) this.#due.add(group);
  }

  /** The jobs that fill a group, in the order in which they are replaced. One called from its group does not count. */
  async #membersOf(group: string, capacity: number): Promise<StoredJob[]> {
    const { shard: { store }, kind } = this.#term;
    const limit = Math.min(capacity + QUEUE_PAGE, ALL_JOBS);
    const jobs = await store.jobsOfGroups(kind, ["waiting", ...ADMITTED_STATES], [group], limit);
    return jobs.filter(({ isDismissed, groupLender }) => !isDismissed && groupLender === undefined)
      .sort((a, b) => Number(a.state === "waiting") - Number(b.state === "waiting") || byArrival(a, b));
  }

  #send({ key, run, version }: StoredJob, dismissal: Dismissal): Promise<unknown> {
    return this.#term.decide(key, { type: "judge", run, version, ...dismissal });
  }
}

function byArrival(a: StoredJob, b: StoredJob): number {
  return migratedPlaceOf(a) - migratedPlaceOf(b) || a.serial - b.serial;
}

function migratedPlaceOf({ place = 0 }: StoredJob): number {
  return Math.min(place, 0);
}
