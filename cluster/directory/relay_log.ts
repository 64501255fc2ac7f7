/**
 * Passes on the names of a node to members that cannot reach it.
 * @module
 */

import { partitionPoint } from "../../src/actor/spi.ts";
import type { DirectoryChange, DirectoryPage, DirectoryRequest, Location } from "./entry.ts";
import { HEARD_REMOVALS_MAX, PAGE_MAX } from "./limits.ts";

/**
 * The ordered log of another node's changes, kept to relay them to members that cannot reach the owner. It holds only
 * names and versions; the entries are in the directory.
 */
export class RelayLog {
  // The changed names, and the versions of their pages. A later change to a name supersedes earlier ones.
  #names: string[] = [];
  #versions: number[] = [];
  // Why names were removed.
  readonly #removed: Map<string, string> = new Map();
  // The version of the newest removal that was forgotten here.
  #compacted = 0;

  /** Logs a change. `reason` is set for a removal; `size` is the owner's number of entries. */
  add(name: string, version: number, reason: string | undefined, size: number): void {
    this.#names.push(name);
    this.#versions.push(version);
    this.#removed.delete(name);
    if (reason !== undefined) this.#removed.set(name, reason);
    // Compaction scans the whole log, so let the log double first. That keeps the amortized cost constant.
    if (this.#names.length > 2 * (size + HEARD_REMOVALS_MAX)) this.#compact();
  }

  /** Empties the log for a full refetch. */
  clear(): void {
    this.#names = [];
    this.#versions = [];
    this.#removed.clear();
    this.#compacted = 0;
  }

  /**
   * The changes since a version, as the owner would send them, or undefined if there are none. `known` is the local
   * replica: its version, its entries, and the owner's compaction point when fetching began.
   */
  page(
    { uid, since, compacted, until = Infinity }: DirectoryRequest,
    known: { readonly version: number; readonly compacted: number; readonly entries: ReadonlyMap<string, Location> },
  ): DirectoryPage | undefined {
    const end = Math.min(until, known.version);
    const forgotten = Math.max(this.#compacted, known.compacted);
    if (since >= end || forgotten > end) return undefined;
    const from = since < forgotten && compacted < forgotten ? 0 : since;
    const names: Set<string> = new Set();
    let at = this.#firstAfter(from);
    let version = from;
    // The changes of one version go into one page: their order is not known.
    while (at < this.#names.length && version < end) {
      const next = this.#firstAfter(this.#versions[at]!);
      if (names.size > 0 && names.size + next - at > PAGE_MAX) break;
      version = Math.min(end, this.#versions[at]!);
      for (; at < next; at++) names.add(this.#names[at]!);
    }
    if (at === this.#names.length) version = end;
    const changes = [...names].map((name) => this.#changeOf(name, known.entries.get(name)));
    return { uid, since: from, version, changes, compacted: forgotten };
  }

  #changeOf(name: string, entry: Location | undefined): DirectoryChange {
    if (entry === undefined) {
      return { name, actorType: undefined, entryUid: 0, reason: this.#removed.get(name) ?? "stopped" };
    }
    const { actorType, entryUid, addedIn } = entry;
    return { name, actorType, entryUid, reason: "", ...addedIn && { addedIn } };
  }

  /** Drops superseded changes and the oldest removals. */
  #compact(): void {
    const last = new Map(this.#names.map((name, at) => [name, at]));
    let surplus = this.#removed.size - HEARD_REMOVALS_MAX;
    const kept = [...last].sort(([, a], [, b]) => a - b).filter(([name, at]) => {
      if (!this.#removed.has(name) || surplus <= 0) return true;
      surplus--;
      this.#removed.delete(name);
      this.#compacted = this.#versions[at]!;
      return false;
    });
    this.#versions = kept.map(([, at]) => this.#versions[at]!);
    this.#names = kept.map(([name]) => name);
  }

  #firstAfter(version: number): number {
    return partitionPoint(this.#versions, (logged) => logged <= version);
  }
}
