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

  private constructor(indexes: KindIndexes, key: string, entries: readonly IndexEntry[]) {
    this.#indexes = indexes;
    this.#key = key;
    this.#entries = entries;
  }

  /** Reads the entries of an actor, after adding those that a build has not reached yet. */
  static async load(indexes: KindIndexes, key: string): Promise<ActorEntries> {
    await indexes.open();
    const entryErrors = indexes.incomplete.length === 0 ? undefined : await indexes.fill(key);
    const entries = indexes.all.map(async (index): Promise<IndexEntry> => {
      const entry = await indexes.store.entryOf(index, key);
      return { index, entry, values: undefined, isExcused: entry === undefined && entryErrors?.has(index) === true };
    });
    return new ActorEntries(indexes, key, await Promise.all(entries));
  }

  write(turn: Turn, state: object | undefined): Error | undefined {
    let writes: IndexWrites | undefined;
    let refusal: Error | undefined;
    for (const current of this.#entries) {
      const { index } = current;
      if (state && current.values && index.declared.isUnchanged(state, current.values)) continue;
      const values = state && index.declared.valuesIn(state);
      const entry = values && index.declared.entryOf(this.#key, values);
      if (entry instanceof Error) {
        if (!current.isExcused) refusal ??= entry;
        continue;
      }
      if (entry !== current.entry) {
        this.#indexes.changing(this.#key);
        if (values !== undefined) this.#indexes.noteTypes(index, values);
        (writes ??= this.#indexes.store.writes()).move(index, this.#key, { from: current.entry, to: entry });
      }
      current.entry = entry;
      current.values = values;
      current.isExcused = false;
    }
    turn.index = writes;
    return refusal;
  }
}
