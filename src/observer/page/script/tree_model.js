// @ts-check
/**
 * Which rows the tree of actors has: a pure function of the state and of what was chosen.
 * @module
 */

/** @import { ActorState, ObserverState } from "../../state.ts" */

import { fullness, isListed, troublesOf } from "./trouble.js";

/**
 * @typedef {"activity" | "spawned" | "busiest" | "fullest" | "restarts"} Order
 *
 * @typedef {object} Choice
 * @property {string} filter Words that a row must all have; the empty one fits all.
 * @property {boolean} troubledOnly
 * @property {Order} order
 * @property {readonly (string | undefined)[]} pinned The ids of actors whose rows must not be folded away.
 * @property {ReadonlyMap<string, boolean>} opened Which branches somebody has opened or closed.
 * @property {Map<string, number>} ranks What the order goes by, for each actor: as long as that stays, the rows keep
 *   their order, whatever their figures do. Actors that are not in it are added.
 * @property {Map<string, number>} peaks The highest figure of each actor that was seen: the next ranks.
 *
 * @typedef {object} Row
 * @property {string} key
 * @property {string | null} parent The key of the row above it in the tree.
 * @property {ActorState | null} actor `null` for a row that stands for several actors.
 * @property {number} omitted How many actors it stands for: idle ones if it is a branch, or else those not listed.
 * @property {number} level From 1.
 * @property {number} position Among its siblings, from 1.
 * @property {number} siblings
 * @property {boolean} isBranch
 * @property {boolean} isOpen
 * @property {boolean} isContext Whether it is shown only for what is below it.
 * @property {number} below How many actors are below it.
 * @property {readonly string[]} troubles
 * @property {number} troubledBelow
 * @property {number} now When the state was made, in Unix ms.
 */

/** A branch of more children starts closed: it would push everything else out of sight. */
const OPEN_CHILDREN_MAX = 24;
/** When active actors come first, a family with more idle actors than this folds them into one row. */
const IDLE_ROWS_MAX = 8;
/** The ranks of that order. An idle actor has 0. */
const [BUSY_RANK, TROUBLED_RANK] = [1, 2];

/** One actor with what was found out about it.
 * @typedef {object} Found
 * @property {ActorState} actor
 * @property {Found[]} children
 * @property {readonly string[]} troubles
 * @property {number} below
 * @property {number} troubledBelow
 * @property {boolean} fits
 * @property {boolean} isShown
 */

/**
 * The rows, from top to bottom, how many actors were looked at, and how many of them are troubled, or fit. `troubled`
 * leaves out those that "Needs attention" counts.
 * @param {ObserverState} state
 * @param {Choice} choice
 * @returns {{ rows: Row[], seen: number, troubled: number, fitting: number }}
 */
export function treeRows(state, choice) {
  const words = choice.filter.toLowerCase().split(/\s+/).filter((word) => word !== "");
  const now = state.at;
  const isNarrowed = words.length > 0 || choice.troubledOnly;
  const foldsIdle = choice.order === "activity" && !isNarrowed;
  let seen = 0;
  let troubled = 0;
  let fitting = 0;
  /** @param {readonly ActorState[]} actors @returns {Found[]} */
  const find = (actors) =>
    actors.map((actor) => {
      const children = find(actor.children);
      const troubles = troublesOf(actor, state);
      seen++;
      if (troubles.length > 0 && !isListed(actor.id)) troubled++;
      const fits = (!choice.troubledOnly || troubles.length > 0) && hasWords(actor, words);
      if (fits) fitting++;
      const found = {
        actor,
        children,
        troubles,
        below: children.reduce((sum, { below }) => sum + below + 1, actor.omitted),
        troubledBelow: children.reduce((sum, child) => sum + child.troubledBelow + Math.sign(child.troubles.length), 0),
        fits,
        isShown: fits || children.some(({ isShown }) => isShown),
      };
      if (choice.order === "activity") rankByActivity(found, choice);
      return found;
    });
  /** @type {Row[]} */
  const rows = [];
  /** @param {readonly Found[]} found @param {string | null} parent @param {number} omitted @param {number} level */
  const add = (found, parent, omitted, level) => {
    const sorted = sort(found.filter(({ isShown }) => isShown), choice);
    const idle = foldsIdle ? sorted.filter((item) => !staysVisible(item, choice)) : [];
    const folded = idle.length > IDLE_ROWS_MAX ? idle : [];
    const shown = folded.length === 0 ? sorted : sorted.filter((item) => staysVisible(item, choice));
    const left = isNarrowed ? 0 : omitted;
    const siblings = shown.length + Math.sign(folded.length) + Math.sign(left);
    for (const [index, item] of shown.entries()) addActor(item, { parent, level, position: index + 1, siblings });
    const summary = {
      parent,
      level,
      siblings,
      isContext: false,
      actor: null,
      below: 0,
      troubles: [],
      troubledBelow: 0,
    };
    // No id begins like these keys, whatever the names of actors are.
    if (folded.length > 0) {
      const key = `idle ${parent ?? ""}`;
      const isOpen = choice.opened.get(key) ?? false;
      rows.push({ ...summary, key, position: shown.length + 1, isBranch: true, isOpen, omitted: folded.length, now });
      for (const [index, item] of isOpen ? folded.entries() : []) {
        addActor(item, { parent: key, level: level + 1, position: index + 1, siblings: folded.length });
      }
    }
    if (left === 0) return;
    const key = `more ${parent ?? ""}`;
    rows.push({ ...summary, key, position: siblings, isBranch: false, isOpen: false, omitted, now });
  };
  /** @param {Found} item @param {Pick<Row, "parent" | "level" | "position" | "siblings">} place */
  const addActor = (item, place) => {
    const { actor, children, troubles, below, troubledBelow, fits } = item;
    const key = actor.id;
    const isBranch = isNarrowed ? children.some(({ isShown }) => isShown) : below > 0;
    const hasActive = foldsIdle && children.some((child) => staysVisible(child, choice));
    const startsOpen = isNarrowed || hasActive || children.length <= OPEN_CHILDREN_MAX;
    const isOpen = isBranch && (choice.opened.get(key) ?? startsOpen);
    const figures = { actor, omitted: 0, below, troubles, troubledBelow, now };
    rows.push({ ...place, ...figures, key, isBranch, isOpen, isContext: !fits });
    if (isOpen) add(children, key, actor.omitted, place.level + 1);
  };
  add(find(state.actors), null, state.actorsOmitted, 1);
  return { rows, seen, troubled, fitting };
}

/**
 * @param {ActorState} actor
 * @param {readonly string[]} words
 */
function hasWords({ id, className, status }, words) {
  if (words.length === 0) return true;
  const text = `${id} ${className} ${status}`.toLowerCase();
  return words.every((word) => text.includes(word));
}

/**
 * @param {Found[]} found
 * @param {Choice} choice
 */
function sort(found, { order, ranks, peaks }) {
  if (order === "spawned") return found;
  const weigh = { activity: undefined, busiest: total, fullest: fullest, restarts: restarts }[order];
  for (const item of found) {
    if (weigh === undefined) break;
    const [id, weight] = [item.actor.id, weigh(item)];
    peaks.set(id, Math.max(weight, peaks.get(id) ?? 0));
    if (!ranks.has(id)) ranks.set(id, weight);
  }
  return found.sort((a, b) => (ranks.get(b.actor.id) ?? 0) - (ranks.get(a.actor.id) ?? 0));
}

/**
 * An actor moves up as soon as it or an actor below it is busy or troubled, and down only after it has been quiet for
 * a whole period.
 * @param {Found} item
 * @param {Choice} choice
 */
function rankByActivity({ actor, children, troubles }, { ranks, peaks }) {
  const isBusy = actor.status !== "idle" || actor.handledPerSecond > 0;
  const own = troubles.length > 0 ? TROUBLED_RANK : isBusy ? BUSY_RANK : 0;
  const rank = Math.max(own, ...children.map(({ actor }) => peaks.get(actor.id) ?? 0));
  for (const map of [ranks, peaks]) map.set(actor.id, Math.max(rank, map.get(actor.id) ?? 0));
}

/**
 * @param {Found} item
 * @param {Choice} choice
 */
function staysVisible({ actor: { id } }, { ranks, pinned }) {
  return (ranks.get(id) ?? 0) > 0 || pinned.some((key) => key === id || key?.startsWith(`${id}/`));
}

/** @param {Found} item @returns {number} */
function total({ actor, children }) {
  return children.reduce((sum, child) => sum + total(child), actor.handledPerSecond);
}

/** @param {Found} item @returns {number} */
function fullest({ actor, children }) {
  return Math.max(fullness(actor) ?? 0, ...children.map(fullest));
}

/** @param {Found} item @returns {number} */
function restarts({ actor, children }) {
  return children.reduce((sum, child) => sum + restarts(child), actor.restarts);
}
