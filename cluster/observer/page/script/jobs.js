// @ts-check
/**
 * The overview's counts of the workflows that run, wait for their queue, or have failed for good.
 * @module
 */

/** @import { StoredKinds, TroublesDocument } from "../../stored/documents.ts" */

import { addressOf, queryOf } from "./address.js";
import { html } from "./dom.js";
import { count } from "./format.js";
import { hintOf } from "./glossary.js";
import { box, listing } from "./parts.js";
import { queueOf, SLOW_WAIT_MS, tallyOf } from "./tallies.js";

/**
 * The content of the panel; nothing if no kind has a queue, or a workflow that has ended without a result.
 * @param {TroublesDocument} troubles
 * @param {StoredKinds} known
 */
export async function drawJobs({ failed = [] }, { kinds, control, data }) {
  const mayList = control || data;
  const reads = kinds.filter(({ type }) => type === "workflow").map(async ({ name: kind, hasQueue }) => {
    const [queue, undone] = await Promise.all([
      hasQueue ? queueOf(kind) : undefined,
      mayList ? tallyOf(queryOf({ kind, status: "undone" }), SLOW_WAIT_MS) : undefined,
    ]);
    return { kind, hasQueue, queue, undone, failed: failed.find((one) => one.kind === kind)?.count ?? 0 };
  });
  const rows = (await Promise.all(reads)).filter(({ hasQueue, failed, undone }) => hasQueue || failed || undone);
  if (rows.length === 0) return [];
  const hasQueues = rows.some(({ hasQueue }) => hasQueue);
  const title = html("h2", { id: "jobs-title", title: hintOf("Jobs") }, "Jobs");
  return [
    box("header", "panel-head", title, box("p", "note", "failures are counted since each node started")),
    listing(rows, { keyOf: ({ kind }) => kind, empty: "" }, {
      Kind: ({ kind }) => html("bdi", {}, kind),
      Running: hasQueues && (({ queue }) => queue === undefined ? "–" : count(queue.running)),
      Waiting: hasQueues && (({ kind, queue }) => countLink(queue?.waiting, addressOf("queues", { kind }))),
      Failed: ({ failed }) => box("span", failed > 0 ? "tally bad" : "", count(failed)),
      Undone: mayList && (({ kind, undone }) => countLink(undone, addressOf("workflows", { kind, status: "undone" }))),
    }),
  ];
}

/**
 * @param {number | undefined} figure
 * @param {string} href
 */
function countLink(figure, href) {
  return figure === undefined ? "–" : html("a", { href }, count(figure));
}
