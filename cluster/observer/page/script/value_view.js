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

/**
 * A stored value, or why it is not shown.
 * @param {Excerpt | undefined} excerpt
 * @param {{ data: boolean }} known
 * @param {readonly string[]} [path] Where the excerpt is in its whole value.
 * @param {number} [from] The place of its first item.
 */
export function valueTree(excerpt, { data }, path = [], from = 0) {
  if (!data) {
    return box("p", "soft value", "Not shown. Stored data needs the observer's option ", box("code", "", "data"), ".");
  }
  if (excerpt === undefined) return box("p", "soft value", "None.");
  const { id, omitted } = excerpt;
  const cuts = new Map(omitted.map((cut) => [JSON.stringify(cut.path), cut]));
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
    if (typeof value !== "object" || value === null) {
      const text = typeof value === "string" ? `"${value}"` : `${value}`;
      const type = value === "[hidden]" ? "soft" : `is-${typeof value}`;
      return box("div", "", label, html("bdi", { class: type }, text), more && " ", more);
    }
    const level = at.length - path.length;
    const entries = Object.entries(value);
    const total = cut?.total ?? entries.length;
    const size = Array.isArray(value) ? plural(total, "item") : plural(total, "field");
    if (total === 0) return box("div", "", label, JSON.stringify(value));
    const children = entries.map(([place, part]) => {
      const name = level === 0 && Array.isArray(value) ? `${Number(place) + from}` : place;
      return keyed(name, draw(part, [...at, name], html("bdi", { class: "name" }, `${name}: `)));
    });
    if (level === 0) return box("div", "", ...children, more);
    const preview = box("span", "preview", ` ${previewOf(value)}`);
    const summary = box("summary", "", label, box("span", "soft", size), preview);
    const open = level < OPEN_LEVELS && total <= OPEN_ITEMS_MAX;
    return Object.assign(box("details", "", summary, box("div", "branch", ...children, more)), { open });
  };
  return box("div", "value", draw(excerpt.value, path, false));
}

/** A value in one line. @param {Excerpt | undefined} excerpt */
export function valueLine(excerpt) {
  return excerpt !== undefined && box("span", "preview", previewOf(excerpt.value));
}

/** @param {unknown} value */
function previewOf(value) {
  const text = JSON.stringify(value);
  return text.length > PREVIEW_CHARS ? `${text.slice(0, PREVIEW_CHARS)}…` : text;
}

/** A part of a large value. @type {StoredView} */
export async function valueView(query, known) {
  const of = query.get("of") ?? "";
  if (of !== "workflow" && of !== "actor") throw new Error("This address names no workflow or actor.");
  const target = { kind: query.get("kind") ?? "", key: query.get("key") ?? "" };
  /** @type {Excerpt} */
  const excerpt = await readRoute(of, queryOf({ of: undefined }, query));
  /** @type {string[]} */
  const path = JSON.parse(query.get("path") ?? "[]");
  const from = Number(query.get("offset"));
  const name = [excerpt.id, ...path].join(" › ");
  const start = from > 0 && html("a", { href: addressWith({ offset: undefined }) }, "Back to its start");
  const notes = [from > 0 && box("p", "note", `from ${count(from)}`), start];
  const parts = [viewHead([linkTo(of, target)]), card(name, notes, valueTree(excerpt, known, path, from))];
  return { title: `${name} of ${target.kind}/${target.key}`, parts };
}
