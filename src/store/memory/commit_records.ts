/**
 * The commit records of `transaction` steps in a `MemoryStore`. They need no table, so a test can use any database, or
 * a fake.
 * @module
 */

import { onAbort } from "../../base/waiting/abort_listeners.ts";
import {
  type CommitRecordRows,
  type CommitRecords,
  DECIDED,
  type OpenCommitRecord,
  type TransactionAttempt,
} from "../commit_records.ts";
import { noTransactionError, sqlRunnerOf } from "../postgres/transaction.ts";
import type { IdempotencyRecord } from "../turn.ts";

/** Creates a savepoint at the start of the step. If releasing it fails later, the transaction has ended or failed. */
const SAVEPOINT = "savepoint cinema_step";

/** The SQLSTATEs for a statement outside of a transaction, and for a savepoint that does not exist. */
const TRANSACTION_ENDED_CODES: readonly unknown[] = ["25P01", "3B001"];

/** The step attempt that holds the lock on a commit record. */
interface LockHolder {
  /**
   * Whether the attempt's commit is in flight. Before that, another caller can revoke the lock, and the attempt then
   * rolls back.
   */
  isCommitting: boolean;
  readonly released: PromiseWithResolvers<void>;
}

/**
 * The in-memory commit records of one shard. A record is added when the database acknowledges the step's commit. A
 * simulated kill never happens between the commit and the record.
 */
export class MemoryCommitRecords implements CommitRecords {
  readonly #recordsOf: (entityId: string) => Map<string, IdempotencyRecord>;
  readonly #holders: Map<string, LockHolder> = new Map();

  constructor(recordsOf: (entityId: string) => Map<string, IdempotencyRecord>) {
    this.#recordsOf = recordsOf;
  }

  async open(
    rows: CommitRecordRows,
    { signal, transaction }: TransactionAttempt,
  ): Promise<OpenCommitRecord | undefined> {
    const run = transaction && sqlRunnerOf(transaction);
    if (run !== undefined && !await isTransactionOpen(run(SAVEPOINT))) throw noTransactionError();
    const key = keyOf(rows);
    for (let other; (other = this.#holders.get(key)) !== undefined;) {
      // If this wait is aborted, revoke the other attempt's lock, as a server would time out a frozen transaction.
      const removeAbortListener = onAbort(signal, () => this.#revokeLock(key));
      await other.released.promise;
      removeAbortListener();
      signal.throwIfAborted();
    }
    if (this.#isDecided(rows)) return undefined;
    const holder: LockHolder = { isCommitting: false, released: Promise.withResolvers() };
    this.#holders.set(key, holder);
    let writtenOutcome = "";
    return {
      write: async (outcome) => {
        // Check the transaction now: PostgreSQL silently turns the `commit` of a failed transaction into a rollback.
        if (run !== undefined && !await isTransactionOpen(run(`release ${SAVEPOINT}`))) return false;
        if (this.#holders.get(key) !== holder) throw new Error("The transaction was aborted");
        writtenOutcome = outcome;
        return holder.isCommitting = true;
      },
      fail: () => Promise.resolve(this.#release(key, holder)),
      ended: (hasCommitted) => {
        if (hasCommitted) this.#decide(rows, writtenOutcome);
        this.#release(key, holder);
      },
    };
  }

  close(rows: CommitRecordRows, outcome: string): Promise<boolean> {
    const isFree = this.#revokeLock(keyOf(rows));
    if (isFree && !this.#isDecided(rows)) this.#decide(rows, outcome);
    return Promise.resolve(isFree);
  }

  #isDecided({ mark }: CommitRecordRows): boolean {
    return this.#recordsOf(mark.stream).has(mark.id);
  }

  #decide({ mark, outcome }: CommitRecordRows, answer: string): void {
    const row = { content: DECIDED, at: 0, until: Infinity };
    this.#recordsOf(mark.stream)
      .set(mark.id, { ...row, id: mark.id, answer: "{}" })
      .set(outcome.id, { ...row, id: outcome.id, answer });
  }

  /** Revokes the lock on a record, unless its holder is committing. Returns whether the record is now unlocked. */
  #revokeLock(key: string): boolean {
    const holder = this.#holders.get(key);
    if (holder?.isCommitting === false) this.#release(key, holder);
    return !this.#holders.has(key);
  }

  #release(key: string, holder: LockHolder): void {
    if (this.#holders.get(key) === holder) this.#holders.delete(key);
    holder.released.resolve();
  }
}

/** Awaits a savepoint statement, and returns `false` if its error shows that the step's transaction is not open. */
function isTransactionOpen(statement: Promise<unknown>): Promise<boolean> {
  return statement.then(
    () => true,
    (error) => TRANSACTION_ENDED_CODES.includes(error?.code) ? false : Promise.reject(error),
  );
}

function keyOf({ mark }: CommitRecordRows): string {
  return `${mark.id} ${mark.stream}`;
}
