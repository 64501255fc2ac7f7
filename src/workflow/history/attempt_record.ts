/**
 * The stored record of the attempts of a step or an undo that has no outcome yet.
 * @module
 */

import type { CallsInDoubt } from "./irreversible.ts";
import type { StoredRejection } from "./refusal.ts";

/**
 * The data that later attempts need about the earlier attempts of a step or an undo. Nothing is stored for a first
 * attempt.
 */
export interface AttemptRecord {
  /** The number of failed attempts. */
  readonly failures?: number | undefined;
  /** The error message of the last failed attempt. */
  readonly error?: string | undefined;
  /** The last error with its name and fields, encoded by `encodeCause`. */
  readonly thrown?: string | undefined;
  /** The last error's stack, unless the previous attempt had the same one. Kept only in `History.log`. */
  readonly stack?: string | undefined;
  /** How often the task was resumed after a process crash. */
  readonly restarts?: number | undefined;
  /**
   * The number of consecutive process crashes during this task's quarantine, in which no other task that is suspected
   * of causing crashes was running.
   */
  readonly crashes?: number | undefined;
  /**
   * The highest number of messages that an attempt may have sent to durable actors. It is stored only if one of those
   * messages may have changed its actor.
   */
  readonly sent?: number | undefined;
  /** The messages of failed attempts that may have changed their actors. */
  readonly changes?: readonly string[] | undefined;
  /** Why the task is held until `retry()` or `skip()`; see `AttemptSends.ambiguity`. */
  readonly ambiguity?: string | undefined;
  /** Whether an operator has confirmed that each attempt repeats all its calls, which rules out an `ambiguity`. */
  readonly repeatsCalls?: true | undefined;
  /** The calls for which this undo is held or left out; see `steps/unmarked_calls.ts`. */
  readonly doubts?: CallsInDoubt | undefined;
  /** The number of attempts that an operator has allowed an irreversible step, even if that exceeds its `tries`. */
  readonly grantedTries?: number | undefined;
  /** How often each read of a durable actor was repeated with a new idempotency key. */
  readonly renewals?: Readonly<Record<string, number>> | undefined;
  /** What an attempt has last passed to `save`, encoded. */
  readonly saved?: string | undefined;
  /** The rejection of a step that had saved progress. The code gets it once the step is undone. */
  readonly refusal?: StoredRejection | undefined;
  /** The message counts per actor and type at the last `save`. The next attempt continues from them. */
  readonly counts?: Readonly<Record<string, number>> | undefined;
  /** Whether an attempt may have written to the output. */
  readonly hasOutput?: boolean | undefined;
  /** When a long backoff ends. No attempt is running while this is set. */
  readonly retryAt?: number | undefined;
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

/** Extracts the step's name from a {@linkcode taskKey}. */
export function stepOfKey(key: string): string {
  return key.slice(key.indexOf(" ") + 1);
}

/** What an operator's `retry()` adds to a record, so that the holds of `history/hold_causes.ts` end. */
export function consentTo({ ambiguity, failures }: AttemptRecord, isIrreversible: boolean): AttemptRecord {
  return {
    ...ambiguity !== undefined && { repeatsCalls: true },
    ...isIrreversible && failures !== undefined && { grantedTries: failures + 1 },
  };
}

/** The latest failure among these attempts, if one has failed. */
export function failureOf(step: string, { error, failures, retryAt }: AttemptRecord): StepFailure | undefined {
  return error === undefined ? undefined : { step, error, tries: failures!, retryAt };
}

/** Caches the keys of each `History.tries` in reverse order, so that deleted keys can be popped off the end. */
const reversedKeysCache: WeakMap<object, string[]> = new WeakMap();

/**
 * Returns the failure of the first task that has one. The task keys are cached, because listing them after each step of
 * a wide fan-out would take quadratic time.
 */
export function firstFailure(recordsByTask: Readonly<Record<string, AttemptRecord>>): StepFailure | undefined {
  const isFailing = (key: string) => recordsByTask[key]?.error !== undefined;
  let keys = reversedKeysCache.get(recordsByTask) ?? [];
  while (keys.length > 0 && !(keys.at(-1)! in recordsByTask)) keys.pop();
  // Refresh the cache only if it has no failing task, since newer keys come after the cached ones.
  if (keys.findLast(isFailing) === undefined) {
    reversedKeysCache.set(recordsByTask, keys = Object.keys(recordsByTask).reverse());
  }
  const key = keys.findLast(isFailing);
  return key === undefined ? undefined : failureOf(stepOfKey(key), recordsByTask[key]!);
}
