/**
 * Runs the attempts of `transaction` steps, and finds out whether one has committed. The outcome of such a step is
 * always what the store has beside its commit record; see `store/commit_records.ts`.
 *
 * The outcome is read back after the commit, because the reply to the commit may be lost, or the transaction may have
 * been rolled back silently.
 * @module
 */

import { type Clock, systemClock } from "../../base/clock.ts";
import { onAbort } from "../../base/waiting/abort_listeners.ts";
import { backoffMs } from "../../base/waiting/backoff.ts";
import { sleep, Sleeper, waitAtMost } from "../../base/waiting/delay.ts";
import type { VirtualTime } from "../../base/waiting/virtual_time.ts";
import { Rejection } from "../../values/rejection.ts";
import { StoreError } from "../../keyed/errors.ts";
import {
  type CommitRecordRows,
  commitRecordRowsOf,
  ForeignDatabaseError,
  type OpenCommitRecord,
  UNDECIDED,
} from "../../store/commit_records.ts";
import { type Transaction, withAdvice } from "../../store/postgres/transaction.ts";
import type { Shard } from "../../durable/shard/shard.ts";
import type { IdempotencyRecordId } from "../../store/turn.ts";
import { keyOf, kindOf } from "../../keyed/entity_id.ts";
import { decodeValue, encodeWholeValue } from "../../store/value/workflow_values.ts";
import type { StepContext } from "../api/code.ts";
import { inTransaction } from "../api/database.ts";
import { HeldError } from "../api/errors.ts";
import type { Warning } from "../api/warning.ts";
import type { Step } from "../code/pending.ts";
import { never } from "../code/replay.ts";
import type { Settlement } from "../history/commands.ts";
import { rejectionFrom } from "../history/refusal.ts";
import { COMMIT_RECORD_RETRY, TRANSACTION_IO_MS } from "../limits.ts";
import { QueryWatch } from "./query_watch.ts";
import { awaitQueries } from "./returned_queries.ts";
import { resultOf } from "./attempt_result.ts";
import { ConflictPauses, withCaughtError } from "./transaction_errors.ts";

/** The outcome of a step or of an undo. */
export type StepOutcome = Omit<Settlement, "name">;

/** The dependencies of {@linkcode Transactions}. */
export interface TransactionsHost {
  readonly shard: Pick<Shard, "store" | "retrying">;
  readonly clock: Clock;
  /** Set only in tests that use a virtual clock. */
  readonly virtualTime: VirtualTime | undefined;
  /** Emits a `"warning"` event, at most once per topic and workflow kind. */
  warn(key: string, warning: Warning): void;
}

/** The SQLSTATE of a statement that cannot run in a transaction that is under way. */
const ACTIVE_TRANSACTION_SQLSTATE = "25001";

const ALREADY_BEGUN_ADVICE =
  "The step has already run statements in this transaction. To set an isolation level, pass a " +
  'function as the database, such as (run) => sql.begin("isolation level serializable", (tx) => run(tx, tx)). ' +
  "A statement that cannot run in a transaction belongs in a step()";

/** A step or an undo. */
interface StepOrUndo {
  readonly step: string;
  readonly isUndo: boolean;
  readonly idempotencyKey: string;
  readonly work: Pick<Step, "policy">;
  /** Whether a retry could begin now, apart from the limit of `tries`. */
  readonly mayRetry: boolean;
}

/** The `transaction` steps of one workflow. */
export class Transactions {
  readonly #host: TransactionsHost;
  readonly #entityId: string;
  readonly #sleeper: Sleeper = new Sleeper();
  /** The outcomes that attempts have read, by idempotency key, until their step ends. */
  readonly #cachedOutcomes: Map<string, StepOutcome> = new Map();
  #isStopped = false;

  constructor(host: TransactionsHost, entityId: string) {
    this.#host = host;
    this.#entityId = entityId;
  }

  /** Makes one attempt: calls `run` in a transaction, unless the step has an outcome already. */
  attempt(work: StepOrUndo, run: Step["run"], ctx: StepContext): Promise<unknown> {
    const seed = `${ctx.attempt} ${this.#entityId} ${work.step}`;
    return this.#attempt(work, run, ctx, new ConflictPauses(this.#host.clock, work.work.policy, seed));
  }

  async #attempt(work: StepOrUndo, run: Step["run"], ctx: StepContext, conflicts: ConflictPauses): Promise<unknown> {
    const { clock, shard: { store } } = this.#host;
    const rows = commitRecordRowsOf(this.#entityId, work.idempotencyKey);
    const failure = await this.#transact(work, run, ctx).then(() => undefined, (error) => ({ error }));
    // Read the outcome back: a commit's reply can be lost, and the user's wrapper can hide a failed commit.
    const { outcome, wasOutage } = await this.#outcomeAfterOutage(rows, ctx.signal);
    // After an abort, `decide` reads the outcome instead.
    ctx.signal.throwIfAborted();
    if (outcome !== undefined) this.#cachedOutcomes.set(work.idempotencyKey, outcome);
    if (outcome?.refusal !== undefined) throw rejectionFrom(outcome.refusal);
    if (outcome !== undefined) return decodeValue(outcome.value);
    if ((await store.answered(this.#entityId, rows.mark.id))?.content === UNDECIDED) throw endedEarlyError(work.step);
    if (failure?.error instanceof ForeignDatabaseError) {
      throw new HeldError(
        `"${work.step}" cannot run, because ${failure.error.message}: use step() for other databases`,
      );
    }
    // A database outage rolled the transaction back, which must not count towards the step's `tries`.
    if (wasOutage) return await this.#attempt(work, run, ctx, conflicts);
    const pauseMs = conflicts.pauseAfter(failure?.error);
    if (pauseMs !== undefined) {
      await sleep(clock, pauseMs, ctx.signal);
      ctx.signal.throwIfAborted();
      // A cancel, a timeout or a pause of the workflow ends these repeats, as it ends retries.
      if (work.mayRetry) return await this.#attempt(work, run, ctx, conflicts);
    }
    if (failure !== undefined) throw failure.error;
    throw new Error(
      `The transaction of "${work.step}" has not committed. A function that is given as its database must call its ` +
        "argument in a transaction, and return the promise of the commit",
    );
  }

  /**
   * Finishes a step that had only one attempt, and adds its rows to `obsoleteRecords` for deletion. That includes the
   * commit record, because no stalled process can still be running another attempt.
   */
  forget(id: string, obsoleteRecords: IdempotencyRecordId[]): void {
    const { mark, outcome } = commitRecordRowsOf(this.#entityId, id);
    this.#cachedOutcomes.delete(id);
    obsoleteRecords.push(mark, outcome);
  }

  /**
   * Stores `proposed` as the step's outcome unless it already has one, and returns the final outcome. No attempt can
   * commit afterwards. Adds the outcome's row to `obsoleteRecords`, to be deleted when the history records the outcome.
   *
   * Returns undefined if the history already has an outcome. Never resolves after `stop`.
   */
  async decide(
    id: string,
    proposed: StepOutcome,
    obsoleteRecords: IdempotencyRecordId[],
  ): Promise<StepOutcome | undefined> {
    const { marks } = this.#host.shard.store;
    if (marks === undefined) return proposed;
    const rows = commitRecordRowsOf(this.#entityId, id);
    const found = this.#cachedOutcomes.get(id);
    this.#cachedOutcomes.delete(id);
    obsoleteRecords.push(rows.outcome);
    if (found !== undefined) return found;
    for (let failures = 1; !this.#isStopped; failures++) {
      const decided = await marks.close(rows, JSON.stringify(proposed))
        .then(async (isClosed) => isClosed && { outcome: await this.#readOutcome(rows) })
        .catch((error) => this.#host.shard.retrying(kindOf(this.#entityId), error));
      if (this.#isStopped) break;
      if (decided) return decided.outcome;
      await this.#backOff(failures);
    }
    return await never();
  }

  /** Stops the retry loops of pending `decide` calls. */
  stop(): void {
    this.#isStopped = true;
    this.#sleeper.wake();
  }

  async #backOff(failures: number): Promise<void> {
    await this.#sleeper.sleep(this.#host.clock, backoffMs(failures, COMMIT_RECORD_RETRY));
  }

  /** Reads the outcome, and waits for an unreachable store for as long as the attempt lasts. */
  async #outcomeAfterOutage(
    rows: CommitRecordRows,
    signal: AbortSignal,
  ): Promise<{ readonly outcome: StepOutcome | undefined; readonly wasOutage: boolean }> {
    for (let failures = 1;; failures++) {
      try {
        return { outcome: await this.#readOutcome(rows), wasOutage: failures > 1 };
      } catch (error) {
        if (signal.aborted || !(error instanceof StoreError && error.reason === "unreachable")) throw error;
      }
      await this.#backOff(failures);
      signal.throwIfAborted();
    }
  }

  async #readOutcome({ outcome: { stream: entityId, id } }: CommitRecordRows): Promise<StepOutcome | undefined> {
    const row = await this.#host.shard.store.answered(entityId, id);
    return row && JSON.parse(row.answer);
  }

  async #transact(work: StepOrUndo, run: Step["run"], ctx: StepContext): Promise<void> {
    const { marks } = this.#host.shard.store;
    if (marks === undefined) {
      throw new HeldError(`the transaction "${work.step}" needs a PostgresStore. With SQLite, use step()`);
    }
    const { signal } = ctx;
    const { database, timeout: timeoutMs } = work.work.policy;
    const rows = commitRecordRowsOf(this.#entityId, work.idempotencyKey);
    const releaseClock = this.#freezeVirtualClock(signal);
    let commitRecord: OpenCommitRecord | undefined;
    let isWritten = false;
    let queries: QueryWatch | undefined;
    /** The original error, which the database client may replace with an error from its rollback. */
    let failure: { readonly error: unknown } | undefined;
    const body = async (tx: unknown, transaction: Transaction | undefined): Promise<void> => {
      // Reset the state, because the database client may retry the transaction by calling `body` again.
      commitRecord?.ended?.(false);
      [commitRecord, isWritten, failure] = [undefined, false, undefined];
      if (transaction === undefined) releaseClock();
      signal.throwIfAborted();
      const opened = commitRecord = await marks.open(rows, { transaction, timeoutMs, signal });
      if (opened === undefined) return;
      signal.throwIfAborted();
      let failing: Promise<void> | undefined;
      const forget = onAbort(signal, () => failing = opened.fail());
      queries = new QueryWatch(work.step);
      const value = await this.#call(work.step, run, ctx, tx, queries).finally(() => (forget(), failing));
      signal.throwIfAborted();
      isWritten = await opened.write(JSON.stringify(resultOf(work, value, encodeWholeValue)));
      if (!isWritten) throw endedEarlyError(work.step);
    };
    try {
      await inTransaction(database!, (tx, transaction) =>
        body(tx, transaction).catch((error) => {
          failure = { error };
          throw error;
        }));
    } catch (error) {
      failure ??= { error };
    }
    commitRecord?.ended?.(isWritten && failure === undefined);
    releaseClock();
    if (failure !== undefined) throw withCaughtError(failure.error, queries?.failure);
  }

  /** Calls the function of a step or an undo, and checks that all its queries have finished. */
  async #call(step: string, run: Step["run"], ctx: StepContext, tx: unknown, queries: QueryWatch): Promise<unknown> {
    try {
      const value = await awaitQueries(await Promise.try(run, Object.assign(ctx, { tx: queries.watched(tx) })), step);
      for (const warning of queries.check()) this.#host.warn(keyOf(this.#entityId), warning);
      return value;
    } catch (error) {
      throw error instanceof Rejection || error instanceof HeldError
        ? error
        : withAdvice(error, ACTIVE_TRANSACTION_SQLSTATE, ALREADY_BEGUN_ADVICE);
    } finally {
      queries.end();
    }
  }

  /** Freezes a test's virtual clock during real I/O, to avoid a timeout. Returns a function that unfreezes it. */
  #freezeVirtualClock(signal: AbortSignal): () => void {
    const { virtualTime } = this.#host;
    const { promise, resolve } = Promise.withResolvers<void>();
    if (virtualTime === undefined) return resolve;
    virtualTime.waitFor(waitAtMost(systemClock, TRANSACTION_IO_MS, promise).then(onAbort(signal, resolve)));
    return resolve;
  }
}

function endedEarlyError(step: string): HeldError {
  return new HeldError(
    `the transaction "${step}" was committed or rolled back before its function had returned, so only some of its ` +
      "writes may have happened: check them, and skip() the step",
  );
}
