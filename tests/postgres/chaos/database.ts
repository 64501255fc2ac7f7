/**
 * PostgreSQL as a provider runs it: far away, with a replica that can take its place, and with PgBouncer.
 *
 * @module
 */

import { delay } from "@std/async";
import { pgPool, postgresJs } from "../clients.ts";
import { behindPgBouncer } from "../pgbouncer.ts";
import { Relay } from "../../../.tools/postgres/relay.ts";
import { PostgresServer } from "../../../.tools/postgres/server.ts";

/** The round-trip time from the nodes. */
const LATENCY_MS = 25;

/** After a failed login PgBouncer refuses its clients for 15 s, which is longer than a store waits when it opens. */
const POOLER_WAIT_MS = 30_000;

/** A span of `performance.now()` whose commits a failover may have lost. */
export interface Gap {
  readonly from: number;
  readonly to: number;
}

/** A primary and its replica behind one address. `await using` ends everything. */
export class Database implements AsyncDisposable {
  /** Where nodes connect. */
  url = "";
  /** Where they connect through PgBouncer. */
  pooledUrl = "";
  /** One for each failover to an asynchronous replica. */
  readonly gaps: Gap[] = [];
  readonly #isSynchronous: boolean;
  readonly #stack: AsyncDisposableStack = new AsyncDisposableStack();
  #primary!: PostgresServer;
  #replica!: PostgresServer;
  /** What was the primary before the last failover, until it is removed. */
  #former: PostgresServer | undefined;
  #address!: Relay;
  /** The replica follows the primary through this. */
  #replication!: Relay;

  private constructor(isSynchronous: boolean) {
    this.#isSynchronous = isSynchronous;
  }

  /** Starts the servers, and runs `script` on the primary. */
  static async start(script: string, { isSynchronous }: { readonly isSynchronous: boolean }): Promise<Database> {
    const database = new Database(isSynchronous);
    try {
      await database.#start(script);
    } catch (error) {
      await database[Symbol.asyncDispose]();
      throw error;
    }
    return database;
  }

  /** Ends the primary without warning, and starts it again. */
  async crash(): Promise<void> {
    await this.#primary.stop("crash");
    await this.#primary.run();
    // What it has recovered is visible at once, even if the replica had not confirmed it.
    await this.#primary.replayedBy(this.#replica);
  }

  /** Ends the primary without warning, and promotes the replica. An asynchronous one is `lagMs` behind. */
  async failOver(lagMs: number): Promise<void> {
    const from = performance.now();
    if (!this.#isSynchronous) {
      await this.#primary.replayedBy(this.#replica);
      this.#replication.silence();
      await delay(lagMs);
    }
    await this.#primary.stop("crash");
    if (!this.#isSynchronous) this.gaps.push({ from, to: performance.now() });
    await this.promote();
  }

  /** Promotes the replica, and lets new connections lead to it. Open ones stay with the former primary. */
  async promote(): Promise<void> {
    await this.#replica.promote();
    [this.#former, this.#primary] = [this.#primary, this.#replica];
    this.#address.target = this.#primary.url;
  }

  /** After a promotion, removes the former primary and makes a new replica. Resolves when nodes can connect. */
  async heal(): Promise<void> {
    if (this.#former !== undefined) {
      await this.#former[Symbol.asyncDispose]();
      this.#former = undefined;
      await this.#addReplica();
    }
    await this.#waitForPooler();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#stack.disposeAsync();
    for (const server of new Set([this.#former, this.#replica, this.#primary])) await server?.[Symbol.asyncDispose]();
  }

  async #start(script: string): Promise<void> {
    const stack = this.#stack;
    this.#primary = await PostgresServer.start({ settings: ["wal_keep_size=256MB"] });
    await using admin = postgresJs(this.#primary.url);
    await admin.run(script);
    this.#address = stack.use(new Relay(this.#primary.url));
    this.#replication = stack.use(new Relay(this.#primary.url));
    await this.#addReplica();
    const [started, over] = [Promise.withResolvers<string>(), Promise.withResolvers<void>()];
    const pooling = behindPgBouncer(this.#address.url, (url) => (started.resolve(url), over.promise));
    pooling.catch(started.reject);
    const pooler = await started.promise;
    stack.defer(() => (over.resolve(), pooling));
    this.url = stack.use(new Relay(this.#address.url, { latencyMs: LATENCY_MS })).url;
    this.pooledUrl = stack.use(new Relay(pooler, { latencyMs: LATENCY_MS })).url;
  }

  async #waitForPooler(): Promise<void> {
    await using pool = pgPool(this.pooledUrl);
    for (const end = performance.now() + POOLER_WAIT_MS;; await delay(250)) {
      try {
        return void await pool.run("select 1");
      } catch (error) {
        if (performance.now() > end) throw error;
      }
    }
  }

  async #addReplica(): Promise<void> {
    this.#replication.disconnect();
    this.#replication.target = this.#primary.url;
    this.#replica = await this.#primary.replica(this.#replication.url);
    await this.#primary.setSynchronous(this.#isSynchronous);
  }
}
