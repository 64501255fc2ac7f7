/**
 * Garbage-collects the idempotency records that a workflow step could not delete by id: those of attempts in an earlier
 * run, and of messages still in flight when the step ended.
 *
 * The id of each such record contains the step's idempotency key. After the last attempt, the workflow stores a marker
 * with that key in the `answered` table. The marker expires after a day, when late duplicates have arrived, and
 * housekeeping then deletes the records too.
 * @module
 */

import { randomUuid } from "../base/random.ts";
import { IDEMPOTENCY_RETENTION_MS, STEP_IDEMPOTENCY_RETENTION_MS } from "../keyed/limits.ts";
import type { IdempotencyRecord, IdempotencyRecordId } from "./turn.ts";

/**
 * A wildcard for `IdempotencyRecordId.stream`: selects every actor's records for the step with idempotency key `id`.
 */
export const ANY_ENTITY_ID = "";

const MARKER_PREFIX = "ended-step:";

/** Matches the id of an ended-step marker. The id of an ordinary record never matches, because it contains a space. */
const MARKER_ID = /^ended-step:([\w-]+):[\w-]+$/;

/**
 * Matches the end of the idempotency key that `AttemptSends` gives to a step's message: the step's key and a number.
 */
const STEP_RECORD_ID = / ([\w-]+) [\d.]+$/;

/** A pagination cursor over idempotency records, which are sorted by expiry time. */
export type IdempotencyCursor = readonly [until: number, entityId: string, id: string];

/** Access to the idempotency records of all shards. */
export interface IdempotencyTable {
  /** Reads the next page of records that expire by `untilMax`, and whose id starts with `prefix`. */
  page(prefix: string, untilMax: number, after: IdempotencyCursor): Promise<readonly IdempotencyCursor[]>;
  delete(records: readonly IdempotencyRecordId[]): Promise<unknown>;
}

/** Creates the marker row for an ended step or undo. Its id is random, because stores reject a duplicate id. */
export function endedStepMarker(idempotencyKey: string, now: number): IdempotencyRecord {
  const id = `${MARKER_PREFIX}${idempotencyKey}:${randomUuid()}`;
  const at = Math.floor(now);
  return { id, content: "", answer: "{}", at, until: at + IDEMPOTENCY_RETENTION_MS };
}

/** Deletes the idempotency records of steps whose end markers have expired. Call it before deleting expired rows. */
export async function purgeRecordsOfEndedSteps(table: IdempotencyTable, now: number): Promise<void> {
  const endedStepKeys = new Set<string>();
  for await (const markers of pagesOf(table, MARKER_PREFIX, { from: 0, to: now })) {
    for (const key of markers.flatMap(({ id }) => MARKER_ID.exec(id)?.[1] ?? [])) endedStepKeys.add(key);
  }
  if (endedStepKeys.size === 0) return;
  // Only the records of steps expire this late, so the scan skips the many records of clients' idempotency keys.
  const expiry = { from: now + 2 * IDEMPOTENCY_RETENTION_MS, to: now + STEP_IDEMPOTENCY_RETENTION_MS };
  for await (const records of pagesOf(table, "", expiry)) {
    const obsolete = records.filter(({ id }) => endedStepKeys.has(STEP_RECORD_ID.exec(id)?.[1] ?? ""));
    if (obsolete.length > 0) await table.delete(obsolete);
  }
}

async function* pagesOf(
  table: IdempotencyTable,
  prefix: string,
  expiry: { readonly from: number; readonly to: number },
): AsyncGenerator<IdempotencyRecordId[]> {
  for (let after: IdempotencyCursor = [Math.floor(expiry.from), "", ""];;) {
    const page = await table.page(prefix, Math.floor(expiry.to), after);
    if (page.length === 0) return;
    yield page.map(([, entityId, id]) => ({ stream: entityId, id }));
    after = page.at(-1)!;
  }
}
