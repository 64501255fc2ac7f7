// @ts-check
/**
 * Which node has which shards, and their latest moves.
 * @module
 */

/** @import { ObserverState, ShardMoveState, ShardsState } from "../../state.ts" */

import { byId, html, setAttribute, setText, show, svg } from "./dom.js";
import { count, dateAndTime, plural, timeOfDay, timeOrDay } from "./format.js";
import { drawNodeLink } from "./other_node.js";
import { drawLines, Table } from "./tables.js";

/** For so long after its move a shard is marked. */
const JUST_MOVED_MS = 5_000;

/**
 * The shards of one kind on one node. `arrived` are those of them that have just moved there.
 * @typedef {{
 *   kind: string, total: number, node: string | null, status: string, shards: readonly number[], arrived: number[],
 * }} Share
 */

/** The panel; it is there where the cluster has entities. */
export class Shards {
  #now = 0;
  #error = html("p", { class: "empty shards-error" }, "");
  /** @type {Table<Share>} */
  #shares = new Table({
    name: "shares",
    caption: "Shards of each kind on each node, nodes that are not up first",
    empty: "No shards.",
    keyOf: ({ kind, node }) => JSON.stringify([kind, node]),
    columns: [
      { title: "Kind", name: "kind", isHead: true, text: ({ kind }) => kind },
      {
        title: "Node",
        name: "node",
        text: ({ node }) => node ?? "These shards are not in use yet, or are moving to another node",
        draw: (cell, { node }) => node === null ? setText(cell, "free") : drawNodeLink(cell, node),
      },
      { title: "Which", name: "strip", text: ({ shards }) => numbersOf(shards), draw: drawStrip },
      {
        title: "Shards",
        name: "share number",
        text: ({ shards, total }) => `${count(shards.length)} of ${count(total)}`,
        draw: (cell, { shards, status }) => {
          setAttribute(cell, "data-status", status);
          setText(cell, count(shards.length) + (isAway(status) ? ` ${status}` : ""));
        },
      },
    ],
  });
  /** @type {Table<ShardMoveState>} */
  #moves = new Table({
    name: "moves",
    caption: "Latest shard moves, newest first",
    empty: "No moves yet. Shards move when nodes join or leave.",
    keyOf: ({ kind, from, to }) => JSON.stringify([kind, from, to]),
    columns: [
      { title: "Moved", name: "when", text: ({ at }) => timeOrDay(at, this.#now), hint: ({ at }) => dateAndTime(at) },
      { title: "Kind", name: "kind", text: ({ kind }) => kind },
      { title: "From", name: "from", text: ({ from }) => from, draw: (cell, { from }) => drawLines(cell, from) },
      { title: "To", name: "to", text: ({ to }) => to, draw: (cell, { to }) => drawLines(cell, to) },
      {
        title: "Shards",
        name: "count number",
        text: ({ shards }) => count(shards.length),
        hint: ({ shards }) => numbersOf(shards),
      },
    ],
  });

  constructor() {
    byId("shards-body").append(this.#error, this.#shares.node, this.#moves.node);
  }

  /** @param {ObserverState} state */
  update({ at, cluster, shards }) {
    show(byId("shards"), shards !== undefined);
    if (shards === undefined) return;
    this.#now = at;
    const shares = sharesOf(shards, new Map(cluster?.members.map(({ id, status }) => [id, status])), at);
    this.#shares.update(shares);
    this.#moves.update(shards.moves);
    const away = shares.reduce((sum, { status, shards }) => sum + (isAway(status) ? shards.length : 0), 0);
    const notes = [
      away > 0 && `${count(away)} on nodes that are not up`,
      shards.kindsOmitted > 0 && `${plural(shards.kindsOmitted, "more kind")} not shown`,
    ];
    setText(byId("shards-note"), notes.filter(Boolean).join(", "));
    show(this.#error, shards.error !== null);
    setText(this.#error, shards.error === null ? "" : `As of ${timeOfDay(shards.at)}. ${shards.error}`);
  }
}

/**
 * @param {ShardsState} state
 * @param {ReadonlyMap<string, string>} statuses
 * @param {number} now
 * @returns {Share[]}
 */
function sharesOf({ kinds, moves }, statuses, now) {
  const recent = moves.filter(({ at }) => now - at < JUST_MOVED_MS);
  const shares = kinds.flatMap(({ name: kind, count: total, owners }) =>
    owners.toSorted(byNode).map(({ node, shards }) => {
      const moved = new Set(recent.flatMap((move) => move.kind === kind && move.to === node ? move.shards : []));
      const status = node === null ? "free" : statuses.get(node) ?? "unknown";
      return { kind, total, node, status, shards, arrived: shards.filter((shard) => moved.has(shard)) };
    })
  );
  return shares.sort((a, b) => Number(isAway(b.status)) - Number(isAway(a.status)));
}

/**
 * By id, and the free shards last.
 * @param {{ node: string | null }} a
 * @param {{ node: string | null }} b
 */
function byNode({ node: a }, { node: b }) {
  return a === null ? 1 : b === null ? -1 : a.localeCompare(b, "en", { numeric: true });
}

/** @param {string} status */
function isAway(status) {
  return status !== "up" && status !== "free";
}

/** @param {readonly number[]} shards */
function numbersOf(shards) {
  return `Shards ${shards.join(", ")}`;
}

/**
 * Draws a strip with a cell for each shard of the kind, and fills the cells of those that the node has.
 * @param {HTMLElement} cell
 * @param {Share} share
 */
function drawStrip(cell, { total, status, shards, arrived }) {
  const strip = cell.firstElementChild ?? cell.appendChild(
    svg(
      "svg",
      { class: "strip", role: "img", preserveAspectRatio: "none" },
      svg("path"),
      svg("path", { class: "arrived" }),
    ),
  );
  setAttribute(strip, "viewBox", `0 0 ${total} 1`);
  setAttribute(strip, "data-status", status);
  setAttribute(strip, "aria-label", numbersOf(shards));
  for (const [layer, filled] of [shards, arrived].entries()) {
    setAttribute(strip.children[layer] ?? strip, "d", filled.map((shard) => `M${shard} 0h1v1h-1z`).join(""));
  }
}
