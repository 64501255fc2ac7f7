/**
 * A versioned presence list that is replicated by deltas.
 * @module
 */

import { PRESENCE_ENTRIES_MAX } from "../limits.ts";

/** The id of a subscription, and the JSON of its value. */
export type PresenceEntry = readonly [id: string, text: string];

/** The delta from version `base` of a presence list to `version`. Without `base`, it is the complete list. */
export interface PresenceDelta {
  readonly base?: number | undefined;
  readonly version: number;
  readonly set: readonly PresenceEntry[];
  readonly gone: readonly string[];
  readonly count: number;
}

/** Presence entries and their total count, which may exceed the number that is listed. */
export interface PresenceEntries {
  readonly entries: ReadonlyMap<string, string>;
  readonly count: number;
}

/** An actor's versioned presence list. Entries beyond `PRESENCE_ENTRIES_MAX` are only counted. */
export class PresenceList implements PresenceEntries {
  readonly entries: Map<string, string> = new Map();
  count = 0;
  version = 0;

  /** Returns the complete list, as a change that applies to any version. */
  whole(): PresenceDelta {
    return { version: this.version, set: [...this.entries], gone: [], count: this.count };
  }

  /** Returns an empty delta, for a replica that is up to date. */
  unchanged(): PresenceDelta {
    return { base: this.version, version: this.version, set: [], gone: [], count: this.count };
  }

  /** Sets this list to the union of `lists`, and returns any delta. At the size limit, listed entries are kept. */
  setToUnion(lists: readonly PresenceEntries[]): PresenceDelta | undefined {
    const { entries } = this;
    const gone = [...entries.keys()].filter((id) => !lists.some((list) => list.entries.has(id)));
    for (const id of gone) entries.delete(id);
    const set: PresenceEntry[] = [];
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

  /** Applies a change to this replica. Returns `false` if the change is based on a different version. */
  apply({ base, version, set, gone, count }: PresenceDelta): boolean {
    if (base === undefined) this.entries.clear();
    else if (base !== this.version) return false;
    for (const id of gone) this.entries.delete(id);
    for (const [id, text] of set) this.entries.set(id, text);
    this.version = version;
    this.count = count;
    return true;
  }
}

/** Estimates the size of a change in a message, in characters. */
export function lengthOfChange(change: PresenceDelta | undefined): number {
  let length = 0;
  for (const [id, text] of change?.set ?? []) length += id.length + text.length;
  for (const id of change?.gone ?? []) length += id.length;
  return length;
}
