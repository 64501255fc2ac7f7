/**
 * Named fields of an array, such as those of a regular expression's result, are dropped: only its items arrive.
 * Programs that use only the items rely on this, so it causes a warning instead of an error.
 * @module
 */

/** Listing the keys of an array costs more than writing it. So the first arrays are searched, and then a sample. */
const ARRAYS_SEARCHED = 2_000;
const SAMPLE_EVERY = 256;
const ITEMS_MAX = 1_000;

let arrays = 0;
let hasWarned = false;

/** Warns of the first array that is found to have a named field. */
export function warnOfNamedFields(items: readonly unknown[]): void {
  if ((++arrays > ARRAYS_SEARCHED && arrays % SAMPLE_EVERY !== 0) || hasWarned || items.length > ITEMS_MAX) return;
  const names = Object.keys(items).slice(items.length, items.length + 3);
  if (names.length === 0) return;
  hasWarned = true;
  console.warn(
    `An array is stored or sent without its named fields, such as ${names.join(", ")}. Put them into an object ` +
      "beside it; of a regular expression's result, pass { ...match.groups } or [...match]",
  );
}
