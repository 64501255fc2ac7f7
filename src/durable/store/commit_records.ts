/**
 * How a store makes the outcome of a `transaction` step commit with the step's writes.
 *
 * A step has two rows in the table of answers. Whoever commits its *commit record* first decides the step: an attempt,
 * together with its writes, or the runner, when it gives the step up. The same commit adds the *outcome*, which is
 * deleted as soon as the history has it. The record holds no data, and stays if another attempt may still wake up.
 * @module
 */

import type { Transaction } from "./postgres/transaction.ts";
import type { AnsweredId } from "./turn.ts";

/** The rows of one `transaction` step, or of its undo. */
export interface CommitRecordRows {
  readonly mark: AnsweredId;
  readonly outcome: AnsweredId;
}

/** The rows for the step of the workflow `stream` that has this idempotency key. */
export function commitRecordRowsOf(stream: string, id: string): CommitRecordRows {
  return { mark: { stream, id: `transaction ${id}` }, outcome: { stream, id: `transaction outcome ${id}` } };
}

/**
 * The `content` of a commit record without an outcome. Others see it only if a step has committed its transaction
 * itself.
 */
export const UNDECIDED = "undecided";

/** The `content` of any other commit record. */
export const DECIDED = "decided";

/** The commit records of the workflows in one shard. */
export interface CommitRecords {
  /**
   * Adds the record within the transaction of an attempt, after any other attempt has ended. Returns nothing if the
   * record exists already.
   *
   * @throws {ForeignDatabaseError} If the transaction certainly is not in the database of the store.
   */
  open(rows: CommitRecordRows, attempt: TransactionAttempt): Promise<OpenCommitRecord | undefined>;
  /** Commits the record with this outcome, unless the step is decided. Returns `false` while an attempt has it open. */
  close(rows: CommitRecordRows, outcome: string): Promise<boolean>;
}

/** One attempt of a step. */
export interface TransactionAttempt {
  /** Runs SQL in its transaction. A fake database has none. */
  readonly transaction: Transaction | undefined;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** A commit record whose transaction has not committed yet. */
export interface OpenCommitRecord {
  /** Adds the outcome. Returns `false` if the code of the step has ended the transaction. */
  write(outcome: string): Promise<boolean>;
  /** Makes the transaction fail, and releases its locks. A rollback would let later statements commit one by one. */
  fail(): Promise<void>;
  /** Reports the transaction's outcome to a store that does not take part in it. */
  ended?(hasCommitted: boolean): void;
}

/** The error for a transaction that is in another database than the store. */
export class ForeignDatabaseError extends Error {
  /** The name of the class. */
  override name = "ForeignDatabaseError";
}
