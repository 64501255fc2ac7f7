/**
 * The attempt log of a step or an undo, for `history()`. It outlives the outcome, and replays do not use it.
 *
 * @module
 */

import type { HistoryFailure } from "../api/history.ts";
import { FAILURES_KEPT_MAX } from "../limits.ts";
import type { AttemptRecord } from "./attempt_record.ts";

/** The latest of some consecutive attempts that have failed with the same error. */
export interface LoggedFailure extends HistoryFailure {
  /** When the first of them failed, if there are several. */
  readonly firstAt?: number | undefined;
}

/** The log of a step that has failed, or of an undo. */
export interface TaskLog {
  readonly failures?: readonly LoggedFailure[] | undefined;
  /** The encoded progress that a rejected step had last passed to `save`. */
  readonly saved?: string | undefined;
  /** When the undo succeeded. */
  readonly endedAt?: number | undefined;
  /** Whether an operator has skipped the undo. */
  readonly isSkipped?: true | undefined;
}

/** The log with the latest failure of `tries`. Consecutive equal errors take one entry, which keeps the first stack. */
export function withFailure(
  log: TaskLog | undefined,
  tries: AttemptRecord,
  at: number | undefined,
): TaskLog | undefined {
  const { error, failures: attempt = 0 } = tries;
  const earlier = log?.failures ?? [];
  const last = earlier.at(-1);
  if (error === undefined || attempt === last?.attempt) return log;
  const isSame = last?.error === error;
  const stack = isSame ? last.stack : tries.stack;
  const failure = { error, stack, attempt, at, firstAt: isSame ? last.firstAt ?? last.at : undefined } as LoggedFailure;
  return { failures: [...isSame ? earlier.slice(0, -1) : earlier, failure].slice(-FAILURES_KEPT_MAX) };
}

/** The error with which a task was failing at a time. If the log has dropped that one, its oldest stands in. */
export function errorAt({ failures = [] }: TaskLog, time: number): string | undefined {
  const oldest = failures.length === FAILURES_KEPT_MAX ? failures[0] : undefined;
  return (failures.findLast(({ at = 0, firstAt = at }) => firstAt <= time) ?? oldest)?.error;
}
