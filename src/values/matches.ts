/**
 * The result of a regular expression is an array with further fields. Only its items arrive, as they always have.
 * @module
 */

let hasWarned = false;

/** Warns once if these items are such a result. Most programs use only its items, so it is not refused. */
export function warnOfMatch(items: readonly unknown[]): void {
  if ((items as RegExpMatchArray).input === undefined || hasWarned) return;
  hasWarned = true;
  console.warn(
    "The result of a regular expression is stored or sent as a plain array, without its groups, index and input. " +
      "Pass what you need, as in { ...match.groups } or [...match]",
  );
}
