/**
 * The database-independent part of `compact()`: validating options, selecting actors, and building the result.
 * @module
 */

import { type KnownOptions, refuseUnknown } from "../base/options/check_options.ts";
import { checkKey, checkKindName, type Kind, shown } from "../keyed/kind.ts";
import type { ProgressOptions, ProjectionStore } from "./store.ts";
import { OUTPUT_KIND } from "./turn.ts";
import { entityIdOf, kindOf } from "../keyed/entity_id.ts";

/**
 * Options for {@linkcode SqliteStore.compact} and {@linkcode PostgresStore.compact}. Compaction always purges deleted
 * data. With `before` or `onlyDeleted: false`, existing actors also lose the events that their snapshots cover. The
 * filters here narrow that to the actors that match all of them. Setting a filter to `undefined` throws a `TypeError`,
 * because ignoring it would remove more data.
 *
 * States, collections and workflow output are always kept.
 */
export interface CompactOptions extends ProgressOptions {
  /**
   * Whether to purge only deleted data, so that existing actors keep all their events.
   *
   * @default {true, unless `before` is set}
   */
  readonly onlyDeleted?: boolean;
  /**
   * Removes old events only from the actors or workflows of this kind.
   *
   * @default {all kinds}
   */
  readonly kind?: Kind;
  /**
   * Removes old events only from the actor of `kind` that has this key.
   *
   * @default {all keys}
   */
  readonly key?: string;
  /**
   * Removes the old events of each actor for which all of them happened before this time. This is not a retention
   * period: an actor has only one snapshot, so a busy one keeps its old events too.
   *
   * @default {no limit}
   */
  readonly before?: Date;
}

/** The result of a compaction. */
export interface Compaction {
  /**
   * The projections that have not processed some events yet, which were therefore kept. Let them catch up, or retire
   * them with {@linkcode Entities.retireProjection}, and compact again.
   */
  readonly heldBackBy: readonly string[];
}

/** The part of a compaction that differs between databases. */
export interface SnapshotStore {
  /** The first `limit` actors from the entity id `from` on that have a snapshot, in their order. */
  snapshots(from: string, limit: number): Promise<readonly string[]>;
  /**
   * Makes the snapshot of each actor its base state, so that the events up to it are obsolete. It skips an actor if one
   * of those happened at `beforeMs` or later, and checks that atomically with the change.
   */
  promoteSnapshots(entityIds: readonly string[], beforeMs: number | undefined): Promise<void>;
}

/** The existing actors whose events are to be removed. */
interface CompactionScope {
  /** The lower bound of the selected entity ids, which form a contiguous range. */
  readonly from: string;
  readonly includes: (entityId: string) => boolean;
  readonly beforeMs: number | undefined;
}

const COMPACT_OPTIONS: KnownOptions = {
  call: "compact()",
  names: ["onlyDeleted", "kind", "key", "before", "signal", "onProgress"],
};

/** The batch size of a compaction. It is small because snapshots may be large. */
const COMPACTION_BATCH_SIZE = 100;

/**
 * Makes obsolete the events that snapshots cover, for the actors that the options select.
 *
 * @throws {TypeError | RangeError} If an option is invalid. Nothing has changed then.
 */
export async function compactActors(store: SnapshotStore, options: CompactOptions, signal: AbortSignal): Promise<void> {
  const scope = scopeOf(options);
  signal.throwIfAborted();
  if (scope === undefined) return;
  let count = 0;
  for (let { from } = scope;;) {
    const page = (await store.snapshots(from, COMPACTION_BATCH_SIZE)).filter(scope.includes);
    if (page.length === 0) return;
    const entityIds = page.filter((entityId) => kindOf(entityId) !== OUTPUT_KIND);
    if (entityIds.length > 0) {
      await store.promoteSnapshots(entityIds, scope.beforeMs);
      count += entityIds.length;
      options.onProgress?.(count);
    }
    // Entity ids cannot contain `\0`, so appending `\x01` gives the smallest id after this page.
    from = `${page.at(-1)}\x01`;
    signal.throwIfAborted();
  }
}

/** The result of a compaction that has just ended. */
export async function compactionResultOf(store: ProjectionStore): Promise<Compaction> {
  const holding = (await store.projections()).filter(({ isHoldingBack }) => isHoldingBack);
  return { heldBackBy: holding.map(({ name }) => name) };
}

/** Validates the options. Returns `undefined` if only deleted data is to be purged. */
function scopeOf(options: CompactOptions): CompactionScope | undefined {
  refuseUnknown(COMPACT_OPTIONS, options);
  const scope = { ...entityIdsOf(options), beforeMs: beforeMsOf(options) };
  if ("onlyDeleted" in options && typeof options.onlyDeleted !== "boolean") {
    throw invalidOptionError("onlyDeleted", options.onlyDeleted, "true or false");
  }
  const { onlyDeleted = scope.beforeMs === undefined } = options;
  return onlyDeleted ? undefined : scope;
}

function entityIdsOf(options: CompactOptions): Pick<CompactionScope, "from" | "includes"> {
  if (!("kind" in options || "key" in options)) return { from: "", includes: () => true };
  const { kind, key } = options;
  if (typeof kind !== "object" || typeof kind?.name !== "string") {
    throw invalidOptionError("kind", kind, "what entity() or workflow() has returned");
  }
  const prefix = entityIdOf(checkKindName(kind.name), "");
  if (!("key" in options)) return { from: prefix, includes: (entityId) => entityId.startsWith(prefix) };
  if (typeof key !== "string") throw invalidOptionError("key", key, "a string");
  const selectedId = entityIdOf(kind.name, checkKey(key));
  return { from: selectedId, includes: (entityId) => entityId === selectedId };
}

function beforeMsOf(options: CompactOptions): number | undefined {
  if (!("before" in options)) return undefined;
  const { before } = options;
  if (before instanceof Date && !Number.isNaN(before.getTime())) return before.getTime();
  throw invalidOptionError("before", before instanceof Date ? `${before}` : before, "a valid Date");
}

function invalidOptionError(option: string, value: unknown, expected: string): TypeError {
  const text = typeof value === "function" ? "a function" : shown(value);
  return new TypeError(`Cannot compact: the option ${option} must be ${expected}, but is ${text}`);
}
