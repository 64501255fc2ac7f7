/**
 * Keeps a bounded record of earlier failed runs when a workflow key is run again.
 *
 * @module
 */

import { optional } from "../../keyed/optional.ts";
import { FAILED_RUN_LIMITS } from "../limits.ts";
import type { FailedRun } from "./history.ts";
import { causeOfEnd, type HistoryView, isDropped, outcomeOf } from "./lifecycle.ts";
import { textOfRejection } from "./refusal.ts";

/**
 * Builds the record of a run that has ended. Returns undefined unless the run has failed or timed out under the option
 * `rerun`.
 */
export function failedRunOf(history: HistoryView): FailedRun | undefined {
  const cause = causeOfEnd(history, isDropped(history));
  if (!history.mayRerun || cause === "done" || cause === "cancelled") return undefined;
  const refusal = outcomeOf(history)!.refusal!;
  const failure = {
    endedAt: history.endedAt!,
    error: textOfRejection(refusal),
    ...optional("failedStep", refusal.step),
  };
  const withPayloads = { ...failure, input: history.input, messages: receivedMessagesOf(history) };
  return lengthOfRuns([withPayloads]) <= FAILED_RUN_LIMITS.length ? withPayloads : failure;
}

/** The latest runs that have ended after `since`, as many as a key may keep; undefined if there are none. */
export function retainedFailedRuns(runs: readonly FailedRun[], since: number): FailedRun[] | undefined {
  const kept = runs.filter(({ endedAt }) => endedAt > since).slice(-FAILED_RUN_LIMITS.most);
  while (lengthOfRuns(kept) > FAILED_RUN_LIMITS.length) kept.shift();
  return kept.length === 0 ? undefined : kept;
}

/** The encoded messages that a run has received, excluding asks. */
export function receivedMessagesOf({ entries }: HistoryView): string[] {
  const receives = new Set(
    entries.flatMap((one) => "asked" in one && one.asked.kind === "receive" ? one.asked.name : []),
  );
  return entries.flatMap((entry) => {
    if (!("settled" in entry) || !receives.has(entry.settled.name) || entry.settled.ticket !== undefined) return [];
    return entry.settled.value ?? [];
  });
}

function lengthOfRuns(runs: readonly FailedRun[]): number {
  const texts = runs.flatMap(({ error, input = "", messages = [] }) => [error, input, ...messages]);
  return texts.reduce((sum, text) => sum + text.length, 0);
}
