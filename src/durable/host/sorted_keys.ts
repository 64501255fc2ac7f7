/**
 * Lists the keys of in-memory actors. If there are many, the first listing sorts them in short steps, and from then on
 * they are kept in order. So a page shows the actors of that moment without looking at all of them.
 * @module
 */

import type { Clock } from "../../clock.ts";
import { compareText, FirstKeys, keysIn } from "../store/key_range.ts";
import type { KeyRange } from "../store/store.ts";

/** Up to this many keys, scanning all of them for each page is cheaper than keeping them in order. */
const SCANNED_KEYS_MAX = 10_000;
/** The number of keys that are sorted between two yields to the event loop. */
const SORTS_AT_A_TIME = 1_000;
/** A larger chunk is split, so that an insertion moves few keys. */
const CHUNK_KEYS_MAX = 512;

/** The actors of one kind, or of one of its shards. */
interface KeySource {
  readonly size: number;
  keys(): string[];
  sortedKeys(): SortedKeys;
}

/** Returns one page of the keys of some actors. `current` is called again after each yield, since shards may move. */
export async function pageOfKeys(current: () => KeySource[], range: KeyRange, clock: Clock): Promise<string[]> {
  const size = current().reduce((sum, source) => sum + source.size, 0);
  if (size <= SCANNED_KEYS_MAX) return keysIn(current().flatMap((source) => source.keys()), range);
  const sets = () => current().map((source) => source.sortedKeys());
  while (!sortSome(sets())) await clock.yield();
  const page = new FirstKeys(range.limit);
  for (const keys of sets()) {
    for (const key of keys.within(range)) if (!page.offer(key)) break;
  }
  return page.sorted();
}

/** Does one step of the sorting, and returns whether all keys are in order. */
function sortSome(sets: readonly SortedKeys[]): boolean {
  let count = 0;
  for (const keys of sets) {
    while (keys.sortNext()) if (++count > SORTS_AT_A_TIME) return false;
  }
  return true;
}

/** A set of keys in code point order. */
export class SortedKeys {
  /** Consecutive ranges of the keys. No chunk is empty. */
  readonly #chunks: string[][] = [];
  /** Dropped at its end, because an idle iterator keeps all earlier hash tables of its map in memory. */
  #unsorted: Iterator<string> | undefined;

  /** `unsorted` yields the first keys. It is read later, and must skip the keys that are deleted meanwhile. */
  constructor(unsorted: Iterator<string>) {
    this.#unsorted = unsorted;
  }

  /** Adds one of the first keys, or returns false if none is left. */
  sortNext(): boolean {
    if (this.#unsorted === undefined) return false;
    const { done, value } = this.#unsorted.next();
    if (done) this.#unsorted = undefined;
    else this.add(value);
    return !done;
  }

  add(key: string): void {
    const { index, chunk, at } = this.#find(key);
    if (chunk[at] === key) return;
    if (chunk.length === 0) this.#chunks.push(chunk);
    chunk.splice(at, 0, key);
    if (chunk.length > CHUNK_KEYS_MAX) this.#chunks.splice(index + 1, 0, chunk.splice(CHUNK_KEYS_MAX / 2));
  }

  delete(key: string): void {
    const { index, chunk, at } = this.#find(key);
    if (chunk[at] !== key) return;
    chunk.splice(at, 1);
    if (chunk.length === 0) this.#chunks.splice(index, 1);
  }

  /** Yields the keys of a range in order, regardless of its limit. The set must not change meanwhile. */
  *within(range: KeyRange): IterableIterator<string> {
    const { after } = range;
    // A caller without types may pass a number.
    const prefix = `${range.prefix}`;
    const start = this.#find(after !== undefined && compareText(after, prefix) > 0 ? after : prefix);
    // The keys with a prefix are adjacent, unless the prefix ends in half of a surrogate pair.
    const areAdjacent = prefix.isWellFormed();
    for (let { index } = start; index < this.#chunks.length; index++) {
      for (const key of this.#chunks[index]!.slice(index === start.index ? start.at : 0)) {
        if (key === after) continue;
        if (key.startsWith(prefix)) yield key;
        else if (areAdjacent) return;
      }
    }
  }

  /** Where a key is or belongs: the index of its chunk, that chunk, and the position in it. */
  #find(key: string): { readonly index: number; readonly chunk: string[]; readonly at: number } {
    const index = countBefore(key, this.#chunks.length - 1, (each) => this.#chunks[each]!.at(-1)!);
    const chunk = this.#chunks[index] ?? [];
    return { index, chunk, at: countBefore(key, chunk.length, (each) => chunk[each]!) };
  }
}

/** How many of `length` sorted keys come before `key`, by binary search. */
function countBefore(key: string, length: number, keyAt: (index: number) => string): number {
  let low = 0;
  let high = length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareText(keyAt(middle), key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
