/**
 * The route that lists durable actors by an index.
 * @module
 */

import type { IndexRange, IndexValue } from "../../entities/spi.ts";
import { INDEX_TIMEOUT_MS } from "../limits.ts";
import { unixMs } from "../../actor/spi.ts";
import type { ReachedKind } from "./inventory.ts";
import type { Disclosure } from "./disclosure.ts";
import type { ActorsDocument } from "./documents.ts";
import { quoted, type RequestFields, RouteError } from "./query.ts";
import { parseTime, timeFormsFor } from "./times.ts";

/** The parameters of the route, besides those of its page. */
export const INDEX_NAMES: readonly string[] = ["index", "is", "from", "below", "reverse"];

/** Reads `actors.json`. */
export async function listActors(kind: ReachedKind, query: RequestFields, shown: Disclosure): Promise<ActorsDocument> {
  const index = query.required("index");
  const fields = kind.indexes?.find(({ name }) => name === index)?.fields;
  if (fields === undefined) throw new RouteError(404, `${quoted(kind.name)} has no index ${quoted(index)}`);
  // Even the order of the actors would reveal something of a hidden field, and a cursor all of it.
  shown.demandFields(fields);
  const read = async (range: Omit<IndexRange, "index">) => {
    const found = await Array.fromAsync(kind.view.entities.list(kind, { ...range, index, timeout: INDEX_TIMEOUT_MS }));
    // A deployment may have changed the index since another node has described it.
    shown.demandFields(Object.keys(found[0]?.fields ?? {}));
    return found;
  };
  const readValue = async (prefix: readonly IndexValue[], text: string): Promise<IndexValue | undefined> => {
    const field = fields[prefix.length];
    if (field === undefined) throw new RouteError(400, `The filter has more values than ${fields.join(", ")}`);
    // `null` sorts first, so the last actor shows the type of the field.
    const [last] = await read({ prefix, reverse: true, limit: 1 });
    return valueOf(text, field, last?.fields[field] ?? null);
  };
  const prefix: IndexValue[] = [];
  for (const text of query.all("is")) {
    const value = await readValue(prefix, text);
    if (value === undefined) return { actors: [] };
    prefix.push(value);
  }
  const bounds: Partial<Record<"after" | "before", IndexRange["after"]>> = {};
  for (const [name, bound] of [["from", "after"], ["below", "before"]] as const) {
    const text = query.text(name);
    if (text === undefined) continue;
    const value = await readValue(prefix, text);
    if (value !== undefined) bounds[bound] = [...prefix, value];
    else if (name === "from") return { actors: [] };
  }
  const reverse = query.flag("reverse");
  const cursor = query.text("after");
  const { limit } = query;
  if (cursor !== undefined) bounds[reverse ? "before" : "after"] = cursor;
  const found = await read({ ...bounds, prefix, reverse, limit: limit + 1 });
  const actors = found.slice(0, limit).map(({ key, fields }) => {
    return { key, fields: Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, jsonOf(value)])) };
  });
  return { actors, next: found.length > limit ? found[limit - 1]!.cursor : undefined };
}

/** Reads a text as a value of the same type as `sample`; undefined if that is `null`, and so less than the value. */
function valueOf(text: string, field: string, sample: IndexValue): IndexValue | undefined {
  if (typeof sample === "string") return text;
  const word = text.trim();
  if (word === "null") return null;
  if (sample === null) return undefined;
  const refusal = (rule: string) => new RouteError(400, `${quoted(field)} must be ${rule}, but is ${quoted(text)}`);
  if (typeof sample === "boolean") {
    if (word === "true" || word === "false") return word === "true";
    throw refusal("true or false");
  }
  if (typeof sample === "number" && word !== "" && !Number.isNaN(Number(word))) return Number(word);
  if (typeof sample === "number") throw refusal("a number");
  const time = parseTime(word, unixMs());
  if (time === undefined) throw refusal(timeFormsFor(text));
  return new Date(time);
}

function jsonOf(value: IndexValue): Exclude<IndexValue, Date> {
  if (value instanceof Date) return value.toISOString();
  return value === Infinity || value === -Infinity ? `${value}` : value;
}
