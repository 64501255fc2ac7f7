/**
 * Lists the keys of in-memory actors in order, without blocking the event loop: it sorts them in short runs, and merges
 * those. No sorted list is maintained between listings, because that would slow every start and stop of an actor.
 * @module
 */

import type { Clock } from "../../base/clock.ts";
import { Heap } from "../../base/data/heap.ts";
import { PAGE_ROWS } from "../limits.ts";
import { compareText, type KeyRange } from "../key_range.ts";
import { keyOf } from "../entity_id.ts";
import type { LoadedActors } from "./loaded_actors.ts";

/** The number of keys that are sorted or listed between two yields to the event loop. */
const KEYS_AT_A_TIME = 4_000;

/** About how often a long listing scans all actors, to find those that have started meanwhile. */
const SCANS_PER_LISTING = 4;

/** The actors of one shard, or a copy of their ids. */
type ListedActors = Pick<LoadedActors, "ids" | "isLoaded">;

/**
 * A sorted batch of entity ids from one shard. All are of one kind, so the order of the ids is also that of their keys.
 */
interface SortedRun {
  readonly actors: ListedActors;
  readonly ids: readonly string[];
  /** The index of the next id to list. */
  next: number;
}

/** Yields the keys of a range, a page at a time. `shards` is called for each scan, because shards may move. */
export async function* loadedKeys(
  shards: () => readonly ListedActors[],
  { prefix, after, limit }: KeyRange,
  clock: Clock,
): AsyncIterableIterator<string> {
  const isWanted = (key: string) => key.startsWith(prefix) && (after === undefined || compareText(key, after) > 0);
  let keysSinceYield = 0;
  const yieldNow = () => {
    keysSinceYield = 0;
    return clock.yield();
  };
  while (limit >= 1) {
    const runs = new Heap<SortedRun>((a, b) => compareText(a.ids[a.next]!, b.ids[b.next]!) < 0);
    let scanned = 0;
    let found = 0;
    for (const actors of shards()) {
      const all = actors.ids();
      scanned += all.length;
      for (let from = 0; from < all.length; from += KEYS_AT_A_TIME) {
        if (keysSinceYield >= KEYS_AT_A_TIME) await yieldNow();
        const batch = all.slice(from, from + KEYS_AT_A_TIME);
        keysSinceYield += batch.length;
        const ids = sortText(batch.filter((id) => isWanted(keyOf(id))));
        found += ids.length;
        if (ids.length > 0) runs.push({ actors, ids, next: 0 });
      }
    }
    for (let left = scanned / SCANS_PER_LISTING; left > 0 && runs.size > 0 && limit >= 1; left -= PAGE_ROWS) {
      if (keysSinceYield >= KEYS_AT_A_TIME) await yieldNow();
      keysSinceYield += PAGE_ROWS;
      const page = takePage(runs, Math.floor(limit));
      limit -= page.length;
      after = page.at(-1) ?? after;
      yield* page;
    }
    if (found < PAGE_ROWS) return;
  }
}

/** Merges the next page out of the runs, and returns at most `limit` keys, without the actors that have ended. */
function takePage(runs: Heap<SortedRun>, limit: number): string[] {
  const page: string[] = [];
  for (let taken = 0; taken < PAGE_ROWS && page.length < limit && runs.size > 0; taken++) {
    const run = runs.pop()!;
    const id = run.ids[run.next++]!;
    if (run.next < run.ids.length) runs.push(run);
    if (run.actors.isLoaded(id)) page.push(keyOf(id));
  }
  return page;
}

/** Sorts by code point. Without surrogates, that is the native order, which is faster. */
function sortText(texts: string[]): string[] {
  return texts.sort(/[\ud800-\udfff]/.test(texts.join("")) ? compareText : undefined);
}
