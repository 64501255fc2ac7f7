/**
 * Filters and sorts in-memory keys in the same way as the database stores.
 * @module
 */

/** The bounds of one page of keys. */
export interface KeyRange {
  /** Only keys with this prefix. */
  readonly prefix: string;
  /** Only keys after this one. */
  readonly after: string | undefined;
  /** The maximum number of keys. */
  readonly limit: number;
}

/** Returns the keys within a range, sorted. */
export function keysIn(keys: Iterable<string>, { prefix, after, limit }: KeyRange): string[] {
  const isWanted = (key: string) => key.startsWith(prefix) && (after === undefined || compareText(key, after) > 0);
  return [...keys].filter(isWanted).sort(compareText).slice(0, limit);
}

/** Compares strings by Unicode code point, which is the sort order of the stores. */
export function compareText(a: string, b: string): number {
  for (let at = 0; at < a.length && at < b.length;) {
    const x = a.codePointAt(at)!;
    const y = b.codePointAt(at)!;
    if (x !== y) return x - y;
    at += x > 0xffff ? 2 : 1;
  }
  return a.length - b.length;
}
