/**
 * The entries of a loaded actor, which change in the same turn as its state.
 * @module
 */

import type { Entries } from "../actor/entity_host.ts";
import type { Turn } from "../store/turn.ts";
import type { KindIndexes, OpenIndex } from "./kind_indexes.ts";
import type { IndexWrites } from "./layout.ts";

/** An actor's entry in one index. */
interface IndexEntry {
  readonly index: OpenIndex;
  entry: string | undefined;
  /** The values of the entry, once they are known. */
  values: readonly unknown[] | undefined;
  /** Whether it had a wrong value before there was an index. It keeps working, so that it can be repaired. */
  isExcused: boolean;
}

/** The entries of one loaded actor in the indexes of its kind. See {@linkcode Entries}. */
export class ActorEntries implements Entries {
  readonly #indexes: KindIndexes;
  readonly #key: string;
  readonly #entries: readonly IndexEntry[];

  private constructor(indexes: KindIndexes, key: string, places: readonly IndexEntry[]) {
    this.#indexes = indexes;
    this.#key = key;
    this.#entries = places;
  }

  /** Reads the entries of an actor, after adding those that a build has not reached yet. */
  static async load(indexes: KindIndexes, key: string): Promise<ActorEntries> {
    await indexes.open();
    const misfits = indexes.incomplete.length === 0 ? undefined : await indexes.fill(key);
    const places = indexes.all.map(async (index): Promise<IndexEntry> => {
      const entry = await indexes.store.entryOf(index, key);
      return { index, entry, values: undefined, isExcused: entry === undefined && misfits?.has(index) === true };
    });
    return new ActorEntries(indexes, key, await Promise.all(places));
  }

  write(turn: Turn, state: object | undefined): Error | undefined {
    let writes: IndexWrites | undefined;
    let refusal: Error | undefined;
    for (const place of this.#entries) {
      const { index } = place;
      if (state && place.values && index.declared.isUnchanged(state, place.values)) continue;
      const values = state && index.declared.valuesIn(state);
      const entry = values && index.declared.entryOf(this.#key, values);
      if (entry instanceof Error) {
        if (!place.isExcused) refusal ??= entry;
        continue;
      }
      if (entry !== place.entry) {
        this.#indexes.changing(this.#key);
        if (values !== undefined) this.#indexes.noteTypes(index, values);
        (writes ??= this.#indexes.store.writes()).move(index, this.#key, { from: place.entry, to: entry });
      }
      place.entry = entry;
      place.values = values;
      place.isExcused = false;
    }
    turn.index = writes;
    return refusal;
  }
}
