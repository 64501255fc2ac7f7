/**
 * Finds the registration that a watch of a name refers to: the one that was current when the watch started, as far as
 * this node knew. If announced directory changes have not been fetched yet, the search waits for them.
 * @module
 */

import { isSameActor, type Location } from "../directory/entry.ts";
import type { Wanted } from "../directory/fetches.ts";
import type { NameAnnouncement, NameAnnouncements } from "../directory/name_announcements.ts";
import type { NameLookups } from "./name_lookups.ts";

/** The registration that a watch refers to. */
export interface WatchTarget {
  /** Undefined if no actor is registered under the name. */
  readonly location: Location | undefined;
  /** Why the registration has ended, if it has. */
  readonly reason?: string;
}

export interface WatchTargetsOptions {
  readonly lookups: NameLookups;
  readonly announcements: NameAnnouncements;
  /** The entries for a name, with all members of a group. */
  readonly hosts: (name: string) => readonly Location[];
  /** Which of some entries gets the messages for a name and key. */
  readonly choose: (name: string, key: string, hosts: readonly Location[]) => Location | undefined;
  /** The members with announced directory changes that this node has not fetched yet. */
  readonly ahead: () => readonly Wanted[];
  readonly isKnown: (wanted: Wanted) => boolean;
  /** Whether the node that made a registration is alive, and has not restarted. */
  readonly isAlive: (location: Pick<Location, "node" | "uid">) => boolean;
}

/** A watch whose target is not found yet. */
interface Search {
  readonly name: string;
  readonly key: string;
  /** The directory versions that were announced, but not fetched, when the watch started. */
  readonly missing: readonly Wanted[];
  /** The registrations that were known when the watch started, by `idOf`, and whether each was still active. */
  readonly known: ReadonlyMap<string, boolean>;
  /** The holder of the name according to the `known` registrations. */
  readonly expected: Location | undefined;
  /** The name's entries that have been removed since the watch started. */
  readonly removed: { readonly location: Location; readonly reason: string }[];
}

/** Finds the targets of the watches of one node. */
export class WatchTargets {
  readonly #options: WatchTargetsOptions;
  readonly #searches: Map<string, Set<Search>> = new Map();

  constructor(options: WatchTargetsOptions) {
    this.#options = options;
  }

  /** Calls `found` once, unless cancelled. The call is synchronous if there is nothing to wait for. */
  find(name: string, key: string, found: (target: WatchTarget) => void): { cancel(): void } {
    const { lookups } = this.#options;
    const search = this.#begin(name, key);
    this.#searches.set(name, (this.#searches.get(name) ?? new Set<Search>()).add(search));
    let wait: { cancel(): void } | undefined;
    const cancel = () => {
      wait?.cancel();
      const others = this.#searches.get(name);
      if (others?.delete(search) && others.size === 0) this.#searches.delete(name);
    };
    const finish = (target: WatchTarget) => {
      cancel();
      found(target);
    };
    const whenCaughtUp = () => {
      const target = this.#targetOf(search);
      // If two registrations conflict, one may have ended without this node's knowledge.
      const isContested = this.#holdersOf(search).filter(({ entryUid }) => entryUid > 0).length > 1;
      if (target !== undefined && !isContested && !this.#isUnconfirmed(target)) return finish(target);
      const whenAsked = () => finish(this.#targetOf(search) ?? this.#latestOf(search));
      if (lookups.canAsk) wait = lookups.watch(name, whenAsked);
      else whenAsked();
    };
    if (search.missing.length === 0) whenCaughtUp();
    else wait = lookups.catchUp(search.missing, whenCaughtUp);
    return { cancel };
  }

  /** Notes that an entry of the name or group `name` was removed from the directory. */
  gone(name: string, location: Location, reason: string): void {
    this.#searches.get(name)?.forEach(({ removed }) => removed.push({ location, reason }));
  }

  /** Whether a live member has announced a registration of the name that this node has not fetched yet. */
  isAnnounced(name: string): boolean {
    const { announcements, isKnown, isAlive } = this.#options;
    return announcements.of(name).some((one) => one.reason === "" && !isKnown(wantedFor(one)) && isAlive(one));
  }

  #begin(name: string, key: string): Search {
    const { announcements, hosts, choose, ahead, isKnown, lookups } = this.#options;
    const entries = hosts(name);
    const names = new Set([name, ...entries.map((entry) => entry.name)]);
    const announced = [...names].flatMap((one) => announcements.of(one)).filter((one) => !isKnown(wantedFor(one)));
    const all = [...entries, ...announced.map((announcement) => ({ ...announcement, actorType: "" }))];
    const lasts = (location: Omit<Location, "actorType">) => {
      const announcement = announcements.about(location);
      return announcement === undefined || (announcement.addedIn === location.addedIn && announcement.reason === "");
    };
    return {
      name,
      key,
      missing: lookups.isClosed ? [] : [...ahead(), ...announced.filter(lasts).map(wantedFor)],
      known: new Map(all.map((location) => [idOf(location), lasts(location)])),
      expected: choose(name, key, all.filter(lasts)),
      removed: [],
    };
  }

  /** The entries that are in the directory now, and already had the name when the watch began. */
  #holdersOf(search: Search): Location[] {
    return this.#options.hosts(search.name).filter((location) => wasHolder(search, location));
  }

  /** The registration that held the name when the watch started; undefined if none is known. */
  #targetOf(search: Search): WatchTarget | undefined {
    const { name, key, expected, removed } = search;
    const holders = this.#holdersOf(search);
    // If a member of a group ends during the search, the watch must not pass to the member that inherits its key.
    const isVacant = expected?.entryUid === 0 &&
      !holders.some(({ name, node }) => name === expected.name && node === expected.node);
    const holder = this.#options.choose(name, key, isVacant ? [...holders, expected] : holders);
    if (holder !== undefined && !(isVacant && holder === expected)) return { location: holder };
    const ended = expected ?? removed.findLast(({ location }) => wasHolder(search, location))?.location;
    return ended && { location: ended, reason: this.#reasonOf(search, ended) };
  }

  /** The name's current holder, or else its last. The watcher may have learned the name outside the cluster. */
  #latestOf({ name, key, removed }: Search): WatchTarget {
    const { choose, hosts } = this.#options;
    const location = choose(name, key, hosts(name));
    return location === undefined ? removed.at(-1) ?? { location, reason: "stopped" } : { location };
  }

  /** Whether an announced registration is missing, but has not ended. A later page may bring it with a new type. */
  #isUnconfirmed({ location, reason }: WatchTarget): boolean {
    if (location === undefined || reason === undefined || !this.#options.isAlive(location)) return false;
    const announcement = this.#options.announcements.about(location);
    return announcement?.reason === "" && announcement.addedIn === location.addedIn;
  }

  #reasonOf({ removed }: Search, ended: Location): string {
    const removal = removed.findLast(({ location }) => isSameActor(location, ended));
    const { announcements, isAlive } = this.#options;
    const told = removal?.reason ?? announcements.about(ended)?.reason;
    return told || (isAlive(ended) ? "stopped" : "node-down");
  }
}

function wasHolder({ known, missing }: Search, location: Location): boolean {
  const { node, uid, addedIn = 0 } = location;
  return known.get(idOf(location)) ??
    missing.some((one) => one.id === node && one.uid === uid && addedIn <= one.version);
}

function wantedFor({ node, uid, addedIn }: NameAnnouncement): Wanted {
  return { id: node, uid, version: addedIn };
}

/** A unique key for a registration. */
export function idOf({ name, node, uid, entryUid, addedIn }: Location): string {
  return `${entryUid} ${addedIn} ${uid} ${node} ${name}`;
}
