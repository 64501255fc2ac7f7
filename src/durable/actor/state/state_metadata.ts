/**
 * Metadata stored with a state. It records what JSON cannot express, so that a loaded state behaves like the original.
 * @module
 */

import type { StateRow } from "../../../store/turn.ts";
import type { Path } from "../../../keyed/value/paths.ts";
import { isFields } from "../../../keyed/value/storable.ts";
import type { ObjectLinks } from "./state_codec.ts";

/** A state's metadata, stored in the `missing` column of its row. */
export interface StateMetadata extends ObjectLinks {
  /** The fields of an initial state that this state has deleted, and that must not get their defaults again. */
  readonly deleted: readonly Path[];
  /** The id of the code version whose defaults the state has; absent in rows of format 1. */
  readonly release?: string | undefined;
  /** Set if later events may add fields without a new snapshot. */
  readonly isLoose?: true | undefined;
  /** Set if no event led to this state, although its sequence number is not 0: the actor was deleted before. */
  readonly isOrigin?: true | undefined;
}

/** The text for a row's `missing`. Code that knows only format 1 reads the paths, and skips the object after them. */
export function encodeStateMetadata({ deleted, release, isLoose, isOrigin, same, bare }: StateMetadata): string {
  if ((isLoose ?? isOrigin ?? same ?? bare) === undefined && deleted.length === 0) {
    // The fast path, which most turns take.
    return release === undefined ? "" : `[{"release":"${release}"}]`;
  }
  return JSON.stringify([
    ...deleted,
    { release, isLoose, isOrigin, same, bare } satisfies Record<Exclude<keyof StateMetadata, "deleted">, unknown>,
  ]);
}

/** Caches the last parsed metadata, because consecutive rows usually have the same. */
let lastParsed: { readonly missing: string; readonly notes: StateMetadata } = { missing: "", notes: { deleted: [] } };

/** Parses the metadata of a state's row. */
export function stateMetadataOf({ missing }: StateRow): StateMetadata {
  if (missing === lastParsed.missing) return lastParsed.notes;
  const entries: unknown[] = missing === "" ? [] : JSON.parse(missing);
  return (lastParsed = { missing, notes: { ...entries.find(isFields), deleted: entries.filter(Array.isArray) } }).notes;
}
