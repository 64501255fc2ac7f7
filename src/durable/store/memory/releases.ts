/**
 * The releases of each kind's code, in memory.
 * @module
 */

import type { ReleaseRow } from "../store.ts";

/** The releases that a `MemoryStore` has recorded, by kind and in the order of `ReleaseStore.releases`. */
export class MemoryReleases {
  readonly #byKind: Map<string, readonly ReleaseRow[]> = new Map();

  of(kind: string): readonly ReleaseRow[] {
    return this.#byKind.get(kind) ?? [];
  }

  /** Adds a release, unless its kind has one with this id. */
  add(kind: string, release: ReleaseRow): void {
    const known = this.of(kind);
    if (known.some(({ id }) => id === release.id)) return;
    this.#byKind.set(kind, [...known, release].sort((a, b) => a.version - b.version));
  }
}
