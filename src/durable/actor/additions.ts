/**
 * Migrations that only add to a state with events. The events that older code stored after the last whole state are
 * replayed after the migration, so it would miss what they did. One that only adds is therefore applied again after
 * them, and sees the state as that code left it.
 * @module
 */

import { migrateState, type Migration } from "./migration.ts";
import { fieldsIn, isWithin, type Path, valueAt } from "./paths.ts";
import { decodeFields, encodeSnapshot } from "./state_codec.ts";
import { type Fields, isFields } from "./storable.ts";

/** A migration that has kept all of a state. */
export interface Addition {
  /** Its place in the list, which is the last version of the events that it must follow. */
  readonly index: number;
  readonly migration: Migration;
  /** The fields that it has added outside arrays. */
  readonly paths: readonly Path[];
}

/** The fields that a migration has added; undefined if it has also changed or removed something. */
export function addedPaths(before: Fields, after: Fields): Path[] | undefined {
  if (!includes(after, before)) return undefined;
  const paths: Path[] = [];
  for (const [path] of fieldsIn(after)) {
    if (valueAt(before, path) === undefined && !paths.some((parent) => isWithin(path, parent))) paths.push(path);
  }
  return paths;
}

/** The fields of `state` with the addition made anew; undefined if the migration does more than add to this state. */
export function addAgain(state: object, { migration, index, paths }: Addition): Fields | undefined {
  const encoded = encodeSnapshot(state);
  if (encoded === undefined) return undefined;
  const withoutAddition = (): Fields => {
    const fields = decodeFields(encoded.text, encoded.links);
    for (const path of paths) Reflect.deleteProperty(valueAt(fields, path.slice(0, -1)) ?? {}, path.at(-1)!);
    return fields;
  };
  try {
    const after = migrateState(migration, withoutAddition(), index);
    return includes(after, withoutAddition()) ? after : undefined;
  } catch {
    // It converts the items of an array, say, of which there were none at first. Those of the events are new already.
    return undefined;
  }
}

/** Whether `whole` has all of `part`, and at most some fields more. */
function includes(whole: unknown, part: unknown): boolean {
  if (isFields(part)) return isFields(whole) && Object.keys(part).every((name) => includes(whole[name], part[name]));
  if (!Array.isArray(part)) return whole === part;
  return Array.isArray(whole) && whole.length === part.length && part.every((item, at) => includes(whole[at], item));
}
