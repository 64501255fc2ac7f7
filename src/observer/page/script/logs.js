// @ts-check
/**
 * Failures and dead letters: by cause, or the latest one by one.
 * @module
 */

/** @import { CauseState, DeadLetterState, FailureState, ObserverState } from "../../state.ts" */
/** @import { Column } from "./tables.js" */

import { byId, html, setAttribute, setText, show } from "./dom.js";
import { count, dateAndTime, plural, timeOrDay } from "./format.js";
import { drawLines, Table } from "./tables.js";

/** Both panels. */
export class Logs {
  /** @type {Log<FailureState>} */
  #failures;
  /** @type {Log<DeadLetterState>} */
  #letters;

  /** @param {(id: string) => void} onActor Called when somebody wants to see an actor in the tree. */
  constructor(onActor) {
    this.#failures = new Log({
      name: "failures",
      title: "Actor failures",
      empty: "No actor has failed. Failing steps of workflows appear under “Needs attention”.",
      fields: { Error: ({ error }) => error },
      onActor,
    });
    this.#letters = new Log({
      name: "letters",
      title: "Dead letters",
      empty: "No dead letters. Messages that were not handled appear here, with the reason.",
      fields: { Message: ({ type }) => type, Reason: ({ reason }) => reason },
      onActor,
    });
  }

  /** @param {ObserverState} state */
  update({ at, failures, failureCauses, deadLetters, deadLetterCauses, system }) {
    const note = system.restarts === 0 ? "" : `, ${plural(system.restarts, "restart")}`;
    this.#failures.update({ at, latest: failures, causes: failureCauses, total: system.failures, note });
    this.#letters.update({ at, latest: deadLetters, causes: deadLetterCauses, total: system.deadLetters, note: "" });
  }
}

/**
 * @template Item
 * @typedef {{
 *   at: number, latest: readonly Item[], causes: readonly CauseState<Item>[], total: number, note: string,
 * }} LogContent
 */

/**
 * One panel: two tables, and a button that chooses between them.
 * @template {{ at: number, id: string }} Item
 */
class Log {
  #name;
  /** @type {Table<CauseState<Item>>} */
  #causes;
  /** @type {Table<{ latest: Item }>} */
  #latest;
  #isByCause = true;
  /** @type {LogContent<Item>} */
  #content = { at: 0, latest: [], causes: [], total: 0, note: "" };

  /**
   * @param {{
   *   name: string, title: string, empty: string, fields: Record<string, (item: Item) => string>,
   *   onActor: (id: string) => void,
   * }} options
   */
  constructor({ name, title, empty, fields, onActor }) {
    this.#name = name;
    /** @type {Column<{ latest: Item }>} */
    const when = {
      title: "When",
      name: "when",
      text: ({ latest }) => timeOrDay(latest.at, this.#content.at),
      hint: ({ latest }) => dateAndTime(latest.at),
    };
    /** @type {Column<{ latest: Item }>} */
    const who = {
      title: "Actor",
      name: "who",
      text: ({ latest }) => latest.id,
      draw: (cell, { latest }) => drawActor(cell, latest.id, onActor),
    };
    /** @type {Column<{ latest: Item }>[]} */
    const what = Object.entries(fields).map(([title, read]) => ({
      title,
      name: title.toLowerCase(),
      text: ({ latest }) => read(latest),
      draw: (cell, { latest }) => drawLines(cell, read(latest)),
    }));
    /** @type {Column<CauseState<Item>>} */
    const times = {
      title: "Times",
      name: "count number",
      text: (cause) => count(cause.count),
      hint: (cause) => `${plural(cause.count, "time")} since ${dateAndTime(cause.firstAt)}`,
    };
    this.#causes = new Table({
      ...{ name: `${name} causes`, caption: `${title} by cause, newest cause first`, empty },
      keyOf: ({ cause }) => cause,
      columns: [{ ...when, title: "Last" }, { ...who, title: "Last actor" }, ...what, times],
    });
    this.#latest = new Table({
      ...{ name, caption: `Latest ${title.toLowerCase()}, newest first`, empty },
      keyOf: ({ latest }) => JSON.stringify(latest),
      columns: [when, who, ...what],
    });
    show(this.#latest.node, false);
    byId(`${name}-body`).append(this.#causes.node, this.#latest.node);
    byId(`${name}-by-cause`).addEventListener("click", () => {
      this.#isByCause = !this.#isByCause;
      this.update(this.#content);
    });
  }

  /** @param {LogContent<Item>} content */
  update(content) {
    const { latest, causes, total, note } = this.#content = content;
    const isByCause = this.#isByCause;
    setAttribute(byId(`${this.#name}-by-cause`), "aria-pressed", `${isByCause}`);
    show(this.#causes.node, isByCause);
    show(this.#latest.node, !isByCause);
    this.#causes.update(isByCause ? causes : []);
    this.#latest.update(isByCause ? [] : latest.map((item) => ({ latest: item })));
    const shown = isByCause ? causes.reduce((sum, { count }) => sum + count, 0) : latest.length;
    setText(byId(`${this.#name}-note`), noteOf(shown, total) + note);
  }
}

/**
 * @param {number} shown
 * @param {number} all
 */
function noteOf(shown, all) {
  if (all === 0) return "";
  return shown < all ? `latest ${count(shown)} of ${count(all)}` : count(all);
}

/**
 * A button that shows the actor in the tree.
 * @param {HTMLElement} cell
 * @param {string} id
 * @param {(id: string) => void} onActor
 */
function drawActor(cell, id, onActor) {
  let button = cell.querySelector("button");
  if (button === null) {
    button = html("button", { type: "button", class: "link" });
    button.addEventListener("click", () => onActor(button?.dataset["actor"] ?? ""));
    cell.replaceChildren(button);
  }
  if (button.dataset["actor"] === id) return;
  button.dataset["actor"] = id;
  // Where there is no room for all of it, the end is shown: it tells more.
  const start = id.lastIndexOf("/") + 1;
  button.replaceChildren(html("span", { class: "path" }, id.slice(0, start)), html("span", {}, id.slice(start)));
  setAttribute(button, "aria-label", `Show ${id} in the tree`);
}
