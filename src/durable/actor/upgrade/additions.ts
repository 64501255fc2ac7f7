/**
 * Migrations that only add to a state with events. The events that older code stored after the last whole state are
 * replayed after the migration, so it would miss what they did. One that only adds is therefore applied again after
 * them, and sees the state as that code left it.
 * @module
 */

import { fieldsIn, isWithin, type Path, pathText, valueAt } from "../../value/paths.ts";
import { copyOf, type Fields, isEqual, isFields, uncheckedText } from "../../value/storable.ts";
import { migrateState, type Migration } from "./migration.ts";
import { decodeFields, encodeSnapshot } from "../state/state_codec.ts";

/** A migration that has kept all of a state. */
export interface Addition {
  /** Its position in the list of migrations, which is the last version of the events that it must follow. */
  readonly index: number;
  readonly migration: Migration;
  /** The fields that it has added outside arrays. */
  readonly paths: readonly Path[];
}

/** The fields that a migration has added; undefined if it has also changed or removed something. */
export function addedPaths(before: Fields, after: Fields): Path[] | undefined {
  if (firstLoss(before, after, []) !== undefined) return undefined;
  const paths: Path[] = [];
  for (const [path] of fieldsIn(after)) {
    if (valueAt(before, path) === undefined && !paths.some((parent) => isWithin(path, parent))) paths.push(path);
  }
  return paths;
}

/**
 * The fields of `state` with the addition applied again; undefined if the migration converts something in this state.
 *
 * @throws {Error} If it sets a field to which the events have given another value.
 */
export function addAgain(state: object, { migration, index, paths }: Addition): Fields | undefined {
  const encoded = encodeSnapshot(state);
  if (encoded === undefined) return undefined;
  const before = decodeFields(encoded.text, encoded.links);
  const given = decodeFields(encoded.text, encoded.links);
  for (const path of paths) {
    for (const fields of [before, given]) {
      Reflect.deleteProperty(valueAt(fields, path.slice(0, -1)) ?? {}, path.at(-1)!);
    }
  }
  const after = attempt(migration, given, index);
  if (after === undefined) return undefined;
  const conflict = firstLoss(before, after, []);
  if (conflict === undefined) return after;
  // A conversion, such as a change of unit, removes the field or changes it each time. The events need none.
  const value = valueAt(after, conflict);
  const twice = valueAt(attempt(migration, copyOf(after), index), conflict);
  if (value === undefined || uncheckedText(twice) !== uncheckedText(value)) return undefined;
  throw new Error(
    `migrations[${index}].state sets ${pathText(conflict)} to another value than the current methods do for the old ` +
      "events: convert those too, with `events` in the same migration",
  );
}

/** Undefined if it fails, as one does that converts the items of an array that the current event methods have built. */
function attempt(migration: Migration, fields: Fields, index: number): Fields | undefined {
  try {
    return migrateState(migration, fields, index);
  } catch {
    return undefined;
  }
}

/** The first value of `before` that `after` does not have. It may have more fields. */
function firstLoss(before: unknown, after: unknown, path: Path): Path | undefined {
  const isAlike = Array.isArray(before)
    ? Array.isArray(after) && after.length === before.length
    : isFields(before) && isFields(after);
  if (!isAlike) return isEqual(before, after) ? undefined : path;
  for (const name of Array.isArray(before) ? before.keys() : Object.keys(before as Fields)) {
    const loss = firstLoss(valueAt(before, [name]), valueAt(after, [name]), [...path, name]);
    if (loss !== undefined) return loss;
  }
  return undefined;
}
