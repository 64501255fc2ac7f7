/**
 * Stores the time and the random values that the code of a workflow has read between its steps.
 *
 * The values are stored on the history entries, so a fork copies them and `again` drops them.
 * @module
 */

import type { ActivationInput, Entry, RecordedValues } from "./commands.ts";

/** The recorded times and random values, keyed by {@linkcode AT_START} or {@linkcode activationKey}. */
export type RecordedValuesByInput = Readonly<Record<string, RecordedValues>>;

/** The key for values that the code reads before its first outcome or cancel. */
export const AT_START = "start";

/** Returns the key for values that the code reads after this outcome or cancel. It is unique within a history. */
export function activationKey(input: ActivationInput & Entry): string {
  return "settled" in input ? `after ${input.settled.name}` : `cancel ${input.at}`;
}

/** Attaches recorded times and random values to the entries that resumed the code, usually the last ones. */
export function attachRecordedValues(entries: Entry[], seen: RecordedValuesByInput): void {
  const left = new Map(Object.entries(seen));
  if (left.delete(AT_START) && entries.length > 0) entries[0] = { ...entries[0]!, seenAtStart: seen[AT_START] };
  for (let at = entries.length - 1; at >= 0 && left.size > 0; at--) {
    const entry = entries[at]!;
    if ("asked" in entry) continue;
    const key = activationKey(entry);
    if (left.delete(key)) entries[at] = { ...entry, seen: seen[key] };
  }
}

/** The position of the function that has won each race of a history, by the name of the race. */
export function winnersIn(entries: readonly Entry[]): Map<string, number> {
  const winners = new Map<string, number>();
  for (const { seenAtStart, seen } of entries) {
    if ((seenAtStart?.winners ?? seen?.winners) === undefined) continue;
    for (const [race, index] of Object.entries({ ...seenAtStart?.winners, ...seen?.winners })) winners.set(race, index);
  }
  return winners;
}
