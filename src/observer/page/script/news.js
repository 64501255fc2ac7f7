// @ts-check
/**
 * What screen readers announce unprompted: only changes that deserve an interruption.
 * @module
 */

/** @import { ObserverState } from "../../state.ts" */

import { byId, html } from "./dom.js";
import { count, plural } from "./format.js";

/** Failures may come in floods, so they are announced together, and at most this often. */
const FAILURES_PAUSE_MS = 10_000;
/** The characters of an error that are announced. It may contain a whole document. */
const TOLD_CHARS_MAX = 200;
/** Up to this many nodes with the same change are named. More are only counted. */
const TOLD_NAMES_MAX = 3;
/** Old news is taken away, so that nobody finds it there later. */
const LINES_MAX = 5;

/** Tells what has changed between two states. */
export class News {
  #node = byId("news");
  /** @type {ObserverState | undefined} */
  #before;
  #failuresTold = 0;
  /** By the page's clock, because the server's may be set back, and differs between servers. */
  #failuresToldAt = -Infinity;

  /** @param {ObserverState} state */
  update(state) {
    const before = this.#before;
    this.#before = state;
    if (before === undefined || state.system.failures < this.#failuresTold) {
      this.#failuresTold = state.system.failures;
    }
    if (before === undefined) return;
    for (const line of [...changesOf(before, state), ...heldSince(before, state)]) this.tell(line);
    this.#tellFailures(state);
  }

  /** @param {string} line */
  tell(line) {
    this.#node.append(html("span", {}, `${line} `));
    while (this.#node.childElementCount > LINES_MAX) this.#node.firstElementChild?.remove();
  }

  /** @param {ObserverState} state */
  #tellFailures({ system, failures }) {
    const fresh = system.failures - this.#failuresTold;
    const now = performance.now();
    if (fresh <= 0 || now - this.#failuresToldAt < FAILURES_PAUSE_MS) return;
    this.#failuresTold = system.failures;
    this.#failuresToldAt = now;
    const [last] = failures;
    const about = last === undefined ? "" : `, the latest in ${last.id}: ${startOf(last.error)}`;
    this.tell(`${plural(fresh, "new failure")}${about}.`);
  }
}

/**
 * The members whose status has changed. Many at once are only counted, or most lines would expire unheard.
 * @param {ObserverState} before
 * @param {ObserverState} after
 */
function changesOf(before, after) {
  const known = new Map(before.cluster?.members.map(({ id, status }) => [id, status]));
  const changed = after.cluster?.members.filter(({ id, status }) => known.has(id) && known.get(id) !== status) ?? [];
  return [...Map.groupBy(changed, ({ status }) => status)].flatMap(([status, members]) => {
    if (members.length > TOLD_NAMES_MAX) {
      return [`${count(members.length)} nodes ${status === "left" ? "have left" : `are ${status}`}.`];
    }
    return members.map(({ id }) => `Node ${id} ${status === "left" ? "has left" : `is ${status}`}.`);
  });
}

/**
 * The workflows that are held now and were not: they wait for a person.
 * @param {ObserverState} before
 * @param {ObserverState} after
 */
function heldSince(before, after) {
  /** @param {ObserverState} state */
  const heldIn = ({ durable }) => durable?.workflows.filter(({ status }) => status === "held") ?? [];
  const known = new Set(heldIn(before).map(({ id }) => id));
  const fresh = heldIn(after).filter(({ id }) => !known.has(id));
  if (fresh.length > TOLD_NAMES_MAX) return [`${count(fresh.length)} more workflows are held.`];
  return fresh.map(({ id, error }) => `Workflow ${startOf(id)} is held: ${startOf(error ?? "")}.`);
}

/** @param {string} error */
function startOf(error) {
  return error.length <= TOLD_CHARS_MAX ? error : `${error.slice(0, TOLD_CHARS_MAX)}…`;
}
