/**
 * Reassembles a value that an observer returns only in parts.
 * @module
 */

import type { Excerpt } from "../../observer/stored/documents.ts";

type Holder = Record<string, unknown>;

/** Reads what an excerpt omits. `readPart` gives the part at `path`, from its item or character `from`. */
export async function wholeOf(
  first: Excerpt,
  readPart: (path: readonly string[], from: number) => Promise<Excerpt>,
): Promise<Excerpt> {
  if (first.omitted.length === 0) return first;
  const root: Holder = { value: structuredClone(first.value) };
  const gaps = [...first.omitted];
  const types = [...first.types ?? []];
  for (let gap; (gap = gaps.pop()) !== undefined;) {
    const { path, from, total } = gap;
    const part = await readPart(path, from);
    const rest = part.omitted.find((cut) => cut.path.length === path.length);
    if (rest !== undefined && (rest.total !== total || rest.from <= from)) {
      throw new Error(`The ${first.id} changed while it was read in parts: try again`);
    }
    const names = ["value", ...path];
    const name = names.pop()!;
    const holder = names.reduce((parent, name) => parent[name] as Holder, root);
    holder[name] = joined(holder[name], part.value);
    gaps.push(...part.omitted);
    types.push(...part.types ?? []);
  }
  return { id: first.id, value: root["value"], omitted: [], types };
}

function joined(start: unknown, rest: unknown): unknown {
  if (typeof start === "string") return start + rest;
  return Array.isArray(start) ? start.concat(rest) : { ...start as object, ...rest as object };
}
