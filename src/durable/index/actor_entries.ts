/**
 * Maintains the index entries of a loaded actor, which are committed atomically with its state.
 * @module
 */

import type { ActorIndexEntries } from "../actor/entity_host.ts";
import type { Turn } from "../../store/turn.ts";
import type { KindIndexes, OpenIndex } from "./kind_indexes.ts";
import type { IndexWrites } from "./layout.ts";

/** An actor's entry in one index. */
interface IndexEntry {
  readonly index: OpenIndex;
  entry: string | undefined;
  /** The values of the indexed fields. Undefined until a turn has computed them. */
  values: readonly unknown[] | undefined;
  /**
   * Whether the actor already had a value that cannot be indexed when it was loaded. Such a value normally fails the
   * turn, but this actor's turns succeed, so that a message can repair it.
   */
  wasUnindexable: boolean;
}

/** The entries of one loaded actor in the indexes of its kind. See {@linkcode ActorIndexEntries}. */
export class ActorEntries implements ActorIndexEntries {
  readonly #indexes: KindIndexes;
  readonly #key: string;
  readonly #entries: readonly IndexEntry[];

  private constructor(indexes: KindIndexes, key: string, entries: readonly IndexEntry[]) {
    this.#indexes = indexes;
    this.#key = key;
    this.#entries = entries;
  }

  /** Reads an actor's index entries, after adding any that the background build has not written yet. */
  static async load(indexes: KindIndexes, key: string): Promise<ActorEntries> {
    await indexes.open();
    const entryErrors = indexes.incomplete.length === 0 ? undefined : await indexes.fill(key);
    const entries = indexes.all.map(async (index): Promise<IndexEntry> => {
      const entry = await indexes.store.entryOf(index, key);
      return {
        index,
        entry,
        values: undefined,
        wasUnindexable: entry === undefined && entryErrors?.has(index) === true,
      };
    });
    return new ActorEntries(indexes, key, await Promise.all(entries));
  }

  write(turn: Turn, state: object | undefined): Error | undefined {
    let writes: IndexWrites | undefined;
    let indexError: Error | undefined;
    for (const current of this.#entries) {
      const { index } = current;
      if (state && current.values && index.declared.isUnchanged(state, current.values)) continue;
      const values = state && index.declared.valuesIn(state);
      const entry = values && index.declared.entryOf(this.#key, values);
      if (entry instanceof Error) {
        if (!current.wasUnindexable) indexError ??= entry;
        continue;
      }
      if (entry !== current.entry) {
        this.#indexes.changing(this.#key);
        if (values !== undefined) this.#indexes.noteTypes(index, values);
        (writes ??= this.#indexes.store.writes()).move(index, this.#key, { from: current.entry, to: entry });
      }
      current.entry = entry;
      current.values = values;
      current.wasUnindexable = false;
    }
    turn.index = writes;
    return indexError;
  }
}
