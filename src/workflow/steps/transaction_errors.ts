/**
 * The two errors of PostgreSQL that a `transaction` step treats specially: a conflict with another transaction, and a
 * statement in a transaction that an earlier error has aborted.
 * @module
 */

import type { Clock } from "../../base/clock.ts";
import { hash } from "../../base/data/rendezvous.ts";
import { backoffMs } from "../../base/waiting/backoff.ts";
import { Rejection } from "../../values/rejection.ts";
import { driverErrorOf, IN_FAILED_TRANSACTION } from "../../store/postgres/transaction.ts";
import { HeldError } from "../api/errors.ts";
import type { Step } from "../code/pending.ts";
import { CONFLICT_RETRY, CONFLICT_RETRY_WINDOW_MS } from "../limits.ts";

/** The SQLSTATEs of a serialization failure and of a deadlock, after which PostgreSQL asks for another try. */
const CONFLICT_CODES: readonly unknown[] = ["40001", "40P01"];

/** The `routine` of an error that PL/pgSQL's `raise` has made. */
const RAISE_ROUTINE = "exec_stmt_raise";

/** Decides whether, and how soon, one attempt of a step repeats its transaction after a conflict. */
export class ConflictPauses {
  readonly #clock: Clock;
  readonly #seed: string;
  /** From this time on, a conflict fails the attempt. Otherwise a timeout would end it, and hide the cause. */
  readonly #deadline: number;
  #count = 0;

  /** `seed` identifies the attempt. */
  constructor(clock: Clock, { tries, timeout }: Pick<Step["policy"], "tries" | "timeout">, seed: string) {
    this.#clock = clock;
    this.#seed = seed;
    // A step with one try may have an effect outside the database, which must not be repeated.
    this.#deadline = tries > 1 ? clock.now() + Math.min(CONFLICT_RETRY_WINDOW_MS, timeout / 2) : -Infinity;
  }

  /** The pause in milliseconds before the transaction is repeated; undefined if `error` must fail the attempt. */
  pauseAfter(error: unknown): number | undefined {
    if (!isConflict(error)) return undefined;
    this.#count++;
    // Conflicting transactions must not retry at the same time. A hash provides the jitter, and keeps simulations
    // repeatable.
    const jitterFraction = hash(`${this.#count} ${this.#seed}`) / 2 ** 32;
    const pauseMs = Math.ceil(jitterFraction * backoffMs(this.#count, CONFLICT_RETRY));
    return this.#clock.now() + pauseMs < this.#deadline ? pauseMs : undefined;
  }
}

/** Adds the remedy to the error of an aborted transaction, and the error that the step has `caught`, if it is known. */
export function withCaughtError(error: unknown, caught: Error | undefined): unknown {
  const aborted = serverErrorOf(error);
  if (aborted?.code !== IN_FAILED_TRANSACTION) return error;
  const text = `${aborted.message}. The step has caught the error of a query${caught ? ` (${caught.message})` : ""}, ` +
    "but PostgreSQL cannot continue after one. Run that query in a savepoint, or throw a Rejection";
  return Object.assign(new Error(text, { cause: caught ?? aborted }), { code: IN_FAILED_TRANSACTION });
}

/** Whether a conflict with another transaction has rolled this one back, even if the step has caught that error. */
function isConflict(error: unknown): boolean {
  const found = serverErrorOf(error);
  const cause = found?.code === IN_FAILED_TRANSACTION ? driverErrorOf(found.cause) : found;
  if (cause === undefined || !CONFLICT_CODES.includes(cause.code)) return false;
  // The server names the routine that has detected a conflict. An error that a function in the database has raised, or
  // that a test has thrown, would only occur again.
  return "routine" in cause && cause.routine !== undefined && cause.routine !== RAISE_ROUTINE;
}

/** The driver's error, unless the step has turned it into a `Rejection` or a `HeldError`. */
function serverErrorOf(error: unknown): ReturnType<typeof driverErrorOf> {
  return driverErrorOf(error, (link) => link instanceof Rejection || link instanceof HeldError);
}
