/**
 * A list of who is present, which one side keeps and another copies by differences.
 * @module
 */

import { PRESENCE_ENTRIES_MAX } from "../common/limits.ts";

/** The id of a subscription, and the JSON of its value. */
export type Entry = readonly [id: string, text: string];

/** What leads from the version `base` of a list to `version`. Without a base, it is the whole list. */
export interface RosterChange {
  readonly base?: number | undefined;
  readonly version: number;
  readonly set: readonly Entry[];
  readonly gone: readonly string[];
  readonly count: number;
}

/** Entries, of which there may be more than are listed. */
export interface Entries {
  readonly entries: ReadonlyMap<string, string>;
  readonly count: number;
}

/** Who is present at an actor, as a list with a version. Beyond `PRESENCE_ENTRIES_MAX`, entries are only counted. */
export class PresenceList implements Entries {
  readonly entries: Map<string, string> = new Map();
  count = 0;
  version = 0;

  /** The whole list. */
  whole(): RosterChange {
    return { version: this.version, set: [...this.entries], gone: [], count: this.count };
  }

  /** The change for a copy that is up to date. */
  unchanged(): RosterChange {
    return { base: this.version, version: this.version, set: [], gone: [], count: this.count };
  }

  /** Makes this the union of some lists, and returns the change, if any. Those that are listed stay listed. */
  become(lists: readonly Entries[]): RosterChange | undefined {
    const { entries } = this;
    const gone = [...entries.keys()].filter((id) => !lists.some((list) => list.entries.has(id)));
    for (const id of gone) entries.delete(id);
    const set: Entry[] = [];
    let count = 0;
    for (const list of lists) {
      count += list.count;
      for (const [id, text] of list.entries) {
        const known = entries.get(id);
        if (known === text || (known === undefined && entries.size >= PRESENCE_ENTRIES_MAX)) continue;
        entries.set(id, text);
        set.push([id, text]);
      }
    }
    if (set.length === 0 && gone.length === 0 && count === this.count) return undefined;
    this.count = count;
    return { base: this.version, version: ++this.version, set, gone, count };
  }

  /** Applies a change to a copy. Returns `false` if it is for another version. */
  apply({ base, version, set, gone, count }: RosterChange): boolean {
    if (base === undefined) this.entries.clear();
    else if (base !== this.version) return false;
    for (const id of gone) this.entries.delete(id);
    for (const [id, text] of set) this.entries.set(id, text);
    this.version = version;
    this.count = count;
    return true;
  }
}

/** The characters that a change takes in a message. */
export function lengthOfChange(change: RosterChange | undefined): number {
  let length = 0;
  for (const [id, text] of change?.set ?? []) length += id.length + text.length;
  for (const id of change?.gone ?? []) length += id.length;
  return length;
}
