/**
 * The commit records of `transaction` steps in PostgreSQL. An attempt holds an advisory lock until its transaction
 * ends, so that the store can tell without waiting whether one is open.
 *
 * A transaction is refused unless it is on the server on which the shard was taken. A failover therefore loses the
 * writes of a step only together with its result.
 * @module
 */

import { ignore } from "../../base/waiting/ignore.ts";
import { STEP_IDEMPOTENCY_RETENTION_MS } from "../../keyed/limits.ts";
import {
  type CommitRecordRows,
  type CommitRecords,
  DECIDED,
  ForeignDatabaseError,
  type OpenCommitRecord,
  type TransactionAttempt,
  UNDECIDED,
} from "../commit_records.ts";
import { TRANSACTION_TIMEOUT_GRACE_MS } from "../limits.ts";
import type { PostgresEngine } from "./engine.ts";
import { DURABLE_COMMIT_SQL, START_TIME } from "./schema/sql.ts";
import { inSchema } from "./schema/schema_name.ts";
import { literal, noTransactionError, UserTransaction, withAdvice } from "./transaction.ts";

const NOW_SQL = "(extract(epoch from clock_timestamp()) * 1000)::bigint";

/** The SQL values for the `at` and `until` (expiry) columns of the `answered` table. */
const TIMES_SQL = `${NOW_SQL}, ${NOW_SQL} + ${STEP_IDEMPOTENCY_RETENTION_MS}`;

const INSERT_SQL = "insert into cinema.answered as t (stream, id, content, answer, at, until)";

/** The longest timeout that the server accepts. */
const TIMEOUT_MAX_MS = 2 ** 31 - 1;

const CLOSE_SQL = `with attempts as (select pg_try_advisory_xact_lock(${
  advisoryLockKeySql("$1::text", "$2::text")
}) as have_ended
    where ${DURABLE_COMMIT_SQL} is not null),
  marked as (${INSERT_SQL} select $1::text, $2::text, '${DECIDED}', '{}', ${TIMES_SQL} from attempts where have_ended
    on conflict (stream, id) do update set content = '${DECIDED}' where t.content = '${UNDECIDED}' returning 1),
  outcome as (${INSERT_SQL} select $1::text, $3::text, '', $4::text, ${TIMES_SQL} from marked)
  select have_ended::text from attempts`;

const FAIL_SQL = "do $$ begin raise exception 'The workflow has aborted this transaction'; end $$";

/** The SQLSTATE for a missing privilege. */
const INSUFFICIENT_PRIVILEGE = "42501";

/** Writes the commit records of one shard. */
export class PostgresCommitRecords implements CommitRecords {
  readonly #engine: PostgresEngine;
  readonly #startTime: () => string | undefined;

  /**
   * `startTime` returns the start time of the server on which the shard was claimed, to detect a failover. The replay
   * position (see `timelines.ts`) is not compared, because the transaction's role may not be allowed to read it.
   */
  constructor(engine: PostgresEngine, startTime: () => string | undefined) {
    this.#engine = engine;
    this.#startTime = startTime;
  }

  async open(rows: CommitRecordRows, attempt: TransactionAttempt): Promise<OpenCommitRecord | undefined> {
    const rethrowWithAdvice = (error: unknown): never => {
      const { schema } = this.#engine;
      const advice = "A transaction step stores its result with the role that the transaction has. If the function " +
        'sets a role, run "reset role" before it returns. Otherwise grant the role usage on the schema ' +
        `"${schema}", and select, insert and update on its table "answered"`;
      throw withAdvice(error, INSUFFICIENT_PRIVILEGE, advice);
    };
    const record = await this.#open(rows, attempt).catch(rethrowWithAdvice);
    return record && { ...record, write: (outcome) => record.write(outcome).catch(rethrowWithAdvice) };
  }

  async #open(
    rows: CommitRecordRows,
    { transaction, timeoutMs }: TransactionAttempt,
  ): Promise<OpenCommitRecord | undefined> {
    const tx = new UserTransaction(transaction!, this.#engine.schema);
    await this.#verifyAndLimit(tx, Math.min(Math.ceil(timeoutMs) + TRANSACTION_TIMEOUT_GRACE_MS, TIMEOUT_MAX_MS));
    const entityId = literal(rows.mark.stream);
    const mark = literal(rows.mark.id);
    const added = await tx.write((
      isInside,
    ) => `written as (${INSERT_SQL} select ${entityId}, ${mark}, '${UNDECIDED}', '{}', ${TIMES_SQL}
        where case when ${isInside} then pg_advisory_xact_lock(${
          advisoryLockKeySql(entityId, mark)
        })::text is not null end
        on conflict do nothing returning 1)`);
    if (added === undefined) throw noTransactionError();
    if (added === 0) return undefined;
    return {
      // Use an upsert: an `update` would read the index, and so make serializable transactions conflict.
      write: async (outcome) =>
        undefined !==
        await tx.write((
          isInside,
        ) => `marked as (${INSERT_SQL} select ${entityId}, ${mark}, '${DECIDED}', '{}', ${TIMES_SQL}
            where ${isInside} and ${DURABLE_COMMIT_SQL} is not null
            on conflict (stream, id) do update set content = '${DECIDED}' returning 1),
          written as (${INSERT_SQL} select ${entityId}, ${literal(rows.outcome.id)}, '', ${
            literal(outcome)
          }, ${TIMES_SQL}
            from marked returning 1)`),
      fail: async () => void await Promise.try(() => tx.run(FAIL_SQL)).catch(ignore("It is meant to fail")),
    };
  }

  async close({ mark, outcome }: CommitRecordRows, answer: string): Promise<boolean> {
    const [row] = await this.#engine.ask("end a transaction step", CLOSE_SQL, mark.stream, mark.id, outcome.id, answer);
    return row![0] === "true";
  }

  /** Verifies that the transaction is in the store's database, and caps its server-side timeouts at `limitMs`. */
  async #verifyAndLimit(tx: UserTransaction, limitMs: number): Promise<void> {
    const { schema } = this.#engine;
    const hasTables = `to_regclass(${literal(inSchema("cinema.answered", schema))}) is not null`;
    const limits = ["statement_timeout", "idle_in_transaction_session_timeout"].map((name) =>
      capTimeoutSql(name, limitMs)
    );
    const found = await tx.enter(`json_build_array(current_database(), ${hasTables}, ${START_TIME}, ${limits})::text`);
    const [database, hasStoreTables, startTime] = JSON.parse(found) as [string, boolean, string];
    if (!hasStoreTables || database !== await this.#engine.databaseName()) {
      throw new ForeignDatabaseError(`its database "${database}" is not that of the store, ${this.#engine.name}`);
    }
    // A mismatch is retryable: after a failover, store and application may reach the new server at different times.
    if (startTime === this.#startTime()) return;
    throw new Error(
      `The database of the transaction is not that of the store, ${this.#engine.name}: it is on another server, or ` +
        "the server has just restarted. Connect both to the same primary",
    );
  }
}

function advisoryLockKeySql(entityId: string, id: string): string {
  return `hashtextextended(${id} || ${entityId}, 0)`;
}

/** SQL that caps a timeout setting at `ms` for this transaction. A current value of 0 means no timeout. */
function capTimeoutSql(setting: string, ms: number): string {
  const current = `nullif(extract(epoch from current_setting('${setting}')::interval) * 1000, 0)`;
  return `set_config('${setting}', least(${current}, ${ms})::bigint::text, true)`;
}
