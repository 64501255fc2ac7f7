/**
 * Finds the commands that succeeded concurrently with a failed step, so that a fork does not repeat them.
 *
 * @module
 */

import type { Warning } from "../api/warning.ts";
import { type Command, COMMANDS, type Entry, isNotBegun } from "./commands.ts";

/** The part of a history, from a failed step on, that a fork from that step copies too. */
export interface ConcurrentCommands {
  /** The exclusive end index of the copied entries. */
  readonly end: number;
  /** The copied steps that have no result or were undone, and therefore run again. */
  readonly repeated: ReadonlySet<string>;
  /**
   * The commands that the fork repeats although they may have had an effect: other children that had started but have
   * no result, and successful commands that cannot be copied because they follow such a child.
   */
  readonly unkept: readonly string[];
}

/**
 * Finds the commands issued before the code could see the failure at `position`, which cannot depend on it. The search
 * ends at the first outcome that may differ in the fork: that of a wait, a failure or an undone step. The copy extends
 * to the last successful command, and is empty if the command at `position` has a result.
 */
export function commandsConcurrentWithFailure(
  entries: readonly Entry[],
  position: number,
  undone: ReadonlySet<string>,
): ConcurrentCommands {
  const results = new Set<string>();
  const waits = new Set<string>();
  const notBegun = new Set<string>();
  for (const entry of entries) {
    if ("settled" in entry && entry.settled.refusal === undefined) results.add(entry.settled.name);
    if ("settled" in entry && isNotBegun(entry.settled)) notBegun.add(entry.settled.name);
    if ("asked" in entry && !COMMANDS[entry.asked.kind].delaysEnd) waits.add(entry.asked.name);
  }
  const hasValidResult = (name: string) => results.has(name) && !waits.has(name) && !undone.has(name);
  const { name: from } = (entries[position] as { asked: Command }).asked;
  const failed: { name: string; at: number }[] = [];
  const unkept: string[] = [];
  let end = position;
  // A copied call is not sent again, so the copy must end before a child that has to run again.
  let hasFailedChild = false;
  for (let at = position; at < entries.length && !results.has(from) && !waits.has(from); at++) {
    const entry = entries[at]!;
    if ("cancelled" in entry || ("settled" in entry && !hasValidResult(entry.settled.name))) break;
    if (!("asked" in entry) || waits.has(entry.asked.name)) continue;
    const { kind, name } = entry.asked;
    if (!hasValidResult(name)) {
      failed.push({ name, at });
      hasFailedChild ||= kind !== "step";
      // A child without a result may have completed steps that have no undo.
      if (kind === "call" && name !== from && !notBegun.has(name) && !undone.has(name)) unkept.push(name);
    } else if (hasFailedChild) unkept.push(name);
    else end = at + 1;
  }
  return { end, repeated: new Set(failed.filter(({ at }) => at < end).map(({ name }) => name)), unkept };
}

/** The warning that a fork from `from` repeats concurrent commands which had succeeded or started. */
export function repeatedSiblingsWarning(from: string, [first, ...others]: readonly string[]): Warning {
  const names = others.length === 0 ? `"${first}"` : `"${first}" and ${others.length} more`;
  return {
    text: `A fork from "${from}" repeats ${names}, which succeeded or had begun beside it. A child without a ` +
      "result runs again from its start, including its steps that were not undone, and nothing can be copied after " +
      "it. To avoid that, start the failed child by itself, under a new key",
  };
}
