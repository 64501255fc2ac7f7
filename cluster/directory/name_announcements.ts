/**
 * The names that were registered or given up lately. They travel ahead of messages, so a node knows which of its
 * entries are out of date before it has fetched the changes. `cluster.proto` calls an announcement `Handover`.
 * @module
 */

import type { Location } from "./entry.ts";
import { ANNOUNCED_NAMES_MAX, ANNOUNCED_NODES_MAX, DROPPED_NODES_MAX } from "./limits.ts";

/** The last known registration of a name on one node. */
export interface NameAnnouncement extends Omit<Location, "actorType"> {
  readonly addedIn: number;
  /** Why the registration has ended. Empty while it lasts. */
  readonly reason: string;
}

/**
 * The recent announcements that a node knows: the last registration of a name on each node, and whether it has ended.
 * They are numbered, so that each connection can remember up to which one its peer has been told.
 */
export class NameAnnouncements {
  /** By name, least recently changed first. */
  readonly #names: Map<string, { readonly announcement: NameAnnouncement; readonly number: number }[]> = new Map();
  /** The names, from the next to be dropped. A new iterator would first skip all that were dropped before. */
  #oldest: Iterator<string> | undefined;
  /** For each node, the latest of its announcements that was dropped to make room. */
  readonly #dropped: Map<string, NameAnnouncement> = new Map();
  #last = 0;

  /** The number of the last announcement; 0 before the first. */
  get last(): number {
    return this.#last;
  }

  /** Records an announcement, unless a later one of that name and node is known. Returns whether it was new. */
  add(announcement: NameAnnouncement): boolean {
    const { name, node } = announcement;
    const all = this.#names.get(name);
    if (all === undefined) {
      this.#names.set(name, [{ announcement, number: ++this.#last }]);
      if (this.#names.size > ANNOUNCED_NAMES_MAX) this.#dropName((this.#oldest ??= this.#names.keys()).next().value);
      return true;
    }
    const known = all.find((one) => one.announcement.node === node);
    if (known !== undefined && !isLater(announcement, known.announcement)) return false;
    const others = all.filter((one) => one !== known);
    if (others.length === ANNOUNCED_NODES_MAX) this.#noteDropped(others.pop()!.announcement);
    this.#names.delete(name);
    this.#names.set(name, [{ announcement, number: ++this.#last }, ...others]);
    // An idle iterator keeps all earlier hash tables of its map in memory.
    this.#oldest = undefined;
    return true;
  }

  #dropName(name: string): void {
    for (const { announcement } of this.#names.get(name)!) this.#noteDropped(announcement);
    this.#names.delete(name);
  }

  #noteDropped(announcement: NameAnnouncement): void {
    const latest = this.#dropped.get(announcement.node);
    if (latest === undefined || isLater(announcement, latest)) this.#dropped.set(announcement.node, announcement);
    if (this.#dropped.size > DROPPED_NODES_MAX) this.#dropped.delete(this.#dropped.keys().next().value!);
  }

  /** Whether an announcement may have been recorded before, and dropped since. */
  mayHaveDropped(announcement: NameAnnouncement): boolean {
    const latest = this.#dropped.get(announcement.node);
    if (latest === undefined || isLater(announcement, latest)) return false;
    return !this.#names.get(announcement.name)?.some((one) => one.announcement.node === announcement.node);
  }

  /** Notes a new registration. */
  registered({ name, node, uid, entryUid, addedIn }: Location): void {
    if (addedIn !== undefined) this.add({ name, node, uid, entryUid, addedIn, reason: "" });
  }

  /** Notes the end of a registration. */
  ended({ addedIn, ...location }: Omit<Location, "actorType">, reason: string): void {
    if (addedIn !== undefined) this.add({ ...location, addedIn, reason: reason || "stopped" });
  }

  /** Whether an announcement of the name is known. */
  has(name: string): boolean {
    return this.#names.has(name);
  }

  /** The announcements of a name, one for each node. */
  of(name: string): NameAnnouncement[] {
    return this.#names.get(name)?.map(({ announcement }) => announcement) ?? [];
  }

  /** The announcement of this registration, or of a later one of its name in the same run of its node. */
  about(
    { name, node, uid, addedIn = Infinity }: Pick<Location, "name" | "node" | "uid" | "addedIn">,
  ): NameAnnouncement | undefined {
    const known = this.#names.get(name)?.find(({ announcement }) => announcement.node === node)?.announcement;
    return known?.uid === uid && known.addedIn >= addedIn ? known : undefined;
  }

  /** Whether the node of an entry has given the name up, and is not known to have it again. */
  isVacated(location: Location): boolean {
    return Boolean(this.about(location)?.reason);
  }

  /** The announcements after the given number, those of the most recently changed name first. */
  since(number: number): NameAnnouncement[] {
    const news: NameAnnouncement[] = [];
    for (const all of [...this.#names.values()].reverse()) {
      if (all[0]!.number <= number) break;
      for (const one of all) if (one.number > number) news.push(one.announcement);
    }
    return news;
  }
}

function isLater(a: NameAnnouncement, b: NameAnnouncement): boolean {
  if (a.uid !== b.uid) return a.uid > b.uid;
  return a.addedIn === b.addedIn ? a.reason !== "" && b.reason === "" : a.addedIn > b.addedIn;
}
