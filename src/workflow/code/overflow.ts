/**
 * Limits the total size of the commands that a workflow issues together, since they are stored as one event.
 *
 * @module
 */

import { VALUE_LENGTH_MAX } from "../../keyed/limits.ts";
import { uncheckedText } from "../../keyed/value/storable.ts";
import { HeldError } from "../api/errors.ts";
import { type Entry, lengthOfEntry } from "../history/commands.ts";
import { LOAN_ENTRIES_LENGTH_MAX } from "../limits.ts";

/** The size from which entries are measured exactly. `lengthOfEntry` underestimates child calls and escaped text. */
const EXACT_LENGTH_MIN = VALUE_LENGTH_MAX / 4;

/**
 * The promise for all further commands of code that cannot continue. It never settles, so it need not keep the handlers
 * that a combinator gives it, and a million such commands take no memory.
 */
export function neverSettlingPromise(): Promise<never> {
  const stuck: Promise<never> = Object.assign(new Promise<never>(() => {}), { then: () => stuck });
  return stuck;
}

/** The error for entries that do not fit into one event; undefined if they do. */
export function sizeLimitError(entries: readonly Entry[]): HeldError | undefined {
  let length = 0;
  for (const entry of entries) length += lengthOfEntry(entry);
  if (length <= VALUE_LENGTH_MAX && (length < EXACT_LENGTH_MIN || exactLength(entries) <= VALUE_LENGTH_MAX)) {
    return undefined;
  }
  return overflowError(entries.filter((entry) => "asked" in entry).length);
}

/** The error for entries of a lent job that may not fit into one frame between nodes; undefined if they do. */
export function loanLimitError(entries: readonly Entry[]): HeldError | undefined {
  if (exactLength(entries) <= LOAN_ENTRIES_LENGTH_MAX) return undefined;
  return new HeldError(
    "its code asks for more at once than a lent job can send. It continues on its own worker when no step is running",
  );
}

function exactLength(entries: readonly Entry[]): number {
  return entries.reduce((length, entry) => length + uncheckedText(entry).length + ",".length, 0);
}

/** The error for code that has asked for `count` commands at once, which are too many. */
export function overflowError(count: number): HeldError {
  return new HeldError(
    `its code asks for ${count} steps and waits at once, ` +
      `which take more than the limit of ${VALUE_LENGTH_MAX} characters: ask for them in batches`,
  );
}
