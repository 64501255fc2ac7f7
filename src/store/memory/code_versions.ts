/**
 * The recorded versions of each kind's code, in memory.
 * @module
 */

import type { CodeVersionRow } from "../store.ts";

/** The code versions that a `MemoryStore` has recorded, by kind and in the order of `CodeVersionStore.releases`. */
export class MemoryCodeVersions {
  readonly #byKind: Map<string, readonly CodeVersionRow[]> = new Map();

  of(kind: string): readonly CodeVersionRow[] {
    return this.#byKind.get(kind) ?? [];
  }

  /** Adds a code version, unless its kind has one with this id. */
  add(kind: string, row: CodeVersionRow): void {
    const known = this.of(kind);
    if (known.some(({ id }) => id === row.id)) return;
    this.#byKind.set(kind, [...known, row].sort((a, b) => a.version - b.version));
  }
}
