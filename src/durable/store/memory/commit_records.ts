/**
 * The commit records of `transaction` steps in a `MemoryStore`. They need no table, so a test can use any database, or
 * a fake.
 * @module
 */

import { onAbort } from "../../../internal/waiting/abort_listeners.ts";
import {
  type CommitRecordRows,
  type CommitRecords,
  DECIDED,
  type OpenCommitRecord,
  type TransactionAttempt,
} from "../commit_records.ts";
import { noTransactionError, sqlRunnerOf } from "../postgres/transaction.ts";
import type { AnsweredRow } from "../turn.ts";

/** It can be released only in the same transaction, and only if that has not failed. */
const SAVEPOINT = "savepoint cinema_step";

/** The SQLSTATEs for a statement outside of a transaction, and for a savepoint that does not exist. */
const ENDED: readonly unknown[] = ["25P01", "3B001"];

/** The attempt that has a commit record open. */
interface Holder {
  /** Whether its commit is under way. Until then the record can be taken from it, and it rolls back. */
  isCommitting: boolean;
  readonly released: PromiseWithResolvers<void>;
}

/**
 * The commit records of one shard in memory. It adds one when the database reports the commit. A simulated kill never
 * happens between the two.
 */
export class MemoryCommitRecords implements CommitRecords {
  readonly #answersOf: (stream: string) => Map<string, AnsweredRow>;
  readonly #holders: Map<string, Holder> = new Map();

  constructor(answersOf: (stream: string) => Map<string, AnsweredRow>) {
    this.#answersOf = answersOf;
  }

  async open(
    rows: CommitRecordRows,
    { signal, transaction }: TransactionAttempt,
  ): Promise<OpenCommitRecord | undefined> {
    const run = transaction && sqlRunnerOf(transaction);
    if (run !== undefined && !await isInside(run(SAVEPOINT))) throw noTransactionError();
    const key = keyOf(rows);
    for (let other; (other = this.#holders.get(key)) !== undefined;) {
      // A server would by now have ended the transaction of a process that no longer answers.
      const forget = onAbort(signal, () => this.#evict(key));
      await other.released.promise;
      forget();
      signal.throwIfAborted();
    }
    if (this.#isDecided(rows)) return undefined;
    const holder: Holder = { isCommitting: false, released: Promise.withResolvers() };
    this.#holders.set(key, holder);
    let written = "";
    return {
      write: async (outcome) => {
        // PostgreSQL answers the commit of a failed transaction with a rollback, and no error.
        if (run !== undefined && !await isInside(run(`release ${SAVEPOINT}`))) return false;
        if (this.#holders.get(key) !== holder) throw new Error("The transaction was aborted");
        written = outcome;
        return holder.isCommitting = true;
      },
      fail: () => Promise.resolve(this.#release(key, holder)),
      ended: (hasCommitted) => {
        if (hasCommitted) this.#decide(rows, written);
        this.#release(key, holder);
      },
    };
  }

  close(rows: CommitRecordRows, outcome: string): Promise<boolean> {
    const isFree = this.#evict(keyOf(rows));
    if (isFree && !this.#isDecided(rows)) this.#decide(rows, outcome);
    return Promise.resolve(isFree);
  }

  #isDecided({ mark }: CommitRecordRows): boolean {
    return this.#answersOf(mark.stream).has(mark.id);
  }

  #decide({ mark, outcome }: CommitRecordRows, answer: string): void {
    const row = { content: DECIDED, at: 0, until: Infinity };
    this.#answersOf(mark.stream)
      .set(mark.id, { ...row, id: mark.id, answer: "{}" })
      .set(outcome.id, { ...row, id: outcome.id, answer });
  }

  /** Takes the record from its holder if that is possible, and returns whether it is free. */
  #evict(key: string): boolean {
    const holder = this.#holders.get(key);
    if (holder?.isCommitting === false) this.#release(key, holder);
    return !this.#holders.has(key);
  }

  #release(key: string, holder: Holder): void {
    if (this.#holders.get(key) === holder) this.#holders.delete(key);
    holder.released.resolve();
  }
}

/** Whether a statement on the savepoint has run within the transaction of the attempt. */
function isInside(statement: Promise<unknown>): Promise<boolean> {
  return statement.then(() => true, (error) => ENDED.includes(error?.code) ? false : Promise.reject(error));
}

function keyOf({ mark }: CommitRecordRows): string {
  return `${mark.id} ${mark.stream}`;
}
