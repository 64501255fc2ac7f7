/**
 * Finds the name that a misspelled one stands for.
 * @module
 */

/** Longer input is cut, because the distance takes quadratic time. */
const NAME_CHARS_MAX = 100;

/** The name that is at most two edits away from `given`, ignoring case. A name of under four letters allows one. */
export function nearestName(given: string, names: readonly string[]): string | undefined {
  const text = given.slice(0, NAME_CHARS_MAX).toLowerCase();
  const ranked = names.map((name) => ({ name, distance: distanceOf(text, name.toLowerCase()) }));
  const near = ranked.filter(({ name, distance }) => distance <= (name.length < 4 ? 1 : 2));
  return near.sort((a, b) => a.distance - b.distance)[0]?.name;
}

/** The edit distance: how many characters must be added, removed or replaced to turn one text into the other. */
function distanceOf(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, at) => at);
  for (let i = 0; i < a.length; i++) {
    const next = [i + 1];
    for (let j = 0; j < b.length; j++) next.push(Math.min(next[j]! + 1, row[j + 1]! + 1, row[j]! + +(a[i] !== b[j])));
    row = next;
  }
  return row.at(-1)!;
}
