/**
 * How a store commits the outcome of a `transaction` step atomically with the step's own SQL writes.
 *
 * A step has two rows in the `answered` table. The first transaction to commit the *commit record* decides the step:
 * either an attempt, with its writes, or the runner, when it abandons the step. The same commit adds the *outcome*,
 * which is deleted once it is in the history. The record holds no data. If an abandoned attempt may still resume, the
 * record is kept, so that the attempt cannot commit.
 * @module
 */

import type { Transaction } from "./postgres/transaction.ts";
import type { IdempotencyRecordId } from "./turn.ts";

/** The ids of the commit record (`mark`) and the outcome row of one `transaction` step, or of its undo. */
export interface CommitRecordRows {
  readonly mark: IdempotencyRecordId;
  readonly outcome: IdempotencyRecordId;
}

/** Returns the row ids for the step with idempotency key `id` in the workflow `entityId`. */
export function commitRecordRowsOf(entityId: string, id: string): CommitRecordRows {
  return {
    mark: { stream: entityId, id: `transaction ${id}` },
    outcome: { stream: entityId, id: `transaction outcome ${id}` },
  };
}

/**
 * The `content` of a commit record that has no outcome yet. Other transactions see this value only if the step's own
 * code has issued a `commit`.
 */
export const UNDECIDED = "undecided";

/** The `content` of a commit record whose step has an outcome. */
export const DECIDED = "decided";

/** A shard's commit records: the rows that ensure that each `transaction` step commits at most once. */
export interface CommitRecords {
  /**
   * Adds the record within the transaction of an attempt, after any other attempt has ended. Returns nothing if the
   * record exists already.
   *
   * @throws {ForeignDatabaseError} If the transaction certainly is not in the database of the store.
   */
  open(rows: CommitRecordRows, attempt: TransactionAttempt): Promise<OpenCommitRecord | undefined>;
  /** Commits the record with `outcome`, unless the step has one. Returns `false` while an attempt locks the record. */
  close(rows: CommitRecordRows, outcome: string): Promise<boolean>;
}

/** One attempt of a step. */
export interface TransactionAttempt {
  /** The attempt's database transaction. Undefined if a test uses a fake database. */
  readonly transaction: Transaction | undefined;
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
}

/** A commit record whose transaction has not committed yet. */
export interface OpenCommitRecord {
  /** Adds the outcome. Returns `false` if the code of the step has ended the transaction. */
  write(outcome: string): Promise<boolean>;
  /**
   * Puts the transaction into the failed state, which releases its locks. It is not rolled back, because the step's
   * later statements would then run outside a transaction, and commit one by one.
   */
  fail(): Promise<void>;
  /** Reports the transaction's outcome to a store that does not take part in it. */
  ended?(hasCommitted: boolean): void;
}

/** The error for a transaction that is in another database than the store. */
export class ForeignDatabaseError extends Error {
  override name = "ForeignDatabaseError";
}
