/**
 * The PostgreSQL implementation of `SharedStore`, which several nodes use concurrently.
 * @module
 */

import type { Clock } from "../../base/clock.ts";
import { StoreError } from "../../keyed/errors.ts";
import type { FoundRun, RunRange, RunRow, RunTally, UndoneRange } from "../runs.ts";
import type { Lease, OwnedShard, ShardName, SharedShard, SharedStore } from "../shared_store.ts";
import type { Claim, CodeVersionRow, Commit, FirstState, StoredProjection } from "../store.ts";
import type { KeyRange } from "../../keyed/key_range.ts";
import { afterPrefix } from "../turn.ts";
import { entityIdOf, keyOf, kindOf } from "../../keyed/entity_id.ts";
import { Batcher } from "./batcher.ts";
import type { PostgresRow } from "./client.ts";
import type { ShardCommit } from "./commit_arguments.ts";
import { CommitBatcher } from "./commits.ts";
import type { StatementCategory, StatementOptions, StatementRunner, TransactionSession } from "./statement_runner.ts";
import { purgeExpired } from "./housekeeping.ts";
import { PostgresInbox } from "./inbox.ts";
import type { StatementResult } from "./pool.ts";
import type { ReadFields, ReadName, ReadRequests, RunRequest } from "./schema/reads.ts";
import { type ChangeReply, type ReadReply, RequestBatcher } from "./requests.ts";
import type { ResponseOrigin } from "./timelines.ts";
import { PostgresShard } from "./shard.ts";
import type { ShardChanges } from "./schema/shard_function.ts";
import * as sql from "./statements.ts";
import { inSchema } from "./schema/schema_name.ts";

/** A statement's parameter. */
type StatementValue = string | number | null;

/** Options of a {@linkcode PostgresEngine}. */
export interface EngineOptions {
  readonly database: StatementRunner;
  readonly clock: Clock;
  readonly schema: string;
  readonly shards: number;
  /** If set, the reason why actors must not run on this store. */
  readonly defect?: Error | undefined;
}

/** Implements the shared store on PostgreSQL. */
export class PostgresEngine implements SharedStore {
  readonly name: string;
  readonly shards: number;
  readonly defect: Error | undefined;
  readonly inbox: PostgresInbox;
  /** Called after each heartbeat with the nodes that hold a lease. */
  onHeartbeat: ((nodes: readonly string[]) => void) | undefined;
  readonly #database: StatementRunner;
  readonly #schema: string;
  readonly #inFlight: Set<Promise<unknown>> = new Set();
  readonly #sessions: Set<TransactionSession> = new Set();
  #closed: StoreError | undefined;
  #databaseName: string | undefined;
  readonly #requests: RequestBatcher;
  readonly #commits: CommitBatcher;
  /** Coalesces concurrent `projections()` calls into one query, as when several projections start together. */
  readonly #projectionListBatcher: Batcher<void, readonly PostgresRow[]>;

  /** The tables must already exist. */
  constructor({ database, clock, schema, shards, defect }: EngineOptions) {
    this.name = database.name;
    this.shards = shards;
    this.defect = defect;
    this.#database = database;
    this.#schema = schema;
    this.inbox = new PostgresInbox(this);
    this.#requests = new RequestBatcher(database, clock, schema);
    this.#commits = new CommitBatcher(database, this.#requests, clock, schema);
    this.#projectionListBatcher = new Batcher({
      clock,
      width: 1,
      shareOf: () => 0,
      act: async (calls) => {
        const rows = await this.ask("read the projections", sql.LIST_PROJECTIONS);
        for (const { resolve } of calls) resolve(rows);
      },
    });
  }

  shard(kind: string, index: number): SharedShard {
    return new PostgresShard(this, `${kind}/${index}`);
  }

  async renewLease(node: string): Promise<Lease> {
    const originOf = ([row]: readonly PostgresRow[]) => ({ timeline: row?.[2], backend: row?.[5] }) as ResponseOrigin;
    const options = { category: "heartbeat", originOf } as const;
    const text = inSchema(sql.RENEW_LEASE, this.#schema);
    const result = await this.#trackInFlight(() => this.#database.query(text, [node], options));
    if (result.rows === undefined) throw this.#database.errorOf("renew the lease", result.fault);
    const [now, , timeline, beat, before] = result.rows[0]!;
    const nodes = result.rows.map(([, name]) => `${name}`);
    this.onHeartbeat?.(nodes);
    // If the statement was retried, the previous heartbeat is unknown: the statement may have overwritten its own first
    // attempt.
    const beatBefore = before === null || result.isRepeated ? undefined : `${before}`;
    return { now: Number(now), nodes, timeline: `${timeline}`, beat: `${beat}`, beatBefore };
  }

  async endLease(node: string): Promise<void> {
    await this.#ask({ category: "heartbeat" }, "end the lease", sql.END_LEASE, [node]);
  }

  trouble(): Error | undefined {
    return this.#database.trouble;
  }

  async lostChanges(): Promise<readonly ShardName[]> {
    const shards = await this.#trackInFlight(() => this.#commits.confirmations.lost());
    return shards.map((shard) => ({ kind: kindOf(shard), index: Number(keyOf(shard)) }));
  }

  async owned(kinds: readonly string[]): Promise<readonly OwnedShard[]> {
    // Query the server even if `kinds` is empty, so that the call also serves as a connectivity check.
    const reads = (kinds.length === 0 ? [""] : kinds).map((kind) => this.read("read the shards", "owned", { kind }));
    return (await Promise.all(reads)).flatMap(({ rows }) => rows).map(({ fields: [shard, epoch, owner, version] }) => {
      return { kind: kindOf(shard), index: Number(keyOf(shard)), epoch, owner: owner ?? undefined, version };
    });
  }

  async projections(): Promise<readonly StoredProjection[]> {
    const rows = await this.#trackInFlight(() => this.#projectionListBatcher.add());
    return rows.map(([name, isHoldingBack]) => ({ name: `${name}`, isHoldingBack: Number(isHoldingBack) === 1 }));
  }

  async forgetCursor(projection: string): Promise<void> {
    await this.ask("retire a projection", sql.FORGET_CURSOR, projection);
  }

  async sendersTo(target: string): Promise<readonly string[]> {
    return (await this.ask("look for messages", sql.SENDERS_TO, target)).map(([shard]) => `${shard}`);
  }

  async releases(kind: string): Promise<readonly CodeVersionRow[]> {
    const { rows } = await this.read("read the releases", "releases", { kind });
    return rows.map(({ fields: [id, version], text }) => ({ id, version, text }));
  }

  async addRelease(kind: string, { id, version, text }: CodeVersionRow): Promise<void> {
    await this.change("add a release", "addRelease", kind, { name: id, version, text });
  }

  async compactedActors(kind: string): Promise<number> {
    const upperBound = afterPrefix(entityIdOf(kind, ""));
    let total = 0;
    for (let from = entityIdOf(kind, "");;) {
      const [last, count] = (await this.ask("count compacted actors", sql.COMPACTED_ACTORS, from, upperBound))[0]!;
      if (last === null) return total;
      total += Number(count);
      from = `${last}\x01`;
    }
  }

  async firstStates(kind: string, from: string, lengthMax: number): Promise<readonly FirstState[]> {
    const rows = await this.ask("read states", sql.FIRST_STATES, from, afterPrefix(entityIdOf(kind, "")), lengthMax);
    return rows.map(([entityId, version, text]) => ({
      stream: `${entityId}`,
      version: Number(version),
      text: `${text}`,
    }));
  }

  async keys(kind: string, { prefix, after, limit }: KeyRange): Promise<readonly string[]> {
    // PostgreSQL rejects text with `\0`. No key contains it and it sorts first, so `after` can be truncated there.
    if (prefix.includes("\0")) return [];
    const from = entityIdOf(kind, prefix);
    // Keys cannot contain `\0`, so appending `\x01` gives the smallest key greater than `after`.
    const next = after === undefined ? from : entityIdOf(kind, `${after.split("\0")[0]}\x01`);
    const request = { first: from, next, beyond: afterPrefix(from), count: limit };
    const { rows } = await this.read("read the keys", "streams", request);
    return rows.map(({ fields: [entityId] }) => keyOf(entityId));
  }

  async isIndexed(kind: string): Promise<boolean> {
    return (await this.read("list workflows", "unindexed", { kind })).rows.length === 0;
  }

  async findRuns(range: RunRange, statuses: readonly RunRow["status"][]): Promise<readonly FoundRun[]> {
    const name = range.tag === undefined ? "findRuns" : "findTagged";
    const { rows } = await this.read("list workflows", name, { ...requestOf(range), statuses });
    return rows.map(({ fields: [entityId, status, version, startedAt, endedAt, tags], text }) => {
      return {
        stream: entityId,
        status: status as RunRow["status"],
        version,
        startedAt,
        endedAt: endedAt ?? undefined,
        text,
        tags,
      };
    });
  }

  async findUndone({ kind, before, limit }: UndoneRange): Promise<readonly FoundRun[]> {
    const rows = await this.ask("list workflows", sql.FIND_UNDONE, kind, before.endedAt, before.stream, limit);
    return rows.map(([entityId, version, startedAt, endedAt, text, tags]) => ({
      stream: `${entityId}`,
      status: "undone",
      version: `${version}`,
      startedAt: Number(startedAt),
      endedAt: Number(endedAt),
      text: `${text}`,
      tags: `${tags}`,
    }));
  }

  async tallyRuns(range: RunRange, status: RunRow["status"]): Promise<RunTally> {
    const name = range.tag === undefined ? "tallyRuns" : "tallyTagged";
    const { rows: [row] } = await this.read("count workflows", name, { ...requestOf(range), status });
    if (row === undefined) return { count: 0, last: undefined };
    const [count, startedAt, entityId] = row.fields;
    return { count, last: count === range.limit ? { startedAt, stream: entityId } : undefined };
  }

  /** The kinds that a node has ever hosted. */
  async kinds(): Promise<readonly string[]> {
    return (await this.ask("list the kinds", sql.LIST_KINDS)).map(([kind]) => `${kind}`);
  }

  async unfinishedKinds(): Promise<readonly string[]> {
    return (await this.ask("list the kinds of workflows", sql.UNFINISHED_KINDS)).map(([kind]) => `${kind}`);
  }

  async overdueKinds(): Promise<readonly string[]> {
    return (await this.ask("list the kinds with overdue timers", sql.OVERDUE_KINDS)).map(([kind]) => `${kind}`);
  }

  get schema(): string {
    return this.#schema;
  }

  /** The database's real name on the server, which may differ from its alias in a connection pooler. */
  async databaseName(): Promise<string> {
    return this.#databaseName ??= `${(await this.ask("name the database", "select current_database()::text"))[0]![0]}`;
  }

  /** Stores a shard's batch. For an empty batch, only checks that the claim still holds. */
  commit(commit: ShardCommit): Promise<Commit> {
    if (this.#closed !== undefined) return Promise.resolve({ kind: "failed", error: this.#closed });
    return this.#trackInFlight(() => this.#commits.commit(commit));
  }

  /** Records that a commit with an unknown outcome turned out to be stored, up to the shard position `position`. */
  confirmed(shard: string, claim: Claim, position: number): void {
    this.#commits.confirmations.add(shard, claim, position);
  }

  /** Runs a read, batched with concurrent ones. `action` describes it in errors, as in "read the keys". */
  read<Name extends ReadName>(
    action: string,
    name: Name,
    request: ReadRequests[Name],
  ): Promise<ReadReply<ReadFields[Name]>> {
    return this.#trackInFlight(() => this.#requests.read(action, name, request));
  }

  /** Applies a change to a shard, batched with concurrent ones, and returns the result. */
  change<Name extends keyof ShardChanges>(
    action: string,
    name: Name,
    shard: string,
    fields: ShardChanges[Name],
  ): Promise<ChangeReply> {
    return this.#trackInFlight(() => this.#requests.change(action, name, { shard, ...fields }));
  }

  tidy(now: number, signal?: AbortSignal): Promise<void> {
    return this.#trackInFlight(() => purgeExpired(this, now, signal));
  }

  /** Runs an unbatched statement, which must be idempotent because it may be retried. */
  ask(action: string, text: string, ...values: readonly StatementValue[]): Promise<readonly PostgresRow[]> {
    return this.#ask({ category: "chores" }, action, text, values);
  }

  /** Like {@linkcode PostgresEngine.ask}, under another concurrency limit so that housekeeping cannot delay it. */
  askInCategory(
    category: StatementCategory,
    action: string,
    text: string,
    ...values: readonly StatementValue[]
  ): Promise<readonly PostgresRow[]> {
    return this.#ask({ category }, action, text, values);
  }

  /** Runs an unbatched, non-idempotent statement. It is retried only if it certainly had no effect. */
  write(
    text: string,
    values: readonly (string | null)[],
    { mayBeStale }: { readonly mayBeStale?: boolean } = {},
  ): Promise<StatementResult> {
    const options = { category: "commits", mayBeStale } as const;
    return this.#trackInFlight(() => this.#database.write(inSchema(text, this.#schema), values, options));
  }

  /** Runs a long, non-idempotent statement, without retries. */
  writeLong(text: string, ...parameters: readonly string[]): Promise<StatementResult> {
    return this.#trackInFlight(() => this.#database.writeLong(inSchema(text, this.#schema), parameters));
  }

  /** Reserves a connection for a long transaction. Closing the store ends the session. */
  session(action: string): Promise<TransactionSession> {
    return this.#trackInFlight(async () => {
      const opened = await this.#database.session(action);
      const session: TransactionSession = {
        run: (text, parameters) => opened.run(inSchema(text, this.#schema), parameters),
        close: () => opened.close().then(() => void this.#sessions.delete(session)),
      };
      this.#sessions.add(session);
      return session;
    });
  }

  /** Refuses new calls, and resolves when all pending ones have finished. */
  async close(): Promise<void> {
    this.#closed ??= new StoreError("closed", `Cannot use ${this.name}: the store is closed`);
    await this.#database.stopRetrying();
    await Promise.allSettled(this.#inFlight);
    await Promise.all(this.#sessions.values().map((session) => session.close()));
    this.#database.leave();
  }

  async #trackInFlight<T>(call: () => Promise<T>): Promise<T> {
    if (this.#closed !== undefined) throw this.#closed;
    const called = call();
    this.#inFlight.add(called);
    try {
      return await called;
    } finally {
      this.#inFlight.delete(called);
    }
  }

  #ask(
    options: StatementOptions,
    action: string,
    text: string,
    values: readonly StatementValue[],
  ): Promise<readonly PostgresRow[]> {
    const parameters = values.map((value) => value === null ? null : `${value}`);
    return this.#trackInFlight(() => this.#database.ask(action, inSchema(text, this.#schema), parameters, options));
  }
}

function requestOf({ kind, tag, since, before, limit }: RunRange): RunRequest {
  return { kind, tag, since, "started_at": before.startedAt, stream: before.stream, count: limit };
}
