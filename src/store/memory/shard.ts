/**
 * The in-memory storage of one shard.
 * @module
 */

import { partitionPoint } from "../../base/data/partition_point.ts";
import { PAGE_ROWS } from "../../keyed/limits.ts";
import { PAGE_LENGTH } from "../limits.ts";
import type { ActorWrites, Batch, PositionedEvent } from "../batch.ts";
import type {
  CensusRequest,
  JobCensus,
  JobHead,
  JobPosition,
  JobRange,
  JobRead,
  JobState,
  LenderField,
} from "../jobs.ts";
import { compareText, type KeyRange, keysIn } from "../../keyed/key_range.ts";
import type { CollectionRow, Span, StoredCollection } from "../rows.ts";
import {
  type FoundRun,
  type JournalKey,
  type ListedRun,
  type RunCounts,
  type RunRange,
  type RunRow,
  type RunTally,
  type UndoneRange,
  UNFINISHED_STATUSES,
  type UnfinishedStatus,
} from "../runs.ts";
import {
  type Claim,
  type CodeVersionRow,
  type Commit,
  type DueTimer,
  type ExclusiveStore,
  type FirstState,
  type HistoryPage,
  isLastPage,
  type Loaded,
  type RecordedEvent,
  type StoredProjection,
} from "../store.ts";
import type { IdempotencyRecord, StateRow, TellRow, TimerRow } from "../turn.ts";
import { entityIdOf, keyOf, kindOf } from "../../keyed/entity_id.ts";
import { idOf, type TellId } from "../../keyed/tell_id.ts";
import { MemoryCollections } from "./collections.ts";
import { MemoryCommitRecords } from "./commit_records.ts";
import { MemoryCodeVersions } from "./code_versions.ts";
import { MemoryJobs } from "./jobs.ts";
import { MemoryRuns, tallyOf } from "./runs.ts";

/** The state shared by all shards of a `MemoryStore`. */
export interface MemoryStoreState {
  readonly forgets: boolean;
  checksBuiltIns: boolean;
  /** The number of upcoming commits that will fail, for fault injection in tests. */
  failures: number;
  /** All shards, by shard id. */
  readonly shards: Map<string, MemoryShard>;
}

/** The stored data of one actor. */
interface StoredActor {
  state: StateRow | undefined;
  snapshot: StateRow | undefined;
  events: PositionedEvent[];
  readonly answered: Map<string, IdempotencyRecord>;
  readonly timers: Map<string, TimerRow>;
}

/**
 * Stores the rows of one shard, with the same fencing and atomic commits as a database. Its history keeps every event.
 */
export class MemoryShard implements ExclusiveStore {
  readonly name = "memory";
  readonly marks: MemoryCommitRecords = new MemoryCommitRecords((entityId) => this.#actorOf(entityId).answered);
  readonly #storeState: MemoryStoreState;
  readonly #actors: Map<string, StoredActor> = new Map();
  readonly #tells: Map<string, TellRow> = new Map();
  /** The events of all actors, in the order of their ids. */
  readonly #history: RecordedEvent[] = [];
  readonly #codeVersions: MemoryCodeVersions = new MemoryCodeVersions();
  readonly #cursors: Map<string, number> = new Map();
  readonly #runs: MemoryRuns = new MemoryRuns();
  readonly #collections: MemoryCollections = new MemoryCollections();
  readonly #jobs: MemoryJobs;
  readonly #endPositionByEpoch: number[] = [];
  #owner: Claim = { epoch: 0, id: "", position: 0 };

  /** Creates an empty shard. `id` is omitted if it is the only one. The shards of a shared store share `jobs`. */
  constructor(storeState: MemoryStoreState, id = "", jobs: MemoryJobs = new MemoryJobs()) {
    this.#jobs = jobs;
    this.#storeState = storeState;
    storeState.shards.set(id, this);
  }

  get forgets(): boolean {
    return this.#storeState.forgets;
  }

  /** The setting applies to all shards of the store. */
  get checksBuiltIns(): boolean {
    return this.#storeState.checksBuiltIns;
  }

  set checksBuiltIns(checks: boolean) {
    this.#storeState.checksBuiltIns = checks;
  }

  /** The fencing token of the shard's current owner. */
  get owner(): Claim {
    return this.#owner;
  }

  claim(): Promise<Claim> {
    const { epoch, position } = this.#owner;
    this.#endPositionByEpoch[epoch] = position;
    this.#owner = { epoch: epoch + 1, id: `${epoch + 1}`, position };
    return Promise.resolve(this.#owner);
  }

  onImport(): void {
    // A memory store has no imports.
  }

  async commit({ epoch, id }: Claim, batch: Batch): Promise<Commit> {
    // Asynchronous like a real store, so that turns arriving meanwhile form the next commit.
    await undefined;
    if (this.#storeState.failures > 0) {
      this.#storeState.failures--;
      return { kind: "failed", error: new Error("The store was told to fail") };
    }
    const { position } = this.#owner;
    if (epoch !== this.#owner.epoch || id !== this.#owner.id || position !== batch.before) return { kind: "fenced" };
    if (this.#hasDuplicate(batch) || this.#jobs.hasStaleGrant(batch)) return { kind: "duplicate" };
    this.#owner = { ...this.#owner, position: position + batch.turns };
    this.#jobs.write(batch);
    const newEvents: RecordedEvent[] = [];
    for (const [entityId, writes] of batch.actors) {
      this.#write(this.#actorOf(entityId), writes);
      this.#collections.write(entityId, writes);
      if (writes.isDeleted) this.#runs.delete(entityId);
      if (writes.run !== undefined) this.#runs.put(entityId, writes.run, this.#actorOf(entityId).events);
      for (const event of writes.events) newEvents.push({ ...event, stream: entityId });
    }
    for (const event of newEvents.sort((a, b) => a.id - b.id)) this.#history.push(event);
    for (const tell of batch.tells) this.#tells.set(localIdOf(tell), tell);
    for (const tell of batch.handled) this.#outboxOf(tell)!.delete(localIdOf(tell));
    for (const { stream: entityId, id } of batch.spent) {
      for (const shard of this.#storeState.shards.values()) shard.#actors.get(entityId)?.answered.delete(id);
    }
    return { kind: "stored" };
  }

  async settle(claim: Claim): Promise<{ readonly endedAt: number; readonly next: Claim | undefined }> {
    if (this.#owner.id !== claim.id) return { endedAt: this.#endPositionByEpoch[claim.epoch]!, next: undefined };
    const next = await this.claim();
    return { endedAt: next.position, next };
  }

  load(entityId: string): Promise<Loaded> {
    const { state, snapshot, events, timers } = this.#actors.get(entityId) ?? EMPTY_ACTOR;
    const from = snapshot?.seq ?? state?.seq ?? 0;
    return Promise.resolve({
      state,
      snapshot,
      events: pageOf(events, ({ seq }) => seq > from),
      timers: [...timers.values()],
    });
  }

  eventsAfter(entityId: string, after: number): Promise<readonly PositionedEvent[]> {
    return Promise.resolve(pageOf(this.#actors.get(entityId)?.events ?? [], ({ seq }) => seq > after));
  }

  collections(entityId: string): Promise<readonly StoredCollection[]> {
    return Promise.resolve(this.#collections.list(entityId));
  }

  rowsAt(
    entityId: string,
    name: string,
    keys: readonly string[],
    lengthMax: number,
  ): Promise<readonly CollectionRow[]> {
    return Promise.resolve(this.#collections.rowsAt(entityId, name, keys, lengthMax));
  }

  rowsIn(entityId: string, name: string, span: Span, lengthMax: number): Promise<readonly CollectionRow[]> {
    return Promise.resolve(this.#collections.rowsIn(entityId, name, span, lengthMax));
  }

  answered(entityId: string, id: string): Promise<IdempotencyRecord | undefined> {
    return Promise.resolve(this.#actors.get(entityId)?.answered.get(id));
  }

  dueTimers(now: number, after: DueTimer | undefined): Promise<readonly DueTimer[]> {
    const due: DueTimer[] = [];
    for (const [entityId, { timers }] of this.#actors) {
      for (const timer of timers.values()) if (timer.dueAt <= now) due.push({ ...timer, stream: entityId });
    }
    due.sort(compareDue);
    return Promise.resolve(pageOf(due, (timer) => after === undefined || compareDue(timer, after) > 0));
  }

  nextTimerAt(now: number): Promise<number | undefined> {
    let next = Infinity;
    for (const { timers } of this.#actors.values()) {
      for (const { dueAt } of timers.values()) if (dueAt > now) next = Math.min(next, dueAt);
    }
    return Promise.resolve(next === Infinity ? undefined : next);
  }

  tells(after: TellId | undefined): Promise<readonly TellRow[]> {
    const isAfter = ({ position, n }: TellId) =>
      after === undefined || position > after.position || (position === after.position && n > after.n);
    return Promise.resolve(pageOf([...this.#tells.values()], isAfter));
  }

  /** Whether this shard has a pending tell to the actor `entityId`. */
  hasTellTo(entityId: string): boolean {
    return this.#tells.values().some(({ target }) => target === entityId);
  }

  keys(kind: string, range: KeyRange): Promise<readonly string[]> {
    const keys: string[] = [];
    for (const [entityId, { state }] of this.#actors) {
      if (kindOf(entityId) === kind && state !== undefined && state.text !== "") keys.push(keyOf(entityId));
    }
    return Promise.resolve(keysIn(keys, range));
  }

  countRuns(kind: string): Promise<RunCounts> {
    const count = (status: UnfinishedStatus): number => this.#runs.list(kind, status).length;
    const unfinished = UNFINISHED_STATUSES.reduce((sum, status) => sum + count(status), 0);
    // `isIndexed` is always true: only imports and older releases make the `run` table stale, and neither applies.
    return Promise.resolve({ position: this.#owner.position, isIndexed: true, unfinished, held: count("held") });
  }

  runs(kind: string, status: UnfinishedStatus, after: ListedRun | undefined): Promise<readonly ListedRun[]> {
    return Promise.resolve(pageOf(this.#runs.list(kind, status, after), () => true));
  }

  isIndexed(): Promise<boolean> {
    return Promise.resolve(true);
  }

  findRuns(range: RunRange, statuses: readonly RunRow["status"][]): Promise<readonly FoundRun[]> {
    return Promise.resolve(this.#runs.find(range, statuses));
  }

  findUndone(range: UndoneRange): Promise<readonly FoundRun[]> {
    return Promise.resolve(this.#runs.findUndone(range));
  }

  async tallyRuns(range: RunRange, status: RunRow["status"]): Promise<RunTally> {
    return tallyOf(await this.findRuns(range, [status]), range);
  }

  unfinishedKinds(): Promise<readonly string[]> {
    return Promise.resolve(this.#runs.unfinishedKinds());
  }

  async journals(kind: string, after: string | undefined): Promise<readonly JournalKey[]> {
    const keys = await this.keys(kind, { prefix: "", after, limit: PAGE_ROWS });
    return keys.map((key) => ({ key, hasEnded: this.#runs.hasEnded(entityIdOf(kind, key)) }));
  }

  markIndexed(): Promise<void> {
    return Promise.resolve();
  }

  jobsOfGroups(kind: string, states: readonly JobState[], groups: readonly string[], limit: number): JobRead {
    return Promise.resolve(this.#jobs.ofGroups(kind, states, groups, limit));
  }

  readyJobsAbove(kind: string, priority: number, groups: readonly string[], limit: number): JobRead {
    return Promise.resolve(this.#jobs.readyAbove(kind, priority, groups, limit));
  }

  jobsInStates(kind: string, states: readonly JobState[], limit: number): JobRead {
    return Promise.resolve(this.#jobs.inStates(kind, states, limit));
  }

  sharers(kind: string, field: LenderField, ids: readonly string[]): JobRead {
    return Promise.resolve(this.#jobs.sharers(kind, field, ids));
  }

  jobHeads(kind: string, state: JobState, after: JobHead, limit: number): Promise<readonly JobHead[]> {
    return Promise.resolve(this.#jobs.heads(kind, state, after, limit));
  }

  kindsWithJobs(kinds: readonly string[], states: readonly JobState[]): Promise<readonly string[]> {
    return Promise.resolve(kinds.filter((kind) => this.#jobs.inStates(kind, states, 1).length > 0));
  }

  jobAt(kind: string, after: JobPosition | undefined, count: number): JobRead {
    return Promise.resolve(this.#jobs.at(kind, after, count));
  }

  countJobs(kind: string, range: JobRange, request: CensusRequest): Promise<JobCensus> {
    return Promise.resolve(this.#jobs.count(kind, range, request));
  }

  history(kind: string, afterId: number): Promise<HistoryPage> {
    const from = partitionPoint(this.#history, ({ id }) => id <= afterId);
    const page = pageOf(this.#history.slice(from, from + PAGE_ROWS), () => true);
    return Promise.resolve({
      events: page.filter(({ stream: entityId }) => kindOf(entityId) === kind),
      lastId: page.at(-1)?.id ?? afterId,
      isLast: isLastPage(page),
    });
  }

  cursor(projection: string): Promise<number> {
    return Promise.resolve(this.#cursors.get(projection) ?? 0);
  }

  moveCursor(projection: string, id: number): Promise<void> {
    this.#cursors.set(projection, Math.max(id, this.#cursors.get(projection) ?? 0));
    return Promise.resolve();
  }

  forgetCursor(projection: string): Promise<void> {
    this.#cursors.delete(projection);
    return Promise.resolve();
  }

  // The in-memory history never deletes events, so no projection delays a purge or misses an event.
  projections(): Promise<readonly StoredProjection[]> {
    return Promise.resolve([...this.#cursors.keys()].sort(compareText).map((name) => ({ name, isHoldingBack: false })));
  }

  releases(kind: string): Promise<readonly CodeVersionRow[]> {
    return Promise.resolve(this.#codeVersions.of(kind));
  }

  addRelease(kind: string, release: CodeVersionRow): Promise<void> {
    this.#codeVersions.add(kind, release);
    return Promise.resolve();
  }

  compactedActors(): Promise<number> {
    return Promise.resolve(0);
  }

  firstStates(kind: string, from: string, lengthMax: number): Promise<readonly FirstState[]> {
    const found: FirstState[] = [];
    for (const [entityId, { state }] of this.#actors) {
      if (state === undefined || kindOf(entityId) !== kind || compareText(entityId, from) < 0) continue;
      found.push({
        stream: entityId,
        version: state.version,
        text: state.seq === 0 ? state.text.slice(0, lengthMax) : "",
      });
    }
    return Promise.resolve(found.sort((a, b) => compareText(a.stream, b.stream)));
  }

  tidy(now: number): Promise<void> {
    for (const { answered } of this.#actors.values()) {
      for (const [id, { until }] of answered) if (until <= now) answered.delete(id);
    }
    return Promise.resolve();
  }

  /** Whether a batch handles a tell twice, or adds an idempotency record whose key already has one. */
  #hasDuplicate({ handled, actors, newActors }: Batch): boolean {
    if (newActors?.some((entityId) => this.#actors.get(entityId)?.state !== undefined)) return true;
    if (new Set(handled.map(idOf)).size < handled.length) return true;
    if (handled.some((tell) => !this.#outboxOf(tell)?.has(localIdOf(tell)))) return true;
    for (const [entityId, { answered }] of actors) {
      for (const [id, { at }] of answered) {
        if ((this.#actors.get(entityId)?.answered.get(id)?.until ?? 0) > at) return true;
      }
    }
    return false;
  }

  /** Returns the outbox of the sender's shard, which holds a tell until it is handled. */
  #outboxOf({ shard = "" }: TellId): Map<string, TellRow> | undefined {
    const sender = this.#storeState.shards.get(shard);
    return sender && sender.#tells;
  }

  #actorOf(entityId: string): StoredActor {
    let actor = this.#actors.get(entityId);
    if (actor === undefined) {
      actor = { ...EMPTY_ACTOR, events: [], answered: new Map(), timers: new Map() };
      this.#actors.set(entityId, actor);
    }
    return actor;
  }

  #write(actor: StoredActor, { isDeleted, isCompacted, state, snapshot, events, answered, timers }: ActorWrites): void {
    if (isDeleted) {
      actor.state = actor.snapshot = undefined;
      actor.timers.clear();
    }
    actor.state = state ?? actor.state;
    actor.snapshot = snapshot ?? actor.snapshot;
    actor.events.push(...events);
    if (isCompacted) {
      actor.snapshot = snapshot;
      actor.events = actor.events.filter(({ seq }) => seq > state!.seq);
    }
    for (const [id, row] of answered) actor.answered.set(id, row);
    for (const [name, timer] of timers) {
      if (timer === undefined) actor.timers.delete(name);
      else actor.timers.set(name, timer);
    }
  }
}

const EMPTY_ACTOR: StoredActor = {
  state: undefined,
  snapshot: undefined,
  events: [],
  answered: new Map(),
  timers: new Map(),
};

/** Returns the first page of matching rows, with the page limits that `isLastPage` assumes. */
function pageOf<T extends { readonly text: string }>(rows: readonly T[], isWanted: (row: T) => boolean): T[] {
  const page: T[] = [];
  let length = 0;
  for (const row of rows) {
    if (!isWanted(row)) continue;
    length += row.text.length;
    if (page.push(row) === PAGE_ROWS || length >= PAGE_LENGTH) break;
  }
  return page;
}

/** The id of a tell within its shard. */
function localIdOf({ position, n }: TellId): string {
  return idOf({ position, n });
}

function compareDue(a: DueTimer, b: DueTimer): number {
  return a.dueAt - b.dueAt || compareText(a.stream, b.stream) || compareText(a.name, b.name);
}
