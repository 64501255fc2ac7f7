// @ts-check
/**
 * The actors of a kind in the order of an index, with its fields.
 * @module
 */

/** @import { ActorsDocument, StoredKind } from "../../stored/documents.ts" */
/** @typedef {NonNullable<StoredKind["indexes"]>} Indexes */
/** @typedef {ActorsDocument["actors"][number]} Listed */

import { addressOf, addressWith, queryOf } from "./address.js";
import { box, card, choiceLinks, field, filterForm, keyed, linkTo, listing, pager } from "./parts.js";
import { problemOf, readRoute } from "./requests.js";

/**
 * A link for each order in which the actors can be listed.
 * @param {URLSearchParams} query
 * @param {Indexes} indexes
 */
export function orderLinks(query, indexes) {
  const choices = [{ name: null, fields: ["key"] }, ...indexes].map(({ name, fields }) => ({
    href: addressOf("actors", { kind: query.get("kind"), index: name }),
    isChosen: name === query.get("index"),
    parts: [`By ${fields.join(", ")}`],
  }));
  return indexes.length > 0 && choiceLinks("Order", choices);
}

/**
 * A filter and a page. An index can match its first fields, and bound the next one, so the filter offers only that.
 * @param {URLSearchParams} query
 * @param {Indexes} indexes
 */
export async function indexedActors(query, indexes) {
  const { kind = "", index, reverse, after } = Object.fromEntries(query);
  const fields = indexes.find(({ name }) => name === index)?.fields ?? [];
  const asked = queryOf({ kind, index, reverse, after });
  const inputs = [];
  for (const name of fields) {
    const isMatched = query.has(`is.${name}`);
    for (const rule of isMatched ? ["is"] : ["is", "from", "below"]) {
      const value = query.get(`${rule}.${name}`) ?? "";
      if (value !== "") asked.append(rule, value);
      inputs.push(keyed(`${rule}.${name}`, field(`${name} ${rule}`, { name: `${rule}.${name}`, value })));
    }
    if (!isMatched) break;
  }
  // The filter stays in view beside a mistyped value, or the progress of a build.
  /** @type {ActorsDocument & { empty?: string }} */
  const page = await readRoute("actors", asked).catch((error) => ({ actors: [], empty: problemOf(error) }));
  const directions = [undefined, "true"].map((value) => ({
    href: addressWith({ reverse: value, after: undefined }),
    isChosen: value === reverse,
    parts: [value === undefined ? "Ascending" : "Descending"],
  }));
  const columns = fields.map((name) => [name, (/** @type {Listed} */ actor) => drawValue(actor.fields[name])]);
  const table = listing(page.actors, { keyOf: ({ key }) => key, empty: page.empty ?? "No actor matches." }, {
    Key: ({ key }) => linkTo("actor", { kind, key }, key),
    ...Object.fromEntries(columns),
  });
  return [filterForm(...inputs), card(kind, [choiceLinks("Direction", directions)], table, pager(query, page.next))];
}

/** @param {unknown} value */
function drawValue(value) {
  return value === null || value === "" ? box("span", "soft", JSON.stringify(value)) : box("bdi", "", `${value}`);
}
