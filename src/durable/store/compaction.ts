/**
 * What `compact()` does on every database: its options, which actors they select, and its result.
 * @module
 */

import { type KnownOptions, refuseUnknown, warnOfUnknown } from "../../internal/options/check_options.ts";
import { warn } from "../../log.ts";
import { checkKey, checkKindName, type Kind, shown } from "../common/kind.ts";
import type { ProgressOptions, ProjectionStore } from "./store.ts";
import { kindOf, OUTPUT_KIND, streamOf } from "./turn.ts";

/**
 * Options of `compact()`. It always removes what was deleted. These options limit which living actors also lose the
 * events that their snapshot covers; an actor must meet all of them. A limit that is `undefined` is a `TypeError`,
 * because leaving it out would remove more.
 *
 * An unknown option beside a limit is a `TypeError` too. Without a limit it causes a warning, and if its name resembles
 * a limit, only deleted data is removed. States, collections and the output of workflows always stay.
 */
export interface CompactOptions extends ProgressOptions {
  /** Removes only what was deleted: every living actor keeps its events. */
  readonly onlyDeleted?: boolean;
  /** Compacts only the actors or workflows of this kind. */
  readonly kind?: Kind;
  /** Compacts only the actor of `kind` that has this key. */
  readonly key?: string;
  /**
   * Compacts an actor only if all the events that it would lose happened before this time. This is not a retention
   * period: an actor has only one snapshot, so a busy one keeps its old events too.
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
  /** The first `limit` actors from the stream `from` on that have a snapshot, in their order. */
  snapshots(from: string, limit: number): Promise<readonly string[]>;
  /**
   * Makes the snapshot of each actor its base state, so that the events up to it are obsolete. It skips an actor if one
   * of those happened at `beforeMs` or later, and checks that atomically with the change.
   */
  promoteSnapshots(streams: readonly string[], beforeMs: number | undefined): Promise<void>;
}

/** The living actors whose events are to be removed. */
interface Scope {
  /** The first possible stream. The selected ones follow it without a gap. */
  readonly from: string;
  readonly includes: (stream: string) => boolean;
  readonly beforeMs: number | undefined;
}

const LIMITS = ["onlyDeleted", "kind", "key", "before"];

const OPTIONS: KnownOptions = { call: "compact()", names: [...LIMITS, "signal", "onProgress"] };

/** Unknown options that were probably meant to limit a compaction. A kind that is passed as the options has `name`. */
const LIKE_A_LIMIT = /^(only|delet|kind|key|before|older|name$)/i;

/** Actors that are compacted in one step. Their snapshots may be large. */
const ACTORS_AT_A_TIME = 100;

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
    const page = (await store.snapshots(from, ACTORS_AT_A_TIME)).filter(scope.includes);
    if (page.length === 0) return;
    const streams = page.filter((stream) => kindOf(stream) !== OUTPUT_KIND);
    if (streams.length > 0) {
      await store.promoteSnapshots(streams, scope.beforeMs);
      count += streams.length;
      options.onProgress?.(count);
    }
    // Streams have no \0, so this is the next possible one.
    from = `${page.at(-1)}\x01`;
    signal.throwIfAborted();
  }
}

/** The result of a compaction that has just ended. */
export async function compactionOf(store: ProjectionStore): Promise<Compaction> {
  const holding = (await store.projections()).filter(({ isHoldingBack }) => isHoldingBack);
  return { heldBackBy: holding.map(({ name }) => name) };
}

/** Checks the options. Returns nothing if they select no living actor. */
function scopeOf(options: CompactOptions): Scope | undefined {
  if (typeof options !== "object" || Array.isArray(options) || options instanceof Date || options instanceof Promise) {
    throw new TypeError(`Cannot compact with ${shown(options)} as the argument: pass options such as { kind, key }`);
  }
  const scope = { ...streamsOf(options), beforeMs: beforeMsOf(options) };
  if ("onlyDeleted" in options && typeof options.onlyDeleted !== "boolean") {
    throw invalid("onlyDeleted", options.onlyDeleted, "true or false");
  }
  if (LIMITS.some((name) => name in options)) {
    refuseUnknown(OPTIONS, options);
    return options.onlyDeleted ? undefined : scope;
  }
  // Programs pass larger objects for their `signal`, so other names are no error. But removed events never come back.
  const misspelt = Object.keys(options).find((name) => LIKE_A_LIMIT.test(name));
  if (misspelt === undefined) {
    warnOfUnknown(OPTIONS, options);
    return scope;
  }
  const limits = `Its limits are ${LIMITS.join(", ")}.`;
  warn(
    "unknown-option",
    `${misspelt} of compact()`,
    `compact() has no option "${misspelt}", so it removes only what was deleted. ${limits}`,
  );
  return undefined;
}

function streamsOf(options: CompactOptions): Pick<Scope, "from" | "includes"> {
  if (!("kind" in options || "key" in options)) return { from: "", includes: () => true };
  const { kind, key } = options;
  if (typeof kind !== "object" || typeof kind?.name !== "string") {
    throw invalid("kind", kind, "what entity() or workflow() has returned");
  }
  const prefix = streamOf(checkKindName(kind.name), "");
  if (!("key" in options)) return { from: prefix, includes: (stream) => stream.startsWith(prefix) };
  if (typeof key !== "string") throw invalid("key", key, "a string");
  const only = streamOf(kind.name, checkKey(key));
  return { from: only, includes: (stream) => stream === only };
}

function beforeMsOf(options: CompactOptions): number | undefined {
  if (!("before" in options)) return undefined;
  const { before } = options;
  if (before instanceof Date && !Number.isNaN(before.getTime())) return before.getTime();
  throw invalid("before", before instanceof Date ? `${before}` : before, "a valid Date");
}

function invalid(option: string, value: unknown, expected: string): TypeError {
  const text = typeof value === "function" ? "a function" : shown(value);
  return new TypeError(`Cannot compact: the option ${option} must be ${expected}, but is ${text}`);
}
