/**
 * Additive migrations of an event-sourced state. Events that older code stored after the last snapshot are replayed
 * after the migration, which would therefore miss their effects. So a migration that only adds fields is applied again
 * after those events, and sees the state as the older code left it.
 * @module
 */

import { fieldsIn, isWithin, type Path, pathText, valueAt } from "../../../keyed/value/paths.ts";
import { copyOf, type Fields, isEqual, isFields, uncheckedText } from "../../../keyed/value/storable.ts";
import { migrateState, type Migration } from "./migration.ts";
import { decodeFields, encodeSnapshot } from "../state/state_codec.ts";

/** An additive migration: one that neither changed nor removed any value of the state. */
export interface AdditiveMigration {
  /** The migration's index. It is reapplied after the events whose version is at most this number. */
  readonly index: number;
  readonly migration: Migration;
  /** The fields that the migration added outside arrays. */
  readonly paths: readonly Path[];
}

/** The fields that a migration has added; undefined if it has also changed or removed something. */
export function addedPaths(before: Fields, after: Fields): Path[] | undefined {
  if (firstChangedPath(before, after, []) !== undefined) return undefined;
  const paths: Path[] = [];
  for (const [path] of fieldsIn(after)) {
    if (valueAt(before, path) === undefined && !paths.some((parent) => isWithin(path, parent))) paths.push(path);
  }
  return paths;
}

/**
 * Reapplies an additive migration to `state`, and returns the new fields. Returns undefined if the migration would
 * convert an existing value.
 *
 * @throws {Error} If it sets a field to which the events have given another value.
 */
export function reapplyAddition(state: object, { migration, index, paths }: AdditiveMigration): Fields | undefined {
  const encoded = encodeSnapshot(state);
  if (encoded === undefined) return undefined;
  const before = decodeFields(encoded.text, encoded.links);
  const migrationInput = decodeFields(encoded.text, encoded.links);
  for (const path of paths) {
    for (const fields of [before, migrationInput]) {
      Reflect.deleteProperty(valueAt(fields, path.slice(0, -1)) ?? {}, path.at(-1)!);
    }
  }
  const after = tryMigration(migration, migrationInput, index);
  if (after === undefined) return undefined;
  const conflict = firstChangedPath(before, after, []);
  if (conflict === undefined) return after;
  // The migration has changed an existing value. If it removes the field, or gives another value when it runs twice, it
  // is a conversion, such as a change of unit, and must not be reapplied.
  const value = valueAt(after, conflict);
  const valueAfterSecondRun = valueAt(tryMigration(migration, copyOf(after), index), conflict);
  if (value === undefined || uncheckedText(valueAfterSecondRun) !== uncheckedText(value)) return undefined;
  throw new Error(
    `migrations[${index}].state sets ${pathText(conflict)} to another value than the current methods do for the old ` +
      "events: convert those too, with `events` in the same migration",
  );
}

/** Runs a migration. Returns undefined if it throws, as it may on items that the current event methods built. */
function tryMigration(migration: Migration, fields: Fields, index: number): Fields | undefined {
  try {
    return migrateState(migration, fields, index);
  } catch {
    return undefined;
  }
}

/** The path of the first value of `before` that is missing or different in `after`. Extra fields are ignored. */
function firstChangedPath(before: unknown, after: unknown, path: Path): Path | undefined {
  const hasSameShape = Array.isArray(before)
    ? Array.isArray(after) && after.length === before.length
    : isFields(before) && isFields(after);
  if (!hasSameShape) return isEqual(before, after) ? undefined : path;
  for (const name of Array.isArray(before) ? before.keys() : Object.keys(before as Fields)) {
    const changedPath = firstChangedPath(valueAt(before, [name]), valueAt(after, [name]), [...path, name]);
    if (changedPath !== undefined) return changedPath;
  }
  return undefined;
}
