// @ts-check
/**
 * The overview's counts of the workflows that run, wait for their queue, or have failed for good.
 * @module
 */

/** @import { StoredKinds, TroublesDocument } from "../../stored/documents.ts" */

import { addressOf } from "./address.js";
import { html } from "./dom.js";
import { count } from "./format.js";
import { hintOf } from "./glossary.js";
import { box, listing } from "./parts.js";
import { queueOf } from "./tallies.js";

/**
 * The content of the panel; nothing if no kind has a queue, or a workflow that has ended without a result.
 * @param {TroublesDocument} troubles
 * @param {StoredKinds} known
 */
export function drawJobs({ recentFailures, undone }, { kinds, control, data }) {
  const mayList = control || data;
  const rows = kinds.filter(({ type }) => type === "workflow").map(({ name: kind, hasQueue }) => ({
    kind,
    hasQueue,
    queue: queueOf(kind),
    undone: undone.find((one) => one.kind === kind),
  })).filter(({ hasQueue, undone }) => hasQueue || (mayList ? undone?.count : undone?.failed));
  if (rows.length === 0) return [];
  const hasQueues = rows.some(({ hasQueue }) => hasQueue);
  const title = html("h2", { id: "jobs-title", title: hintOf("Jobs") }, "Jobs");
  return [
    box("header", "panel-head", title, box("p", "note", "failed jobs are among the undone")),
    listing(rows, { keyOf: ({ kind }) => kind, empty: "" }, {
      Kind: ({ kind }) => html("bdi", {}, kind),
      Running: hasQueues && (({ queue }) => queue === undefined ? "–" : count(queue.running)),
      Waiting: hasQueues && (({ kind, queue }) => countLink(queue?.waiting, addressOf("queues", { kind }))),
      Delayed: rows.some(({ queue }) => queue?.delayed) && (({ queue }) => queue ? count(queue.delayed ?? 0) : "–"),
      Failed: ({ kind, undone }) => {
        const tone = recentFailures.some((one) => one.kind === kind) ? "tally bad" : "";
        return undone === undefined ? "–" : box("span", tone, count(undone.failed) + (undone.isPartial ? "+" : ""));
      },
      Undone: mayList &&
        (({ kind, undone }) =>
          countLink(undone?.count, addressOf("workflows", { kind, status: "undone" }), undone?.isPartial)),
    }),
  ];
}

/**
 * @param {number | undefined} figure
 * @param {string} href
 * @param {boolean} [isPartial] Whether there may be more.
 */
function countLink(figure, href, isPartial) {
  return figure === undefined ? "–" : html("a", { href }, count(figure) + (isPartial ? "+" : ""));
}
