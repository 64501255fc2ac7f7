// @ts-check
/**
 * The counts above a list. A count takes longer the more workflows there are, so the list does not wait for it.
 * @module
 */

/** @import { QueueRow } from "../../stored/documents.ts" */

import { REPAIRS } from "./repair_dialog.js";
import { readRoute } from "./requests.js";

/** How long a list waits for its counts. A later drawing shows those that have come meanwhile. */
const TALLY_WAIT_MS = 400;
/** How long a drawing waits for a queue, whose node may be away, or for a count that is all it has to show. */
export const SLOW_WAIT_MS = 3_000;
/** A count is repeated after this multiple of its time. */
const TALLY_PAUSE_FACTOR = 50;
/** Counts that are kept: those of the last few filters. */
const TALLIES_MAX = 64;

/** By filter. @type {Map<string, { count?: number, staleAt: number }>} */
const tallies = new Map();
REPAIRS.addEventListener("repaired", () => tallies.clear());

/**
 * How many workflows match a filter; undefined while that is not known.
 * @param {URLSearchParams} filter
 * @param {number} [waitMs]
 */
export async function tallyOf(filter, waitMs = TALLY_WAIT_MS) {
  const tally = tallies.get(`${filter}`) ?? { staleAt: 0 };
  tallies.set(`${filter}`, tally);
  if (tallies.size > TALLIES_MAX) tallies.delete(tallies.keys().next().value ?? "");
  const start = performance.now();
  if (start >= tally.staleAt) {
    tally.staleAt = Infinity;
    // If the filter is wrong or the store is away, the list says so.
    const read = readRoute("count", filter).catch(() => ({})).then(({ count }) => {
      const tookMs = performance.now() - start;
      Object.assign(tally, { count, staleAt: tookMs < TALLY_WAIT_MS ? 0 : start + tookMs * TALLY_PAUSE_FACTOR });
    });
    await Promise.race([read, new Promise((resolve) => setTimeout(resolve, waitMs))]);
  }
  return tally.count;
}

/**
 * The counts of a kind's queue; undefined if it does not answer in time.
 * @param {string} kind
 * @returns {Promise<QueueRow | undefined>}
 */
export function queueOf(kind) {
  const read = readRoute("queues", new URLSearchParams({ kind })).then(({ queues }) => queues[0], () => undefined);
  return Promise.race([read, new Promise((resolve) => setTimeout(resolve, SLOW_WAIT_MS))]);
}
