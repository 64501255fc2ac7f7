// @ts-check
/**
 * Stored values as trees of text. What the server has left out of one is a link to a view of that part.
 * @module
 */

/** @import { Excerpt } from "../../stored/documents.ts" */
/** @import { Part, StoredView } from "./parts.js" */

import { addressOf, addressWith, currentAddress, queryOf } from "./address.js";
import { html } from "./dom.js";
import { count, plural } from "./format.js";
import { box, card, keyed, linkTo, viewHead } from "./parts.js";
import { readRoute } from "./requests.js";

/** Levels of a value that are unfolded at first. */
const OPEN_LEVELS = 2;
/** A part with more items than this starts folded, because it would push its siblings out of sight. */
const OPEN_ITEMS_MAX = 12;
/** Characters of the line that stands for a folded part. */
const PREVIEW_CHARS = 100;
/** The types whose values are written as in code, and need no name. */
const LITERALS = new Set(["undefined", "number", "bigint"]);

/**
 * A stored value, or why it is not shown.
 * @param {Excerpt | undefined} excerpt
 * @param {{ data: boolean }} known
 * @param {readonly string[]} [path] Where the excerpt is in its whole value.
 * @param {number} [from] The position of its first item.
 */
export function valueTree(excerpt, { data }, path = [], from = 0) {
  if (!data) {
    return box("p", "soft value", "To see stored data, pass ", box("code", "", "data: true"), " to the observer.");
  }
  if (excerpt === undefined) return box("p", "soft value", "None.");
  const { id, omitted } = excerpt;
  const cuts = new Map(omitted.map((cut) => [JSON.stringify(cut.path), cut]));
  const typeAt = typesOf(excerpt);
  const { view, query } = currentAddress();

  /**
   * @param {unknown} value
   * @param {readonly string[]} at
   * @param {Part} label
   * @returns {HTMLElement}
   */
  const draw = (value, at, label) => {
    const cut = cuts.get(JSON.stringify(at));
    const fields = { of: query.get("of") ?? view, value: id, path: JSON.stringify(at), offset: cut?.from };
    const more = cut && html("a", { href: addressOf("value", fields, query) }, `${count(cut.total - cut.from)} more…`);
    const type = typeAt(at);
    const badge = type !== undefined && !LITERALS.has(type) && box("span", "soft", `${type} `);
    if (typeof value !== "object" || value === null) {
      const text = type === undefined && typeof value === "string" ? `"${value}"` : plainText(value, type);
      const style = value === "[hidden]" ? "soft" : `is-${type === undefined ? typeof value : "object"}`;
      return box("div", "", label, badge, html("bdi", { class: style }, text), more && " ", more);
    }
    const level = at.length - path.length;
    const entries = Object.entries(value);
    const total = cut?.total ?? entries.length;
    const size = type === "Map"
      ? plural(total, "entry", "entries")
      : plural(total, Array.isArray(value) ? "item" : "field");
    if (total === 0) return box("div", "", label, badge, JSON.stringify(value));
    const children = entries.map(([place, part]) => {
      const name = level === 0 && Array.isArray(value) ? `${Number(place) + from}` : place;
      // An entry of a map is one line, unless its key needs more or it is cut short.
      const isLine = type === "Map" && part.length === 2 && typeof part[0] !== "object" &&
        !cuts.has(JSON.stringify([...at, name, "0"]));
      const title = isLine ? `${lineOf(part[0], [...at, name, "0"], typeAt)} → ` : `${name}: `;
      const titled = html("bdi", { class: "name" }, title);
      return keyed(name, isLine ? draw(part[1], [...at, name, "1"], titled) : draw(part, [...at, name], titled));
    });
    if (level === 0) return box("div", "", badge, ...children, more);
    const preview = box("span", "preview", ` ${shortened(partsOf(value, at, typeAt))}`);
    const summary = box("summary", "", label, badge, box("span", "soft", size), preview);
    const open = level < OPEN_LEVELS && total <= OPEN_ITEMS_MAX;
    return Object.assign(box("details", "", summary, box("div", "branch", ...children, more)), { open });
  };
  return box("div", "value", draw(excerpt.value, path, false));
}

/** A value in one line. @param {Excerpt | undefined} excerpt */
export function valueLine(excerpt) {
  return excerpt !== undefined && box("span", "preview", shortened(lineOf(excerpt.value, [], typesOf(excerpt))));
}

/** @typedef {(at: readonly string[]) => string | undefined} TypeAt The type that JSON lacks, of the part at a path. */

/** @param {Excerpt} excerpt @returns {TypeAt} */
function typesOf({ types = [] }) {
  const byPath = new Map(types.map(({ path, type }) => [JSON.stringify(path), type]));
  return (at) => byPath.get(JSON.stringify(at));
}

/** A value that has no parts, without quotes. @param {unknown} value @param {string | undefined} type */
function plainText(value, type) {
  return type === "undefined" ? type : type === "bigint" ? `${value}n` : `${value}`;
}

/**
 * A value as JSON, with the name of each type that JSON lacks before its data.
 * @param {unknown} value
 * @param {readonly string[]} at
 * @param {TypeAt} typeAt
 * @returns {string}
 */
function lineOf(value, at, typeAt) {
  const type = typeAt(at);
  const name = type === undefined || LITERALS.has(type) ? "" : `${type} `;
  if (typeof value === "object" && value !== null) return name + partsOf(value, at, typeAt);
  return type === undefined ? JSON.stringify(value) : name + plainText(value, type);
}

/** @param {object} value @param {readonly string[]} at @param {TypeAt} typeAt */
function partsOf(value, at, typeAt) {
  const parts = Object.entries(value).map(([name, part]) => {
    return (Array.isArray(value) ? "" : `${JSON.stringify(name)}:`) + lineOf(part, [...at, name], typeAt);
  });
  return Array.isArray(value) ? `[${parts.join()}]` : `{${parts.join()}}`;
}

/** @param {string} text */
function shortened(text) {
  return text.length > PREVIEW_CHARS ? `${text.slice(0, PREVIEW_CHARS)}…` : text;
}

/** A part of a large value. @type {StoredView} */
export async function valueView(query, known) {
  const of = query.get("of") ?? "";
  if (of !== "workflow" && of !== "actor") throw new Error("This URL does not name a workflow or an actor.");
  const target = { kind: query.get("kind") ?? "", key: query.get("key") ?? "" };
  /** @type {Excerpt} */
  const excerpt = await readRoute(of, queryOf({ of: undefined }, query));
  /** @type {string[]} */
  const path = JSON.parse(query.get("path") ?? "[]");
  const from = Number(query.get("offset"));
  const name = [excerpt.id, ...path].join(" › ");
  const start = from > 0 && html("a", { href: addressWith({ offset: undefined }) }, "Back to the start");
  const notes = [from > 0 && box("p", "note", `from ${count(from)}`), start];
  const parts = [viewHead([linkTo(of, target)]), card(name, notes, valueTree(excerpt, known, path, from))];
  return { title: `${name} of ${target.kind}/${target.key}`, parts };
}
