/**
 * The `job` table in memory.
 * @module
 */

import { SortedSet } from "../../base/data/sorted_set.ts";
import type { Batch } from "../batch.ts";
import {
  backlogOf,
  type CensusRequest,
  isAdmitted,
  type JobCensus,
  type JobCounts,
  type JobHead,
  type JobRow,
  type JobState,
  type LenderField,
  LENDERS,
  type StoredJob,
} from "../jobs.ts";
import { compareText } from "../../keyed/key_range.ts";
import { AFTER_ALL_KEYS, encodeNumber, encodePart, NUMBER_LENGTH } from "../row_keys.ts";
import { keyOf, kindOf } from "../../keyed/entity_id.ts";

/** Keeps the jobs of all shards, with the indexes of a database, and the terms of their dispatchers. */
export class MemoryJobs {
  readonly #byEntityId: Map<string, StoredJob> = new Map();
  readonly #bySerial: Map<string, StoredJob> = new Map();
  /** The entries of all indexes. Each ends with the serial number of its job. */
  readonly #entries: SortedSet = new SortedSet();
  readonly #terms: Map<string, string> = new Map();
  #serial = 0;

  /** Whether a batch has a grant of a dispatcher that another one has replaced. */
  hasStaleGrant({ grants }: Batch): boolean {
    return grants?.some(({ kind, id }) => this.#terms.get(kind) !== id) ?? false;
  }

  write({ actors, terms }: Batch): void {
    for (const { kind, id } of terms ?? []) this.#terms.set(kind, id);
    for (const [entityId, { job }] of actors) if (job !== undefined) this.#put(entityId, job);
  }

  ofGroups(kind: string, states: readonly JobState[], groups: readonly string[], limit: number): StoredJob[] {
    return groups.flatMap((group) => states.flatMap((state) => this.#first(prefixOf(kind, state, group), limit)));
  }

  inStates(kind: string, states: readonly JobState[], limit: number): StoredJob[] {
    return states.flatMap((state) => this.#first(prefixOf(kind, state), limit));
  }

  borrowers(kind: string, field: LenderField, ids: readonly string[]): StoredJob[] {
    return ids.flatMap((id) => this.#first(prefixOf(kind, field, id), 1));
  }

  heads(kind: string, state: JobState, after: JobHead, limit: number): JobHead[] {
    const prefix = prefixOf(kind, `${state} heads`);
    const heads: JobHead[] = [];
    for (let { priority, group } = after; heads.length < limit; heads.push({ priority, group })) {
      const from = prefix + encodeNumber(priority) + (group === undefined ? "" : encodePart(group) + AFTER_ALL_KEYS);
      const [job] = this.#first(prefix, 1, from);
      if (job === undefined) break;
      ({ priority, group } = job);
    }
    return heads;
  }

  count(kind: string, group: string | undefined, { named, largest, oldest }: CensusRequest): JobCensus {
    const states = ["delayed", "new", "waiting", "working", "idle", "ready", "aside"] as const;
    const jobs = group === undefined
      ? this.inStates(kind, states, Infinity)
      : this.ofGroups(kind, states, [group], Infinity);
    const all = [...Map.groupBy(jobs, (job) => job.group)].sort(([a], [b]) => compareText(a, b))
      .map(([name, own]) => [name, countsOf(own, "groupLender")] as const);
    const listed = all.filter(([, counts]) => backlogOf(counts) + counts.working + counts.idle > 0);
    const waiting = listed.filter(([, { since }]) => since !== undefined);
    const groups = new Map([
      ...all.filter(([name]) => named.includes(name)),
      ...listed.toSorted(([, a], [, b]) => backlogOf(b) - backlogOf(a)).slice(0, largest),
      ...waiting.sort(([, a], [, b]) => a.since! - b.since!).slice(0, oldest),
    ]);
    return { total: countsOf(jobs, "lender"), groupCount: listed.length, groups };
  }

  #put(entityId: string, row: JobRow | null): void {
    const kind = kindOf(entityId);
    const old = this.#byEntityId.get(entityId);
    if (old !== undefined) {
      for (const entry of entriesOf(kind, old)) this.#entries.delete(entry);
      this.#bySerial.delete(encodePart(old.serial));
    }
    if (row === null) return void this.#byEntityId.delete(entityId);
    const serial = old?.run === row.run && old.state !== "delayed" ? old.serial : ++this.#serial;
    const job = { ...row, key: keyOf(entityId), serial };
    this.#byEntityId.set(entityId, job);
    this.#bySerial.set(encodePart(serial), job);
    for (const entry of entriesOf(kind, job)) this.#entries.add(entry);
  }

  #first(prefix: string, limit: number, from: string = prefix): StoredJob[] {
    return this.#entries.range(from, prefix + AFTER_ALL_KEYS, false, limit)
      .map((entry) => this.#bySerial.get(entry.slice(-NUMBER_LENGTH))!);
  }
}

function prefixOf(kind: string, index: string, name?: string): string {
  return `${kind}/${index}/${name === undefined ? "" : encodePart(name)}`;
}

function entriesOf(kind: string, job: StoredJob): string[] {
  const { state, group } = job;
  const [priority, serial] = [encodeNumber(job.priority), encodePart(job.serial)];
  const order = priority + encodeNumber(job.place ?? 0) + serial;
  const entries = [prefixOf(kind, state, group) + order];
  if (state !== "new" && state !== "waiting" && state !== "ready") return entries;
  entries.push(prefixOf(kind, `${state} heads`) + priority + encodePart(group) + serial);
  for (const field of state === "waiting" ? LENDERS : []) {
    if (job[field] !== undefined) entries.push(prefixOf(kind, field, job[field]) + order);
  }
  return entries;
}

function countsOf(jobs: readonly StoredJob[], field: LenderField): JobCounts {
  const counts = { delayed: 0, waiting: 0, working: 0, idle: 0, ready: 0, aside: 0 };
  const lenders = new Set<string>();
  let oldest = Infinity;
  for (const { state, run, since = run, [field]: lender } of jobs) {
    counts[state === "new" ? "waiting" : state]++;
    if (lender !== undefined && isAdmitted(state)) lenders.add(lender);
    if (state !== "delayed" && state !== "working" && state !== "idle") oldest = Math.min(oldest, since);
  }
  return { ...counts, borrowing: lenders.size, since: oldest === Infinity ? undefined : oldest };
}
