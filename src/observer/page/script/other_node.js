// @ts-check
/**
 * The node that the address of the page names with `?node=`. Its state comes by way of the node that serves the page.
 * @module
 */

/** @import { HistorySample, ObserverState } from "../../state.ts" */

import { byId, html, setAttribute, setText, show } from "./dom.js";
import { timeOfDay } from "./format.js";

/** The id of that node; `null` where the address names none. */
export const CHOSEN_NODE = new URLSearchParams(location.search).get("node");

/** Longer than the server waits for another node. */
const FETCH_MS = 5_000;

/** Fetches its states, and says whose they are, or why there are none. */
export class OtherNode {
  #onState;
  #isAsking = false;
  #cameAt = 0;

  /** @param {(state: ObserverState) => void} onState */
  constructor(onState) {
    this.#onState = onState;
  }

  /** Asks for one more state, unless it still waits for the last. @param {ObserverState} serving */
  async ask({ cluster, system }) {
    if (this.#isAsking) return;
    this.#isAsking = true;
    setText(byId("other-node-back"), `Back to ${cluster?.self ?? system.name}`);
    if (byId("other-node").hidden) this.#say(`Asking ${CHOSEN_NODE}.`, false);
    try {
      const state = await fetchJson("state");
      this.#cameAt = Date.now();
      this.#say(`These are the actors and metrics of ${CHOSEN_NODE}.`, false);
      this.#onState(state);
    } catch (error) {
      const since = this.#cameAt === 0 ? "" : ` Its actors and metrics are from ${timeOfDay(this.#cameAt)}.`;
      this.#say(`${error instanceof Error ? error.message : error}.${since}`, true);
    } finally {
      this.#isAsking = false;
    }
  }

  /**
   * @param {string} text
   * @param {boolean} hasFailed
   */
  #say(text, hasFailed) {
    show(byId("other-node"), true);
    setText(byId("other-node-text"), text);
    byId("other-node").classList.toggle("calm", !hasFailed);
    document.body.classList.toggle("cluster-only", hasFailed && this.#cameAt === 0);
  }
}

/**
 * The last two minutes of the node that is shown. If they cannot be read, the curves begin now.
 * @returns {Promise<HistorySample[]>}
 */
export function fetchHistory() {
  return fetchJson("history").catch(() => []);
}

/** @param {string} route */
async function fetchJson(route) {
  const query = CHOSEN_NODE === null ? "" : addressOfNode(CHOSEN_NODE);
  const response = await fetch(route + query, { signal: AbortSignal.timeout(FETCH_MS) });
  if (response.ok) return await response.json();
  // A proxy may answer with a whole page of its own.
  const isPlain = response.headers.get("content-type")?.startsWith("text/plain");
  throw new Error(isPlain ? (await response.text()).trim() : `The server has answered ${response.status}`);
}

/** Where the page shows a node. @param {string} id */
export function addressOfNode(id) {
  return `?${new URLSearchParams({ node: id })}`;
}

/**
 * Draws a link to the actors of a node.
 * @param {HTMLElement} cell
 * @param {string} id
 */
export function drawNodeLink(cell, id) {
  const link = cell.firstElementChild ?? cell.appendChild(html("a", { class: "lines", dir: "auto" }, ""));
  setText(link, id);
  setAttribute(link, "href", addressOfNode(id));
  setAttribute(link, "aria-current", id === CHOSEN_NODE ? "page" : null);
}
