// @ts-check
/**
 * The counts of workflows and of queues. A count can take long, so a view does not wait for it, but draws itself again
 * when the count arrives.
 * @module
 */

/** @import { CountDocument, QueueRow } from "../../stored/documents.ts" */

import { queryOf } from "./address.js";
import { REPAIRS } from "./repair_dialog.js";
import { readRoute } from "./requests.js";

/** How long a view waits for its counts, so that fast ones appear together with it. */
const TALLY_WAIT_MS = 400;
/** A count of workflows that is slow twice in a row is repeated after this multiple of its time. */
const TALLY_PAUSE_FACTOR = 50;
/** Counts that are kept: those of the last few filters, and of the queues. */
const TALLIES_MAX = 256;

/** Emits `"counted"` when a count has arrived too late for the view that has asked for it. */
export const TALLIES = new EventTarget();

/**
 * The latest response to one query. Times are those of `performance.now()`.
 * @typedef {object} Tally
 * @property {Partial<CountDocument & { queues: QueueRow[] }>} [response]
 * @property {number} readAt When the request for that response was made.
 * @property {number} tookMs
 * @property {number} staleAt When it is read again.
 */

/** By route and query. @type {Map<string, Tally>} */
const tallies = new Map();
/** Those that the present view has asked for. @type {Set<Tally>} */
const shown = new Set();
addEventListener("hashchange", () => shown.clear());
REPAIRS.addEventListener("repaired", () => {
  tallies.clear();
  shown.clear();
});

/** When the oldest count of the present view was read. */
export function countedAt() {
  return Math.min(...Array.from(shown, ({ readAt, response }) => readAt - (response?.queues?.[0]?.countAgeMs ?? 0)));
}

/** How many workflows match a filter; undefined while that is not known. @param {URLSearchParams} filter */
export function tallyOf(filter) {
  return tallies.get(`count?${filter}`)?.response?.count;
}

/** The counts of a kind's queue; undefined while they are not known. @param {string} kind */
export function queueOf(kind) {
  return tallies.get(`queues?${queryOf({ kind })}`)?.response?.queues?.[0];
}

/** Updates {@linkcode tallyOf}, and waits a moment for that. @param {URLSearchParams} filter */
export function countWorkflows(filter) {
  return readTally("count", filter, TALLY_PAUSE_FACTOR);
}

/** Updates {@linkcode queueOf}, and waits a moment for that. @param {string} kind */
export function countQueue(kind) {
  return readTally("queues", queryOf({ kind }), 1);
}

/**
 * @param {string} route
 * @param {URLSearchParams} query
 * @param {number} pauseFactor
 */
async function readTally(route, query, pauseFactor) {
  const id = `${route}?${query}`;
  const tally = tallies.get(id) ?? { readAt: Infinity, tookMs: 0, staleAt: 0 };
  shown.add(tally);
  tallies.delete(id);
  tallies.set(id, tally);
  if (tallies.size > TALLIES_MAX) tallies.delete(tallies.keys().next().value ?? "");
  const start = performance.now();
  if (start < tally.staleAt) return;
  tally.staleAt = Infinity;
  let isLate = false;
  // If the filter is wrong or the store is away, the list says so.
  const read = readRoute(route, query).catch(() => ({})).then((response) => {
    const tookMs = performance.now() - start;
    const staleAt = isLate ? start + Math.min(tookMs, tally.tookMs) * pauseFactor : 0;
    Object.assign(tally, { response, readAt: start, tookMs, staleAt });
    if (isLate) TALLIES.dispatchEvent(new Event("counted"));
  });
  await Promise.race([read, new Promise((resolve) => setTimeout(resolve, TALLY_WAIT_MS))]);
  isLate = true;
}
