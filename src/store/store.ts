/**
 * The contract of a store. It is internal: users choose one of the provided stores.
 *
 * The SQL column for an entity id (`kind/key`) is named `stream`. Stored names never change, and the rows that a store
 * takes and returns use the name of that column.
 *
 * @module
 */

import type { Clock } from "../base/clock.ts";
import { PAGE_ROWS } from "../keyed/limits.ts";
import { PAGE_LENGTH } from "./limits.ts";
import type { Batch, PositionedEvent } from "./batch.ts";
import type { CommitRecords } from "./commit_records.ts";
import type { JobStore } from "./jobs.ts";
import type { RowStore } from "./rows.ts";
import type { JournalKey, ListedRun, RunCounts, RunStore, UnfinishedStatus } from "./runs.ts";
import type { SharedStore } from "./shared_store.ts";
import type { IdempotencyRecord, StateRow, TellRow, TimerRow } from "./turn.ts";
import type { TellId } from "../keyed/tell_id.ts";
import type { KeyRange } from "../keyed/key_range.ts";
import type { KnownOptions } from "../base/options/check_options.ts";

/**
 * Storage for durable actors: a `SqliteStore` in a file, a `PostgresStore` that nodes can share, or a `MemoryStore` for
 * tests. Its interface to `Entities` is internal.
 */
export interface Store extends AsyncDisposable {
  /**
   * Only the stores of this package have it.
   *
   * @ignore
   */
  readonly "~engine": unknown;
}

/** Options for long-running store operations. */
export interface ProgressOptions {
  /** Aborts the operation. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Called periodically with the total so far: actors for `compact`, lines for `import`, and 4 KB pages for
   * {@linkcode SqliteStore.backup}.
   */
  readonly onProgress?: ((done: number) => void) | undefined;
}

/** The internal interface of a store. It provides exclusive access, shared access, or both. */
export interface Backend {
  /** The guaranteed combined size in bytes of a key, its kind and an idempotency key, if limited. More may fit. */
  readonly keyBytesMax?: number;
  /** Tests whether a timer could be stored for an actor whose key exceeds `keyBytesMax`. Nothing is written. */
  canStoreTimer?(entityId: string, name: string): Promise<boolean>;
  /** The display name. */
  readonly name: string;
  /** The store as one process uses it. */
  readonly exclusive?: ExclusiveStore | undefined;
  /** The store as several nodes share it. Only a store without a clock of its own uses `clock`. */
  readonly shared?: ((clock: Clock) => SharedStore) | undefined;
}

/** The backend of a store. Its public type hides it, so that the contract can change. */
export function backendOf(store: Store): Backend {
  const backend: unknown = store?.["~engine"];
  if (typeof backend === "object" && backend !== null) return backend as Backend;
  const remedy = store instanceof Promise ? "await it first" : "use a SqliteStore, a PostgresStore or a MemoryStore";
  throw new TypeError(`The store option is not a store: ${remedy}`);
}

/** A fencing token. A commit must match all its fields, so a former owner of the shard cannot write. */
export interface Claim {
  readonly epoch: number;
  readonly id: string;
  /** How many turns the shard has stored. */
  readonly position: number;
  /** Only in a shared store: its timeline when the shard was taken. See `Lease.timeline`. */
  readonly timeline?: string | undefined;
}

/**
 * The outcome of a commit:
 *
 * - `stored`;
 * - `refused`: nothing was stored, because one of its rows is invalid;
 * - `failed`: nothing was stored, because the store cannot write at all now: for example, its disk is full;
 * - `duplicate`: nothing was stored, because one of its messages is a duplicate: a tell whose row is gone, an
 *   idempotency key that already has a record, a grant from a term that has ended, or the first turn of an actor that
 *   has a state;
 * - `fenced`: nothing was stored, because another owner has the shard;
 * - `went-back`: nothing was stored, because the store may have lost confirmed turns, as after a restart or failover;
 * - `unknown`: the outcome is not known yet; {@linkcode ExclusiveStore.settle} finds out.
 */
export type Commit =
  | { readonly kind: "stored" | "duplicate" | "fenced" | "went-back" }
  | { readonly kind: "refused" | "failed" | "unknown"; readonly error: unknown };

/** The stored data from which an actor is recovered. */
export interface Loaded {
  /** The whole state, or the one that the first events are applied to. */
  readonly state: StateRow | undefined;
  readonly snapshot: StateRow | undefined;
  /** The first page of the events after the snapshot, or after the state where there is none. */
  readonly events: readonly PositionedEvent[];
  readonly timers: readonly TimerRow[];
}

/** An event with its entity id, for projections. */
export interface RecordedEvent extends PositionedEvent {
  readonly stream: string;
}

/** A page of the history: where it ends, and whether there is more. */
export interface HistoryPage {
  readonly events: readonly RecordedEvent[];
  readonly lastId: number;
  readonly isLast: boolean;
}

/** A timer that is due. */
export interface DueTimer extends TimerRow {
  readonly stream: string;
}

/** Whether a page is the last one. All other pages reach `PAGE_ROWS` rows or `PAGE_LENGTH` characters. */
export function isLastPage(rows: readonly { readonly text: string }[]): boolean {
  if (rows.length >= PAGE_ROWS) return false;
  let length = 0;
  for (const { text } of rows) length += text.length;
  return length < PAGE_LENGTH;
}

/**
 * The storage of one shard. A read sees every commit that was confirmed before it began. A call that rejects has
 * changed nothing.
 */
export interface ShardStore extends RowStore, JobStore {
  /** For tests: whether actors are reset to their stored state after each turn. */
  readonly forgets: boolean;
  /** Whether `forgets` also applies to built-in kinds. Only the library's own tests set it. */
  readonly checksBuiltIns?: boolean;
  /** The display name. */
  readonly name: string;
  /**
   * Whether another process may have opened the store despite its lock. Only for a store that is locked to one process.
   */
  readonly isContested?: boolean;
  /** The commit records. Only in a store that can run `transaction` steps. */
  readonly marks?: CommitRecords | undefined;
  /** Stores a batch atomically. */
  commit(claim: Claim, batch: Batch): Promise<Commit>;
  /**
   * Finds out whether a commit with an unknown outcome was stored. It ends the claim's epoch, so that a delayed commit
   * can no longer succeed, and returns the epoch's final position as `endedAt`. `next` is the new claim, if the caller
   * still owned the shard.
   */
  settle(claim: Claim): Promise<{ readonly endedAt: number; readonly next: Claim | undefined }>;
  /** Reads an actor. */
  load(entityId: string): Promise<Loaded>;
  /** The next page of the events of an actor. */
  eventsAfter(entityId: string, seq: number): Promise<readonly PositionedEvent[]>;
  /** Reads the idempotency record with this id, from the table `answered`. */
  answered(entityId: string, id: string): Promise<IdempotencyRecord | undefined>;
  /** The next page of due timers, earliest first. `after` is the last timer of the previous page. */
  dueTimers(now: number, after: DueTimer | undefined): Promise<readonly DueTimer[]>;
  /** When the next timer after `now` is due. */
  nextTimerAt(now: number): Promise<number | undefined>;
  /** Reads the next page of the shard's outbox: the unhandled messages that its actors have sent, in order. */
  tells(after: TellId | undefined): Promise<readonly TellRow[]>;
  /** Counts the unfinished workflows of a kind in this shard. */
  countRuns(kind: string): Promise<RunCounts>;
  /** The next page of this shard's workflows of a kind with a status, oldest first. */
  runs(kind: string, status: UnfinishedStatus, after: ListedRun | undefined): Promise<readonly ListedRun[]>;
  /** The next `PAGE_ROWS` journals of a kind, in the order of their keys. They may include those of other shards. */
  journals(kind: string, after: string | undefined): Promise<readonly JournalKey[]>;
  /** Records that the rows of a kind's workflows in this shard are up to date. Does nothing unless the claim holds. */
  markIndexed(kind: string, claim: Claim): Promise<void>;
  /** Reads the next page of all events, and returns those of one kind, in the order in which they were stored. */
  history(kind: string, afterId: number): Promise<HistoryPage>;
  /** The id of the last event that a projection has processed. May be -1 if an import makes it start over. */
  cursor(projection: string): Promise<number>;
  /** Stores the cursor of a projection. */
  moveCursor(projection: string, id: number): Promise<void>;
  /** Purges expired idempotency records, and obsolete events and rows. */
  tidy(now: number): Promise<void>;
}

/** A projection whose progress is stored. */
export interface StoredProjection {
  /** The name that was passed to {@linkcode Entities.project}. */
  readonly name: string;
  /** Whether the store retains events of deleted or compacted actors that this projection has not processed yet. */
  readonly isHoldingBack: boolean;
}

/** The store's operations on projections, across all shards. */
export interface ProjectionStore {
  /** The projections that have a cursor, in the order of their names. */
  projections(): Promise<readonly StoredProjection[]>;
  /** Deletes the cursors of a projection, so that events are no longer retained for it. */
  forgetCursor(projection: string): Promise<void>;
  /** How many actors of a kind have a state whose first events were removed. */
  compactedActors(kind: string): Promise<number>;
  /** A page of the actors of a kind, in order from the entity id `from` on. Texts are cut at `lengthMax` characters. */
  firstStates(kind: string, from: string, lengthMax: number): Promise<readonly FirstState[]>;
}

/** The state of an actor before its first event. The text is empty if the store no longer has that. */
export interface FirstState extends Pick<StateRow, "version" | "text"> {
  readonly stream: string;
}

/**
 * A recorded version of a kind's code, in the table `release`. `text` has its defaults, as JSON; `version` counts its
 * migrations.
 */
export interface CodeVersionRow {
  readonly id: string;
  readonly version: number;
  readonly text: string;
}

/** The log of the code versions that have used a store. The log is append-only, so it needs no fencing. */
export interface CodeVersionStore {
  /** Lists a kind's code versions, by their number of migrations and then in the order in which they were added. */
  releases(kind: string): Promise<readonly CodeVersionRow[]>;
  /** Adds a code version, unless the kind has one with this id. */
  addRelease(kind: string, release: CodeVersionRow): Promise<void>;
}

/** A single-process store, which is one shard. Calls complete in the order in which they were made. */
export interface ExclusiveStore extends ShardStore, ProjectionStore, CodeVersionStore, RunStore {
  /** Takes the shard over from its previous owner. */
  claim(): Promise<Claim>;
  /**
   * Sets the one listener for imports. An import ends the current claim, so `imported` receives a new one. Loaded
   * actors may be stale afterwards.
   */
  onImport(imported: (claim: Claim) => void): void;
  /** Sets the one listener that is notified of each wait for real I/O, so that a test's clock can wait for it too. */
  onIo?(listener: ((io: Promise<unknown>) => void) | undefined): void;
  /** The next page of the keys of a kind, in their order. */
  keys(kind: string, range: KeyRange): Promise<readonly string[]>;
}

/** The valid names of `ProgressOptions`. */
export const PROGRESS_OPTIONS: KnownOptions = { call: "import() or backup()", names: ["signal", "onProgress"] };
