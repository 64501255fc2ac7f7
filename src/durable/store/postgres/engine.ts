/**
 * A PostgreSQL store as several nodes use it.
 * @module
 */

import type { Clock } from "../../../clock.ts";
import { StoreError } from "../../errors.ts";
import { COMMIT_LENGTH_MAX } from "../../limits.ts";
import type { Lease, OwnedShard, SharedShard, SharedStore } from "../shared_store.ts";
import type { Commit, KeyRange, StoredProjection } from "../store.ts";
import { afterPrefix, keyOf, kindOf, streamOf } from "../turn.ts";
import { Batcher } from "./batcher.ts";
import type { Parameter, Row } from "./client.ts";
import { parametersOf, type ShardCommit } from "./commit.ts";
import { FENCED, HANDLED } from "./commit_function.ts";
import type { Answer, Database } from "./database.ts";
import { Loader } from "./loader.ts";
import { PostgresShard } from "./shard.ts";
import * as sql from "./statements.ts";
import { storeError } from "./store_error.ts";
import { inSchema } from "./tables.ts";

/** How many past epochs of a shard are kept, because a former owner may still ask where its epoch ended. */
export const EPOCHS_KEPT = 1_000;

/** What a {@linkcode PostgresEngine} needs. */
export interface EngineOptions {
  readonly database: Database;
  readonly clock: Clock;
  readonly schema: string;
  readonly shards: number;
}

/** Implements the shared store on PostgreSQL. */
export class PostgresEngine implements SharedStore {
  readonly name: string;
  readonly shards: number;
  readonly #database: Database;
  readonly #schema: string;
  readonly #underWay: Set<Promise<unknown>> = new Set();
  #closed: StoreError | undefined;
  /** Caches the statements rewritten for this schema, keyed by their original text. */
  readonly #texts: Map<string, string> = new Map();
  readonly #writes: Batcher<ShardCommit, Commit>;
  readonly #checks: Batcher<ShardCommit, Commit>;
  readonly #loader: Loader;

  /** The tables must already exist. */
  constructor({ database, clock, schema, shards }: EngineOptions) {
    this.name = database.name;
    this.shards = shards;
    this.#database = database;
    this.#schema = schema;
    const bounds = { clock, sizeMax: COMMIT_LENGTH_MAX };
    this.#writes = new Batcher({
      ...bounds,
      sizeOf: ({ batch }) => batch.length,
      act: (commits) => this.#write(commits),
    });
    this.#checks = new Batcher({ ...bounds, sizeOf: () => 1, act: (commits) => this.#check(commits) });
    this.#loader = new Loader(clock, (text, parameter) => this.#ask("read an actor", text, parameter));
  }

  shard(kind: string, index: number): SharedShard {
    return new PostgresShard(this, `${kind}/${index}`);
  }

  async renewLease(node: string): Promise<Lease> {
    const rows = await this.ask("say that this node lives", sql.HEARD, node);
    return { now: Number(rows[0]![0]), nodes: rows.map(([, name]) => `${name}`), timeline: `${rows[0]![2]}` };
  }

  async endLease(node: string): Promise<void> {
    await this.ask("say that this node has ended", sql.LEFT, node);
  }

  async owned(kinds: readonly string[]): Promise<readonly OwnedShard[]> {
    const rows = await this.ask("read the shards", sql.OWNED, kinds.join("/"));
    return rows.map(([shard, epoch, owner, version]) => ({
      kind: kindOf(`${shard}`),
      index: Number(keyOf(`${shard}`)),
      epoch: Number(epoch),
      owner: owner === null ? undefined : `${owner}`,
      version: Number(version),
    }));
  }

  async projections(): Promise<readonly StoredProjection[]> {
    const rows = await this.ask("read the projections", sql.PROJECTIONS);
    return rows.map(([name, isHoldingBack]) => ({ name: `${name}`, isHoldingBack: Number(isHoldingBack) === 1 }));
  }

  async forgetCursor(projection: string): Promise<void> {
    await this.ask("retire a projection", sql.FORGET_CURSOR, projection);
  }

  async compactedActors(kind: string): Promise<number> {
    const from = streamOf(kind, "");
    const [row] = await this.ask("count compacted actors", sql.COMPACTED_ACTORS, from, afterPrefix(from));
    return Number(row![0]);
  }

  async keys(kind: string, { prefix, after, limit }: KeyRange): Promise<readonly string[]> {
    // PostgreSQL refuses a text with `\0`. No key has one, and it sorts first, so `after` can end before it.
    if (prefix.includes("\0")) return [];
    const from = streamOf(kind, prefix);
    const last = after === undefined ? "" : streamOf(kind, after.split("\0")[0]!);
    const rows = await this.ask("read the keys", sql.KEYS, from, afterPrefix(from), last, limit);
    return rows.map(([stream]) => keyOf(`${stream}`));
  }

  /** The rows of an actor, with the first page of its events. */
  load(stream: string): Promise<readonly Row[]> {
    if (this.#closed !== undefined) return Promise.reject(this.#closed);
    return this.#track(this.#loader.load(stream));
  }

  /** Stores a shard's batch. For an empty batch, only checks that the claim still holds. */
  commit(commit: ShardCommit): Promise<Commit> {
    if (this.#closed !== undefined) return Promise.resolve({ kind: "failed", error: this.#closed });
    return this.#track((commit.batch.turns === 0 ? this.#checks : this.#writes).add(commit));
  }

  /** Runs a statement that may be done twice; `action` says what for, as in "read the keys". */
  ask(action: string, text: string, ...parameters: readonly (string | number)[]): Promise<readonly Row[]> {
    if (this.#closed !== undefined) return Promise.reject(this.#closed);
    return this.#track(this.#ask(action, text, ...parameters));
  }

  /** Runs a statement that takes long, and must not be done twice. */
  writeLong(text: string, ...parameters: readonly string[]): Promise<Answer> {
    if (this.#closed !== undefined) return Promise.reject(this.#closed);
    return this.#track(this.#database.writeLong(this.#text(text), parameters));
  }

  /** Refuses new calls, and resolves when all pending ones have finished. */
  async close(): Promise<void> {
    this.#closed ??= new StoreError("closed", `Cannot use ${this.name}: the store is closed`);
    await this.#database.stopRetrying();
    await Promise.allSettled(this.#underWay);
    this.#database.leave();
  }

  async #track<T>(asked: Promise<T>): Promise<T> {
    this.#underWay.add(asked);
    try {
      return await asked;
    } finally {
      this.#underWay.delete(asked);
    }
  }

  #ask(action: string, text: string, ...parameters: readonly (string | number)[]): Promise<readonly Row[]> {
    return this.#database.ask(action, this.#text(text), parameters.map(String), {
      isPlannedAnew: sql.PLANNED_ANEW.has(text),
      isLoad: sql.LOADS.has(text),
    });
  }

  #text(text: string): string {
    let known = this.#texts.get(text);
    if (known === undefined) this.#texts.set(text, known = inSchema(text, this.#schema));
    return known;
  }

  /** Writes all commits in one statement. If one of them makes it fail, retries each shard separately. */
  async #write(commits: readonly ShardCommit[]): Promise<readonly Commit[]> {
    const { rows, fault } = await this.#send(commits);
    if (rows !== undefined) return commits.map(() => ({ kind: "stored" }));
    const { outcome, code } = fault;
    const isOfOne = code === FENCED || code === HANDLED || outcome === "refused";
    if (isOfOne && commits.length > 1) {
      const results: Commit[] = [];
      for (const commit of commits) results.push(...await this.#write([commit]));
      return results;
    }
    if (code === FENCED) return [await this.#lost(commits[0]!)];
    if (code === HANDLED) return [{ kind: "handled" }];
    const kind = outcome === "refused" ? "refused" : outcome === "lost" ? "unknown" : "failed";
    const error = storeError(`Cannot write ${this.name}`, fault);
    return commits.map(() => ({ kind, error }));
  }

  async #send(commits: readonly ShardCommit[]): Promise<Answer> {
    let parameters: readonly Parameter[];
    try {
      parameters = parametersOf(commits);
    } catch (cause) {
      // The commit exceeds the maximum string length.
      return { fault: { outcome: "refused", code: undefined, cause } };
    }
    return await this.#database.write(this.#text(sql.COMMIT), parameters);
  }

  /** Finds out whose claims hold. */
  async #check(commits: readonly ShardCommit[]): Promise<readonly Commit[]> {
    try {
      const rows = await this.#database.ask(
        "read the shards",
        this.#text(sql.CHECK),
        parametersOf(commits).slice(0, 4),
      );
      const held = new Set(rows.map(([number]) => Number(number) - 1));
      return await Promise.all(commits.map((commit, at) => held.has(at) ? { kind: "stored" } : this.#lost(commit)));
    } catch (error) {
      return commits.map(() => ({ kind: "failed", error }));
    }
  }

  /** Why a claim does not hold: another owner has the shard, or the store has forgotten what it had confirmed. */
  async #lost({ shard, claim }: ShardCommit): Promise<Commit> {
    let row: Row | undefined;
    try {
      [row] = await this.#ask("read a shard", sql.SHARD, shard, claim.epoch);
    } catch {
      // The cause is unknown, but the claim is certainly lost.
      return { kind: "fenced" };
    }
    if (row === undefined) return { kind: "went-back" };
    const [epoch, id, position, endedId, endedAt] = row;
    const isOurs = Number(epoch) === claim.epoch && id === claim.id;
    const wasOurs = Number(epoch) > claim.epoch && endedId === claim.id;
    const reached = isOurs ? Number(position) : wasOurs ? Number(endedAt) : -1;
    const isForgotten = Number(epoch) > claim.epoch + EPOCHS_KEPT;
    return { kind: reached >= claim.position || isForgotten ? "fenced" : "went-back" };
  }
}
