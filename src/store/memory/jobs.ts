/**
 * The `job` table in memory.
 * @module
 */

import { SortedSet } from "../../base/data/sorted_set.ts";
import type { Batch } from "../batch.ts";
import {
  type CensusRequest,
  isAdmitted,
  JOB_STATES,
  type JobCensus,
  jobCountOf,
  type JobCounts,
  type JobHead,
  type JobPosition,
  type JobRange,
  type JobRow,
  type JobState,
  type LenderField,
  LENDERS,
  selectGroups,
  type StoredJob,
} from "../jobs.ts";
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

  readyAbove(kind: string, priority: number, groups: readonly string[], limit: number): StoredJob[] {
    const prefixes = groups.map((group) => prefixOf(kind, "ready", group));
    return prefixes.flatMap((prefix) => this.#first(prefix, limit, prefix + encodeNumber(priority) + AFTER_ALL_KEYS));
  }

  inStates(kind: string, states: readonly JobState[], limit: number): StoredJob[] {
    return states.flatMap((state) => this.#first(prefixOf(kind, state), limit));
  }

  sharers(kind: string, field: LenderField, ids: readonly string[]): StoredJob[] {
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

  at(kind: string, after: JobPosition | undefined, count: number): StoredJob[] {
    const found = JOB_STATES.flatMap((state) => this.#after(prefixOf(kind, state), after, count).slice(count - 1));
    return found.sort((a, b) => positionOf(a) < positionOf(b) ? -1 : 1).slice(0, 1);
  }

  count(kind: string, { after, upTo, limit }: JobRange, request: CensusRequest): JobCensus {
    const last = upTo === undefined ? AFTER_ALL_KEYS : positionOf(upTo);
    const jobs = JOB_STATES.flatMap((state) => this.#after(prefixOf(kind, state), after, limit))
      .filter((job) => positionOf(job) <= last);
    const all = [...Map.groupBy(jobs, (job) => job.group)]
      .map(([name, own]) => [name, countsOf(own, "groupLender")] as const);
    const groupCount = all.filter(([, counts]) => jobCountOf(counts) > 0).length;
    return { total: countsOf(jobs, "lender"), groupCount, groups: selectGroups(all, request) };
  }

  #after(prefix: string, after: JobPosition | undefined, limit: number): StoredJob[] {
    return this.#first(prefix, limit, after && prefix + positionOf(after) + AFTER_ALL_KEYS);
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

/** The end of a job's entry in the index by state. */
function positionOf({ group, priority, place = 0, serial }: JobPosition): string {
  return encodePart(group) + encodeNumber(priority) + encodeNumber(place) + encodePart(serial);
}

function entriesOf(kind: string, job: StoredJob): string[] {
  const { state, group } = job;
  const [priority, serial] = [encodeNumber(job.priority), encodePart(job.serial)];
  const order = priority + encodeNumber(job.place ?? 0) + serial;
  const entries = [prefixOf(kind, state) + positionOf(job)];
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
  return { ...counts, lenders, since: oldest === Infinity ? undefined : oldest };
}
