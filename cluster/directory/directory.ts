/**
 * The directory: which node hosts which actors. Only the owning node changes an entry; other nodes replicate it.
 *
 * The record of a member carries the version of its names. A node that is behind asks for the changes, so names that do
 * not change cost nothing.
 * @module
 */

import {
  type AppliedChange,
  type DirectoryChange,
  type DirectoryPage,
  type DirectoryRequest,
  isRegistrable,
  isSameActor,
  type Location,
} from "./entry.ts";
import { RelayLog } from "./relay_log.ts";

/** The entries of one node, as far as they are known here. */
interface Owned {
  readonly node: string;
  readonly uid: number;
  readonly entries: Map<string, Location>;
  /** The version fetched so far. Reset to 0 for a full refetch. */
  version: number;
  /** {@linkcode DirectoryPage.compacted} when the fetching began. */
  compacted: number;
  /** Entries from before a full refetch that no page has confirmed yet. */
  unconfirmed: Set<string>;
  /** The version reached before the refetch. Entries still unconfirmed at this version are removed. */
  confirmedAt: number;
  /** The change history, relayed to members that cannot reach the owner. */
  readonly log: RelayLog;
}

/** The local replica of all other nodes' entries. It builds requests for missing changes, but sends nothing. */
export class Directory {
  readonly #entriesMax: number;
  readonly #owners: Map<string, Owned> = new Map();
  // By name, so that a lookup does not walk through the nodes.
  readonly #hosts: Map<string, Map<string, Location>> = new Map();
  // Nodes with entries that were left out because the directory was full.
  readonly #partial: Set<string> = new Set();
  #size = 0;

  /** Creates an empty directory that takes up to `entriesMax` entries. */
  constructor(entriesMax: number) {
    this.#entriesMax = entriesMax;
  }

  /** How many entries there are. */
  get size(): number {
    return this.#size;
  }

  /**
   * The version up to which a node's entries are known, or 0. If entries were dropped because the directory was full,
   * the version is reset to 0 once there is room, which causes a refetch.
   */
  versionOf(node: string, uid: number): number {
    const owned = this.#owners.get(node);
    return owned?.uid === uid ? owned.version : 0;
  }

  /** Whether entries of a node were left out because there was no room. */
  isPartial(node: string): boolean {
    return this.#partial.has(node);
  }

  /** The request for a node's next page. */
  requestOf(node: string, uid: number): DirectoryRequest {
    const owned = this.#owners.get(node);
    if (owned?.uid !== uid) return { uid, since: 0, compacted: 0 };
    return { uid, since: owned.version, compacted: owned.compacted };
  }

  /**
   * A page of `node`'s entries, to relay to a member that cannot reach `node`. Undefined if there are no newer changes,
   * or the local copy is incomplete.
   */
  page(node: string, request: DirectoryRequest): DirectoryPage | undefined {
    const owned = this.#owners.get(node);
    if (owned === undefined || owned.uid !== request.uid || this.#partial.has(node)) return undefined;
    const page = owned.log.page(request, owned);
    return page && { ...page, node };
  }

  /** All entries for a name. */
  lookup(name: string): Location[] {
    const hosts = this.#hosts.get(name);
    return hosts === undefined ? [] : [...hosts.values()];
  }

  /** All entries. */
  *entries(): IterableIterator<Location> {
    for (const hosts of this.#hosts.values()) yield* hosts.values();
  }

  /**
   * Applies a page of the entries owned by `node`. The node must be alive, or its entries would never be removed.
   *
   * A page that does not continue from the known version is ignored; the next request covers it. During a full refetch,
   * old entries stay visible until the previous version is reached, and are then removed unless a page confirmed them.
   * Entries beyond the limit are dropped.
   *
   * Returns the changes, at most one per name.
   */
  take(node: string, page: DirectoryPage): AppliedChange[] {
    const { uid, since, version, compacted } = page;
    const owned = this.#owners.get(node);
    const isNewStart = owned === undefined || uid > owned.uid;
    if (version <= since || (isNewStart && since !== 0)) return [];
    const applied: Map<string, AppliedChange> = new Map();
    if (isNewStart) {
      for (const before of this.remove(node)) note(applied, before.name, before, "node-down");
      this.#continue(this.#own(node, uid), page, applied);
    } else {
      // A first page can arrive although later versions are known: the owner has compacted changes that this node
      // missed, so a full refetch begins. The check of `compacted` rules out a late duplicate of an earlier first page.
      const isRefetch = since === 0 && compacted > Math.max(owned.version, owned.compacted);
      if (uid < owned.uid || !(isRefetch || since === owned.version)) return [];
      if (isRefetch) startRefetch(owned);
      this.#continue(owned, page, applied);
    }
    this.#refill();
    // An entry that was added and removed in one page is no change.
    return [...applied.values()].filter(({ before, reason }) => before !== undefined || reason === "");
  }

  /** The entry of one node under a name. */
  entryOf(node: string, name: string): Location | undefined {
    return this.#owners.get(node)?.entries.get(name);
  }

  /** Removes and returns the entries of a node that is gone. */
  remove(node: string): Location[] {
    const owned = this.#owners.get(node);
    if (owned === undefined) return [];
    this.#owners.delete(node);
    this.#partial.delete(node);
    for (const name of owned.entries.keys()) this.#drop(node, name);
    this.#refill();
    return [...owned.entries.values()];
  }

  #own(node: string, uid: number): Owned {
    const unconfirmed: Set<string> = new Set();
    const owned = {
      node,
      uid,
      entries: new Map(),
      version: 0,
      compacted: 0,
      unconfirmed,
      confirmedAt: 0,
      log: new RelayLog(),
    };
    this.#owners.set(node, owned);
    return owned;
  }

  #continue(owned: Owned, page: DirectoryPage, applied: Map<string, AppliedChange>): void {
    if (page.since === 0) owned.compacted = page.compacted;
    owned.version = page.version;
    for (const change of page.changes) this.#apply(owned, change, applied);
    if (owned.version < owned.confirmedAt) return;
    // The refetch has reached the previous version. An unconfirmed entry was either removed, or changed later and will
    // come in a later page.
    for (const name of owned.unconfirmed) {
      this.#forget(owned, name, "stopped", applied);
      owned.log.add(name, owned.version, "stopped", owned.entries.size);
    }
    owned.unconfirmed.clear();
  }

  #apply(owned: Owned, change: DirectoryChange, applied: Map<string, AppliedChange>): void {
    const { name, actorType, entryUid, addedIn, reason, predecessorReason = "" } = change;
    owned.unconfirmed.delete(name);
    if (actorType === undefined) {
      this.#forget(owned, name, reason || "stopped", applied);
      return owned.log.add(name, owned.version, reason || "stopped", owned.entries.size);
    }
    if (!isRegistrable(name)) return;
    const { node, uid } = owned;
    const before = owned.entries.get(name);
    // The directory is full: nothing of this entry is kept, so that a node with endless names cannot fill the memory.
    if (before === undefined && this.#size >= this.#entriesMax) return void this.#partial.add(node);
    owned.log.add(name, owned.version, undefined, owned.entries.size);
    // A literal is much faster than a spread.
    const location = addedIn
      ? { name, node, uid, actorType, entryUid, addedIn }
      : { name, node, uid, actorType, entryUid };
    const isReplaced = before !== undefined && !isSameActor(before, location);
    if (before?.actorType === actorType && !isReplaced) return;
    owned.entries.set(name, location);
    let hosts = this.#hosts.get(name);
    if (hosts === undefined) this.#hosts.set(name, hosts = new Map());
    hosts.set(node, location);
    if (before === undefined) this.#size++;
    note(applied, name, before, isReplaced ? predecessorReason : "");
  }

  #forget({ node, entries }: Owned, name: string, reason: string, applied: Map<string, AppliedChange>): void {
    const before = entries.get(name);
    if (before === undefined) return;
    entries.delete(name);
    this.#drop(node, name);
    note(applied, name, before, reason);
  }

  #drop(node: string, name: string): void {
    const hosts = this.#hosts.get(name);
    if (hosts === undefined || !hosts.delete(node)) return;
    this.#size--;
    if (hosts.size === 0) this.#hosts.delete(name);
  }

  /**
   * Refetches dropped entries once an eighth of the capacity is free. With a smaller margin, a full directory would
   * refetch constantly.
   */
  #refill(): void {
    if (this.#partial.size === 0 || this.#size > this.#entriesMax * 7 / 8) return;
    for (const node of this.#partial) startRefetch(this.#owners.get(node)!);
    this.#partial.clear();
  }
}

/** Starts a full refetch. The node's old entries stay visible until the previous version is reached. */
function startRefetch(owned: Owned): void {
  owned.confirmedAt = Math.max(owned.confirmedAt, owned.version);
  owned.version = 0;
  owned.log.clear();
  owned.unconfirmed = new Set(owned.entries.keys());
}

/** Records a change, keeping the `before` of the first change to that name in this page. */
function note(applied: Map<string, AppliedChange>, name: string, before: Location | undefined, reason: string): void {
  const earlier = applied.get(name);
  applied.set(name, { name, before: earlier === undefined ? before : earlier.before, reason });
}
