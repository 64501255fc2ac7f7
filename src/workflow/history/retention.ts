/**
 * How long a workflow that has ended stays in the store, and what its deletion leaves behind.
 * @module
 */

import { CinemaError } from "../../base/cinema_error.ts";
import { refuseText } from "../../base/options/check_number.ts";
import { IDEMPOTENCY_RETENTION_MS } from "../../keyed/limits.ts";
import type { IdempotencyRecord } from "../../store/turn.ts";
import { CLOCK_SKEW_MS, KEEP_MIN_MS } from "../limits.ts";
import { type HistoryView, phaseOf, willBeUndone } from "./lifecycle.ts";

/**
 * The id of the row that marks a deleted workflow in the idempotency table. The row lasts a day. During that time,
 * `result()` throws instead of waiting for a new start.
 */
export const TOMBSTONE_ID = "deleted";

/** The retention period of an ended workflow in milliseconds, by status. */
export type RetentionPeriods = Readonly<Record<"done" | "undone", number>>;

/** Returns the option `keep`, or throws if it is invalid. */
export function checkKeep(kind: string, keep: number | RetentionPeriods | undefined): RetentionPeriods | undefined {
  if (keep === undefined) return undefined;
  if (typeof keep !== "object" || keep === null) return { done: checkPeriod(kind, "keep", keep), undone: keep };
  if (Object.keys(keep).sort().join() !== "done,undone") {
    throw new RangeError(
      `Cannot host "${kind}": keep must be a number or { done, undone }, but has { ${Object.keys(keep).join(", ")} }`,
    );
  }
  return { done: checkPeriod(kind, "keep.done", keep.done), undone: checkPeriod(kind, "keep.undone", keep.undone) };
}

/**
 * Returns how long an ended workflow is kept, in ms. If an earlier run of the key has failed, a successful run is kept
 * at least until that failure would have expired, because its history has the record of the failure.
 */
export function retentionMsOf(history: HistoryView, keep: RetentionPeriods | undefined): number | undefined {
  if (keep === undefined || willBeUndone(history)) return keep?.undone;
  const failed = history.failedRuns?.at(-1);
  return Math.max(keep.done, failed === undefined ? 0 : failed.endedAt + keep.undone - history.endedAt!);
}

function checkPeriod(kind: string, name: string, keep: number): number {
  refuseText(`${name} (in ms)`, keep);
  if (typeof keep === "number" && keep >= KEEP_MIN_MS) return keep;
  throw new RangeError(
    `Cannot host "${kind}": ${name} must be at least ${KEEP_MIN_MS} ms, so that callers get the result, ` +
      `but is ${keep}`,
  );
}

/**
 * The row that records a deletion. Its `at` lies after the expiry of any earlier tombstone, so that the store
 * overwrites the earlier row.
 */
export function tombstoneOf(now: number): IdempotencyRecord {
  const until = Math.floor(now) + IDEMPOTENCY_RETENTION_MS;
  return { id: TOMBSTONE_ID, content: "", answer: "{}", at: until + CLOCK_SKEW_MS, until };
}

/**
 * The error that `result()` throws for a deleted workflow. It is not a `Rejection`, because the workflow may have
 * succeeded.
 */
export function deletedError(entityId: string): CinemaError {
  return new CinemaError(
    `Cannot wait for the result of /${entityId}: it was deleted. To use the key again, start it first`,
  );
}

/** Whether the entries of a history were removed. Earlier releases did not set `isForgotten`. */
export function wasForgotten(history: HistoryView): boolean {
  const { isForgotten, entries, step } = history;
  return isForgotten ?? (phaseOf(history) === "ended" && entries.length === 0 && step !== undefined);
}
