/**
 * Purges expired and deleted data from a live PostgreSQL store, in small batches.
 * @module
 */

import { systemClock } from "../../base/clock.ts";
import { sleep } from "../../base/waiting/delay.ts";
import { PAGE_ROWS } from "../../keyed/limits.ts";
import { compactActors, type CompactOptions, type SnapshotStore } from "../compaction.ts";
import { type IdempotencyTable, purgeRecordsOfEndedSteps } from "../ended_steps.ts";
import { arrayOf } from "./arrays.ts";
import type { PostgresRow } from "./client.ts";
import { EPOCHS_KEPT } from "./confirmed_commits.ts";
import type { PostgresEngine } from "./engine.ts";
import * as sql from "./statements.ts";
import { shardIdOf } from "./schema/tables.ts";

/** The number of actors whose obsolete events are purged per batch. */
const PURGE_BATCH_SIZE = 100;

/** How to poll for older transactions to end. A second is enough for ordinary statements on a busy database. */
const READER_POLLING = { looks: 20, everyMs: 50 } as const;

const PURGE_ACTION = "remove expired data";

/** Runs one statement of the housekeeping. */
type RunStatement = (text: string, ...values: readonly (string | number)[]) => Promise<readonly PostgresRow[]>;

/**
 * Purges old epochs, idempotency records expired at `now`, rows of cleared collections and obsolete events. Indexes
 * find them, so the cost does not grow with live actors. Events come last, because a lagging projection may retain
 * many.
 */
export async function purgeExpired(
  engine: PostgresEngine,
  now: number,
  signal: AbortSignal | undefined,
): Promise<void> {
  const ask: RunStatement = (text, ...values) => {
    signal?.throwIfAborted();
    return engine.ask(PURGE_ACTION, text, ...values);
  };
  await ask(sql.DELETE_FORMER_OWNERS, EPOCHS_KEPT);
  await purgeRecordsOfEndedSteps(idempotencyTableOf(ask), now);
  await removeAllPages(() => ask(sql.DELETE_EXPIRED, Math.floor(now)));
  await deleteDetachedCollections(ask);
  await deleteObsoleteEvents(ask);
}

/** Replaces the events of the selected actors with their snapshots, and removes what was deleted or has expired. */
export async function compact(engine: PostgresEngine, options: CompactOptions, signal: AbortSignal): Promise<void> {
  await compactActors(snapshotsIn(engine), options, signal);
  const [now] = (await engine.ask(PURGE_ACTION, sql.NOW))[0]!;
  await purgeExpired(engine, Number(now), signal);
}

/** Waits about a second for transactions that may still see the deleted rows. Returns whether they all ended. */
export async function waitForOlderTransactions(engine: PostgresEngine): Promise<boolean> {
  const readers = async () => new Set((await engine.ask("compact", sql.LIST_OPEN_SNAPSHOTS)).map(([id]) => id));
  let earlier = await readers();
  for (let polls = 0; earlier.size > 0 && polls < READER_POLLING.looks; polls++) {
    await sleep(systemClock, READER_POLLING.everyMs);
    earlier = earlier.intersection(await readers());
  }
  return earlier.size === 0;
}

function idempotencyTableOf(ask: RunStatement): IdempotencyTable {
  return {
    page: async (prefix, untilMax, after) => {
      const rows = await ask(sql.EXPIRING_IDEMPOTENCY_RECORDS, prefix, untilMax, ...after);
      return rows.map(([until, entityId, id]) => [Number(until), `${entityId}`, `${id}`]);
    },
    delete: (records) =>
      ask(
        sql.DELETE_IDEMPOTENCY_RECORDS,
        arrayOf(records.map(({ stream: entityId }) => entityId)),
        arrayOf(records.map(({ id }) => id)),
      ),
  };
}

function snapshotsIn(engine: PostgresEngine): SnapshotStore {
  const shardId = (entityId: string) => shardIdOf(entityId, engine.shards);
  return {
    snapshots: async (from, limit) => (await engine.ask("compact", sql.SNAPSHOTS, from, limit)).map(([s]) => `${s}`),
    async promoteSnapshots(entityIds, beforeMs): Promise<void> {
      if (beforeMs === undefined) {
        await Promise.all(
          entityIds.map((entityId) => engine.change("compact", "compact", shardId(entityId), { stream: entityId })),
        );
        return;
      }
      for (const entityId of entityIds) {
        await engine.ask("compact", sql.PROMOTE_IF_OLD, shardId(entityId), entityId, beforeMs);
      }
    },
  };
}

/** Removes the obsolete events that every projection has processed. */
async function deleteObsoleteEvents(ask: RunStatement): Promise<void> {
  for (let after = ["", ""];;) {
    const page = await ask(sql.LIST_ACTORS_WITH_OBSOLETE_EVENTS, ...after, PURGE_BATCH_SIZE);
    if (page.length === 0) return;
    const actors = [0, 1].map((column) => arrayOf(page.map((row) => `${row[column]}`)));
    await removeAllPages(() => ask(sql.DELETE_OBSOLETE_EVENTS, ...actors));
    await ask(sql.DELETE_OBSOLETE, ...actors);
    after = page.at(-1)!.map(String);
  }
}

/**
 * Removes the collections that were cleared or deleted. Each statement continues after the last deleted key. Starting
 * from the beginning would scan the dead index entries again, which stay until a vacuum.
 */
async function deleteDetachedCollections(ask: RunStatement): Promise<void> {
  for (;;) {
    const ids = (await ask(sql.LIST_DETACHED_COLLECTIONS)).map(([id]) => Number(id));
    if (ids.length === 0) return;
    for (let last: PostgresRow | undefined = [ids[0], ""]; last !== undefined;) {
      const [id, key]: [number, string] = [Number(last[0]), `${last[1]}`];
      [last] = await ask(sql.DELETE_DETACHED_ITEMS, arrayOf(ids.slice(ids.indexOf(id))), id, key);
    }
    await ask(sql.DELETE_DETACHED, arrayOf(ids));
  }
}

/** Repeats a statement for as long as it removes a full page. */
async function removeAllPages(remove: () => Promise<readonly PostgresRow[]>): Promise<void> {
  while (Number((await remove())[0]?.[0]) === PAGE_ROWS);
}
