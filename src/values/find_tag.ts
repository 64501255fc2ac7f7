/**
 * Finds what a reader that knows only some types, or only JSON, cannot read in the text of a value.
 * @module
 */

import { CLASS_PREFIX } from "./classes.ts";
import { treeOfText } from "./decode.ts";
import { isTag, TAGGED, unescaped } from "./tags.ts";
import { stepOf, stepOfEntry, ValueError } from "./value_error.ts";

/** Whether `JSON.stringify` keeps the contents of the values of a type, though not the type: a `Date` becomes text. */
export function hasJsonForm(type: string): boolean {
  return /^(undefined$|Date$|URL$|Buffer$|Temporal\.)/.test(type);
}

/**
 * The first part of a text whose type is not readable, as in `items[2].at has the type Date`; `undefined` if there is
 * none. It constructs no object.
 */
export function findTag(text: string | undefined, isReadable: (type: string) => boolean): string | undefined {
  return text?.[0] === TAGGED ? findIn(treeOfText(text), isReadable)?.message : undefined;
}

function findIn(tree: unknown, isReadable: (type: string) => boolean): ValueError | undefined {
  if (typeof tree !== "object" || tree === null) return undefined;
  for (const [name, part] of Array.isArray(tree) ? tree.entries() : Object.entries(tree)) {
    const type = typeof name === "string" && isTag(name) ? name.slice(1) : undefined;
    if (type !== undefined && !isReadable(type)) return new ValueError(describe(type, part));
    const found = type === "Map" ? findInEntries(part, isReadable) : findIn(part, isReadable);
    if (found === undefined) continue;
    if (type === undefined) ValueError.within(found, stepOf(typeof name === "string" ? unescaped(name) : name));
    return found;
  }
  return undefined;
}

function findInEntries(entries: unknown[][], isReadable: (type: string) => boolean): ValueError | undefined {
  for (const [at, [key, value]] of entries.entries()) {
    const inKey = findIn(key, isReadable);
    const found = inKey ?? findIn(value, isReadable);
    if (found !== undefined) return ValueError.within(found, stepOfEntry(key, at, found === inKey)) as ValueError;
  }
  return undefined;
}

function describe(type: string, data: unknown): string {
  if (type === "undefined" || type === "number") return `is ${type === "number" ? data : type}`;
  return type === "bigint" ? "is a bigint" : `is an object of the class ${type.replace(CLASS_PREFIX, "")}`;
}
