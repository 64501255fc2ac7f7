/**
 * Finds the queries that the function of a `transaction` step has not awaited, with `npm:postgres`, `npm:pg`, Drizzle
 * and Kysely.
 * @module
 */

import { driverErrorOf, IN_FAILED_TRANSACTION } from "../../store/postgres/transaction.ts";
import { HeldError } from "../api/errors.ts";
import type { Warning } from "../api/warning.ts";
import { never } from "../code/replay.ts";
import { BuilderWatch, isQueryBuilder } from "./builder_watch.ts";

type Method = (...args: unknown[]) => unknown;

/** A query or a fragment of `npm:postgres`, versions 3 and 4. It runs only once `then` or `execute` is called. */
interface LazyQuery extends Promise<unknown> {
  readonly executed: boolean;
  readonly tagged: boolean;
  readonly strings: readonly string[];
  readonly args: unknown;
  readonly cursorRows?: number;
  /** Sends the query to the database. */
  handle(): void;
  reject(error: Error): void;
}

/** The methods of a transaction of `npm:postgres` that return a lazy query. */
const LAZY_METHODS: readonly string[] = ["unsafe", "file", "batch"];

/** The `npm:postgres` methods that call a function with a nested transaction. */
const NESTING_METHODS: readonly string[] = ["savepoint", "begin"];

/** How much of a query a warning quotes. */
const QUOTED_LENGTH = 100;

/** Watches the queries of one attempt of a `transaction` step, to find those that it has not awaited. */
export class QueryWatch {
  /**
   * The error of the last query that has failed, unless it failed only because the transaction was aborted. It must
   * be the last one, because a savepoint may have absorbed earlier errors.
   */
  failure: Error | undefined;
  readonly #step: string;
  /** The unsettled queries, excluding fragments of other queries. */
  readonly #unsettled: Set<Promise<unknown>> = new Set();
  /** The queries whose arguments were already searched for fragments. */
  readonly #searched: WeakSet<object> = new WeakSet();
  #builders: BuilderWatch | undefined;
  #state: "running" | "ended" | "held" = "running";

  constructor(step: string) {
    this.#step = step;
  }

  /** Returns a wrapper of `tx` that tracks its queries, or `tx` itself for an unknown database client. */
  watched(tx: unknown): unknown {
    const { unsafe, savepoint, query, escapeLiteral } = (tx ?? {}) as Record<string, unknown>;
    if ([tx, unsafe, savepoint].every(isMethod)) return this.#wrapPostgresJs(tx as Method);
    if ([query, escapeLiteral].every(isMethod)) return this.#wrapPgClient(tx as { query: Method });
    if (!isQueryBuilder(tx)) return tx;
    return (this.#builders ??= new BuilderWatch((send) => this.#sendQuery(send, []))).watched(tx);
  }

  /**
   * Called when the step's function has returned. Returns a warning for each query that never ran. That is not an
   * error, because a correct program may prepare a fragment or a query and then not need it.
   *
   * @throws {HeldError} If a query is still running, because the code that awaits it may have more to write.
   */
  check(): Warning[] {
    const open = [...this.#unsettled];
    // Check whether any query is still running. Cursors are exempt: the promise of a cursor never settles, and the
    // cursor may still be closing after the step has left its loop with `break`.
    if (open.some((query) => !isLazy(query) || (query.executed && query.cursorRows === undefined))) {
      this.#state = "held";
      throw new HeldError(
        `a function of the transaction "${this.#step}" has returned while one of its queries was still running, so ` +
          "it was rolled back: await every query, and use for...of or Promise.all() instead of forEach(async ...)",
      );
    }
    const unsent = open.filter(isLazy).filter(({ executed }) => !executed);
    return [
      ...unsent.flatMap((query) => warningsOf(query, this.#step)),
      ...(this.#builders?.unsent ?? []).map((calls) => neverRanWarning(this.#step, calls, calls)),
    ];
  }

  /** Rejects further queries, which would run outside of the transaction. */
  end(): void {
    if (this.#state === "running") this.#state = "ended";
    for (const query of this.#unsettled) if (isLazy(query) && !query.executed) this.#block(query);
    this.#unsettled.clear();
  }

  #wrapPostgresJs(tx: Method): Method {
    const lazy = (make: Method): Method => (...args) => this.#track(make.apply(tx, args), args);
    const nested = (arg: unknown) => isMethod(arg) ? (inner: unknown) => arg(this.watched(inner)) : arg;
    const members = Object.entries(tx).map(([name, value]) => {
      if (LAZY_METHODS.includes(name)) return [name, lazy(value)];
      if (!NESTING_METHODS.includes(name)) return [name, value];
      return [name, (...args: unknown[]) => this.#sendQuery(() => value.apply(tx, args.map(nested)), args)];
    });
    return Object.assign(lazy(tx), Object.fromEntries(members));
  }

  /** Wraps an `npm:pg` client without modifying it, because later transactions reuse the client. */
  #wrapPgClient(client: { query: Method }): object {
    const methods: Record<string, Method> = Object.create(null);
    for (let owner = client; owner !== null && owner !== Object.prototype; owner = Object.getPrototypeOf(owner)) {
      for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(owner))) {
        if (isMethod(value) && name !== "constructor") methods[name] ??= value.bind(client);
      }
    }
    const query: Method = (...args) => this.#sendQuery(() => client.query(...args), []);
    const members = Object.entries({ ...methods, query }).map(([name, value]) => [name, { value, writable: true }]);
    return Object.create(client, Object.fromEntries(members));
  }

  /**
   * Calls a method that sends its SQL immediately. Once an unawaited query has put the workflow on hold, queries hang
   * instead of failing, because an unhandled rejection would end the process.
   */
  #sendQuery(call: () => unknown, args: readonly unknown[]): unknown {
    if (this.#state !== "running") {
      return this.#state === "held" ? never() : Promise.reject(this.#transactionEndedError());
    }
    const sent = call();
    if (!(sent instanceof Promise)) return sent;
    return this.#track(sent.catch((error) => this.#state === "held" ? never() : Promise.reject(error)), args);
  }

  #track(returned: unknown, args: readonly unknown[]): unknown {
    if (!(returned instanceof Promise)) return returned;
    if (this.#state !== "running") {
      if (isLazy(returned)) this.#block(returned);
      return returned;
    }
    this.#forgetFragments(args);
    this.#searched.add(returned);
    this.#unsettled.add(returned);
    const ended = () => void this.#unsettled.delete(returned);
    const failed = (error: unknown) => {
      ended();
      const cause = driverErrorOf(error);
      if (cause !== undefined && cause.code !== IN_FAILED_TRANSACTION) this.failure = cause;
    };
    // Use the native `then`, because the `then` of a lazy query would run the query.
    Promise.prototype.then.call(returned, ended, failed);
    return returned;
  }

  /** Stops tracking the queries that are embedded in another query's arguments, including in lists and helpers. */
  #forgetFragments(args: readonly unknown[]): void {
    const rest = [...args];
    const seen = new Set<object>();
    while (rest.length > 0 && this.#unsettled.size > 0) {
      const value = rest.pop();
      if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) continue;
      if (isLazy(value)) this.#unsettled.delete(value);
      if (seen.has(value) || this.#searched.has(value)) continue;
      seen.add(value);
      for (const part of isLazy(value) ? [value.args] : Object.values(value)) rest.push(part);
    }
  }

  /** Prevents a lazy query from being sent after the transaction has ended. */
  #block(query: LazyQuery): void {
    query.handle = () => {
      if (this.#state !== "held") query.reject(this.#transactionEndedError());
    };
  }

  #transactionEndedError(): Error {
    return new Error(
      `Cannot run this query, because the transaction "${this.#step}" has ended. Await every query before its ` +
        "function returns",
    );
  }
}

function warningsOf({ strings, tagged }: LazyQuery, step: string): Warning[] {
  const sql = strings.join("?").trim().replace(/\s+/g, " ").slice(0, QUOTED_LENGTH);
  // An empty fragment does nothing.
  if (tagged && sql === "") return [];
  // A tagged template has a fixed text, so each gets its own warning topic. Other SQL strings share one topic, because
  // a program can build any number of them.
  return [neverRanWarning(step, sql, tagged ? sql : "")];
}

function neverRanWarning(step: string, query: string, topic: string): Warning {
  const text = `The transaction "${step}" has made a query that never ran: ${JSON.stringify(query)}. Await it, after ` +
    "execute() if its client needs that. If it is not always needed, make it only where it is used";
  return { text, topic: `unused query ${topic}` };
}

function isLazy(value: unknown): value is LazyQuery {
  return value instanceof Promise && "executed" in value && "handle" in value && "strings" in value;
}

function isMethod(value: unknown): value is Method {
  return typeof value === "function";
}
