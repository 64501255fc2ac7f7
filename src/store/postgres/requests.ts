/**
 * Sends the reads and shard changes of concurrent callers together, so that the cost of a node does not grow with its
 * number of shards.
 * @module
 */

import type { Clock } from "../../base/clock.ts";
import { type BatchedCall, Batcher, bisect } from "./batcher.ts";
import type { PostgresRow } from "./client.ts";
import { type StatementCategory, type StatementRunner, STATEMENTS_MAX } from "./statement_runner.ts";
import { READ_NAMES, ROW_SEPARATOR } from "./schema/read_function.ts";
import type { ReadFields, ReadName, ReadRequests } from "./schema/reads.ts";
import type { ShardChanges } from "./schema/shard_function.ts";
import * as sql from "./statements.ts";
import { isCausedByData } from "./store_error.ts";
import type { ResponseOrigin } from "./timelines.ts";
import { inSchema } from "./schema/schema_name.ts";

/** A result row: its metadata columns, and its payload text if it has one. */
export interface ResultRow<Fields> {
  readonly fields: Fields;
  readonly text: string;
}

/** The result of a read. */
export interface ReadReply<Fields> {
  readonly rows: readonly ResultRow<Fields>[];
  /** Identifies the run of the database server that responded. It changes with a restart or failover. */
  readonly timeline: string;
}

/** The result of a shard change. */
export interface ChangeReply {
  readonly fields: unknown;
  readonly timeline: string;
}

/** A read or shard change waiting to be batched. */
interface Request {
  readonly name: string;
  /** Describes the request in error messages, as in "read an actor". */
  readonly action: string;
  readonly fields: object;
}

type PendingRequest = BatchedCall<Request, ReadReply<unknown>>;

/** Describes how to call a batching SQL function: the one for reads, or the one for shard changes. */
interface BatchFunction {
  readonly text: string;
  readonly category: StatementCategory;
  /** The order in which the function is to process the requests. */
  readonly compare: (a: PendingRequest, b: PendingRequest) => number;
  /** Builds the function's JSON argument, in which each request is numbered by its index. */
  readonly argumentOf: (calls: readonly PendingRequest[]) => unknown;
}

/** The maximum requests per statement. The server takes about a tenth of a second for this many. */
const REQUESTS_MAX = 1_000;

const READ_ORDER: ReadonlyMap<string, number> = new Map(READ_NAMES.map((name, at) => [name, at]));

/** Batches reads and changes of shards. A request that fails rejects with a `StoreError`. */
export class RequestBatcher {
  readonly #database: StatementRunner;
  readonly #clock: Clock;
  readonly #reads: Batcher<Request, ReadReply<unknown>>;
  readonly #changes: Batcher<Request, ReadReply<unknown>>;

  constructor(database: StatementRunner, clock: Clock, schema: string) {
    this.#database = database;
    this.#clock = clock;
    const batcherFor = (target: BatchFunction): Batcher<Request, ReadReply<unknown>> =>
      new Batcher({
        clock,
        width: STATEMENTS_MAX[target.category],
        shareOf: () => 1 / REQUESTS_MAX,
        act: (calls) => this.#send(target, calls.toSorted(target.compare), calls[0]!.since),
      });
    this.#reads = batcherFor({
      text: inSchema(sql.READ, schema),
      category: "reads",
      compare: (a, b) => READ_ORDER.get(a.item.name)! - READ_ORDER.get(b.item.name)!,
      argumentOf: groupReadsByName,
    });
    this.#changes = batcherFor({
      text: inSchema(sql.CHANGE_SHARDS, schema),
      category: "claims",
      compare: (a, b) => compareByShard(a.item.fields as ShardRequest, b.item.fields as ShardRequest),
      argumentOf: (calls) => calls.map(({ item }, request) => ({ request, change: item.name, ...item.fields })),
    });
  }

  read<Name extends ReadName>(
    action: string,
    name: Name,
    fields: ReadRequests[Name],
  ): Promise<ReadReply<ReadFields[Name]>> {
    return this.#reads.add({ name, action, fields }) as Promise<ReadReply<ReadFields[Name]>>;
  }

  /** Applies a shard change, and returns its result, if any. Changes to the same shard keep their order. */
  async change(action: string, name: keyof ShardChanges, fields: ShardRequest): Promise<ChangeReply> {
    const { rows, timeline } = await this.#changes.add({ name, action, fields });
    return { fields: rows[0]?.fields, timeline };
  }

  /** Sends a batch and settles its calls. Returns the calls that did not fit, so that they are requeued. */
  async #send(
    target: BatchFunction,
    calls: readonly PendingRequest[],
    since: number,
  ): Promise<readonly PendingRequest[]> {
    const { text, category, argumentOf } = target;
    const limiter = category === "reads" ? this.#database.reads : undefined;
    // Shard ownership checks sort first and bypass the limit: they are tiny, and any actor's reply may wait for one.
    const ownershipCheckCount = calls.findLastIndex(({ item }) => item.name === "shard") + 1;
    const sent = calls.slice(0, ownershipCheckCount + (limiter?.limitAt(this.#clock.now()) ?? Infinity));
    const result = await this.#database.query(text, [jsonOf(argumentOf(sent))], { category, since, originOf });
    const { rows, fault } = result;
    if (rows === undefined) {
      if (fault.outcome === "lost" && sent.length > ownershipCheckCount) {
        limiter?.timedOut(sent.length - ownershipCheckCount, this.#clock.now());
      }
      if (isCausedByData(fault) && calls.length > 1) {
        return (await bisect(calls, (half) => this.#send(target, half, since))).flat();
      }
      for (const { item, reject } of calls) reject(this.#database.errorOf(item.action, fault));
      return [];
    }
    const results = sent.map((): ResultRow<unknown>[] => []);
    let timeline = "";
    let length = 0;
    for (const [request, fields, text] of rows) {
      length += (text as string | null)?.length ?? 0;
      if (request === null) timeline = text as string;
      else if (fields === null) results.length = Number(request);
      else results[Number(request)] = rowsOf(fields as string, text as string | undefined);
    }
    const reply = { length, sentAt: result.sentAt!, endedAt: this.#clock.now() };
    limiter?.succeeded(results.length - ownershipCheckCount, reply, result.isRepeated ?? false);
    for (const [at, found] of results.entries()) calls[at]!.resolve({ rows: found, timeline });
    return calls.slice(results.length);
  }
}

/** A commit or change of one shard. */
export interface ShardRequest {
  readonly shard: string;
}

/** The order in which every statement locks the rows of shards, so that no two deadlock. */
export function compareByShard({ shard: a }: ShardRequest, { shard: b }: ShardRequest): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

function originOf(rows: readonly PostgresRow[]): ResponseOrigin {
  const [, backend, timeline] = rows.findLast(([request]) => request === null) ?? [];
  return { timeline, backend } as ResponseOrigin;
}

function rowsOf(fields: string, content = ""): ResultRow<unknown>[] {
  const texts = content.split(ROW_SEPARATOR);
  return (JSON.parse(fields) as unknown[]).map((fields, at) => ({ fields, text: texts[at]! }));
}

function groupReadsByName(calls: readonly PendingRequest[]): Record<string, object[]> {
  const reads: Record<string, object[]> = {};
  for (const [request, { item }] of calls.entries()) (reads[item.name] ??= []).push({ request, ...item.fields });
  return reads;
}

/** Serializes to JSON, replacing lone surrogates. The server rejects them, and commits store them as U+FFFD too. */
function jsonOf(value: unknown): string {
  const json = JSON.stringify(value);
  if (!json.includes("\\ud")) return json;
  return JSON.stringify(value, (_, part) => typeof part === "string" ? part.toWellFormed() : part);
}
