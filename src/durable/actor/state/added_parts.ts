/**
 * Finds the objects that a turn has added to a state, so that only those need to be searched for getters.
 * @module
 */

import { checkArray } from "../../../values/array_fields.ts";
import { isJsonPrimitive } from "../../../keyed/value/plain_copy.ts";
import { hasTags } from "../../../keyed/value/storable.ts";
import { GETTER_SCAN_LENGTH_MAX } from "../limits.ts";

/** The objects of a state, in traversal order and without duplicates. */
export type StateObjects = readonly object[];

/** Up to this many objects, a linear search is faster than building a `Set`. */
const LINEAR_SEARCH_MAX = 16;

/**
 * Lists the objects of a freshly parsed state, which have no getters. Returns undefined if the state is small or has
 * type tags.
 */
export function objectsOfParsedState(fields: object, text: string): StateObjects | undefined {
  return text.length > GETTER_SCAN_LENGTH_MAX && !hasTags(text) ? collectObjects(fields, []) : undefined;
}

// The traversals in this file use for-in, because it allocates nothing.
function collectObjects(parent: object, parts: object[]): StateObjects {
  if (Array.isArray(parent)) { for (const item of parent) collectObject(item, parts); }
  else {
    for (const name in parent) {
      if (Object.prototype.hasOwnProperty.call(parent, name)) collectObject(parent[name as keyof object], parts);
    }
  }
  return parts;
}

function collectObject(part: unknown, parts: object[]): void {
  if (typeof part !== "object" || part === null) return;
  parts.push(part);
  collectObjects(part, parts);
}

/**
 * Whether a state has the same objects as before, in the same order, and otherwise only primitives that JSON preserves.
 */
export function hasSameObjects(state: object, before: StateObjects): boolean {
  return matchObjects(state, before, 0) === before.length;
}

/** Compares the objects in `parent` with `parts` from index `at`. Returns the next index, or -1 if they differ. */
function matchObjects(parent: object, parts: StateObjects, at: number): number {
  if (Array.isArray(parent)) {
    checkArray(parent);
    for (const item of parent) if ((at = matchObject(item, parts, at)) < 0) return -1;
  } else {
    for (const name in parent) if ((at = matchObject(parent[name as keyof object], parts, at)) < 0) return -1;
  }
  return at;
}

function matchObject(part: unknown, parts: StateObjects, at: number): number {
  if (typeof part !== "object") return isJsonPrimitive(part) ? at : -1;
  if (part === null) return at;
  return part === parts[at] ? matchObjects(part, parts, at + 1) : -1;
}

/**
 * The objects of `current` that are not among those `before`, and perhaps a few that have only moved. Returns undefined
 * if `current` has an object twice.
 */
export function addedObjects(before: StateObjects, current: readonly object[]): StateObjects | undefined {
  const unmatched: object[] = [];
  let at = 0;
  for (const part of current) {
    const found = before[at] === part ? at : before.indexOf(part, at);
    if (found >= 0) at = found + 1;
    else if (unmatched.push(part) > LINEAR_SEARCH_MAX) return addedObjectsBySet(before, current);
  }
  return unmatched.every((part) => current.indexOf(part) === current.lastIndexOf(part)) ? unmatched : undefined;
}

function addedObjectsBySet(before: StateObjects, current: readonly object[]): StateObjects | undefined {
  const added = new Set(current);
  if (added.size < current.length) return undefined;
  for (const part of before) added.delete(part);
  return [...added];
}
