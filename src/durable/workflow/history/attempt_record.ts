/**
 * What is stored of the attempts of a step or an undo that has no outcome yet.
 * @module
 */

import type { StoredRejection } from "./refusal.ts";

/** What must be known of the earlier attempts of a step or an undo. Nothing is stored for a first attempt. */
export interface AttemptRecord {
  /** How many have failed. */
  readonly failures?: number | undefined;
  /** Why the last one failed. */
  readonly error?: string | undefined;
  /** That error with its name and fields, from `encodeCause`. */
  readonly thrown?: string | undefined;
  /** The stack of that error, unless the previous attempt had the same one. A history keeps it only in its log. */
  readonly stack?: string | undefined;
  /** How often a process has resumed it after another had died. */
  readonly restarts?: number | undefined;
  /** How many processes in a row have died while it was the only suspect that ran. */
  readonly crashes?: number | undefined;
  /** How many messages an attempt may have sent to durable actors, if one of them may have changed its actor. */
  readonly sent?: number | undefined;
  /** The messages of failed attempts that may have changed their actors. */
  readonly changes?: readonly string[] | undefined;
  /** How often each read of a durable actor was repeated with a new idempotency key. */
  readonly renewals?: Readonly<Record<string, number>> | undefined;
  /** What an attempt has last passed to `save`, encoded. */
  readonly saved?: string | undefined;
  /** The rejection of a step that had saved progress. The code gets it once the step is undone. */
  readonly refusal?: StoredRejection | undefined;
  /**
   * How many messages of a type had been sent to an actor at the last `save`. The next attempt continues these counts.
   */
  readonly counts?: Readonly<Record<string, number>> | undefined;
  /** Whether an attempt may have written to the output. */
  readonly hasOutput?: boolean | undefined;
  /** When a long back-off ends. No attempt is running while this is set. */
  readonly retryAt?: number | undefined;
  /** The time that the rate of its queue has assigned to the next attempt, if that is far in the future. */
  readonly bookedAt?: number | undefined;
}

/** The latest failure of a step or an undo that is being retried. */
export interface StepFailure {
  readonly step: string;
  readonly error: string;
  readonly tries: number;
  readonly retryAt?: number | undefined;
}

/** The key of a step or its undo in `History.tries`. */
export function taskKey(name: string, isUndo: boolean): string {
  return `${isUndo ? "undo" : "step"} ${name}`;
}

/** The name of the step in such a key. */
export function stepOfKey(key: string): string {
  return key.slice(key.indexOf(" ") + 1);
}

/** The latest failure among these attempts, if one has failed. */
export function failureOf(step: string, { error, failures, retryAt }: AttemptRecord): StepFailure | undefined {
  return error === undefined ? undefined : { step, error, tries: failures!, retryAt };
}

/** For each `History.tries` that was searched: its keys in reverse order, without the first that have been deleted. */
const keysLeft: WeakMap<object, string[]> = new WeakMap();

/** The failure of the first task that has one. Listing the keys for each step of a wide fan-out would be quadratic. */
export function firstFailure(all: Readonly<Record<string, AttemptRecord>>): StepFailure | undefined {
  const isFailing = (key: string) => all[key]?.error !== undefined;
  let keys = keysLeft.get(all) ?? [];
  while (keys.length > 0 && !(keys.at(-1)! in all)) keys.pop();
  // Keys that were added since come after these.
  if (keys.findLast(isFailing) === undefined) keysLeft.set(all, keys = Object.keys(all).reverse());
  const key = keys.findLast(isFailing);
  return key === undefined ? undefined : failureOf(stepOfKey(key), all[key]!);
}
