/**
 * The clients that programs use, and stores that tests throw away.
 *
 * @module
 */

// @ts-types="@types/pg"
import pg from "pg";
import postgres from "postgres";
import { PostgresStore, type PostgresStoreOptions } from "@cinema/cinema/durable";
import type { SharedStore } from "../../src/store/shared_store.ts";
import { sharedStoreOf } from "../src/durable/engines.ts";

/** A client of a program, which ends with the test. */
export interface TestClient extends AsyncDisposable {
  readonly client: Parameters<typeof PostgresStore.open>[0];
  /** Runs statements without parameters. */
  run(text: string): Promise<unknown>;
}

/** A client of `npm:postgres`. */
export function postgresJs(url: string, options: Parameters<typeof postgres>[1] = {}): TestClient {
  const client = postgres(url, { backoff: () => 0.5, onnotice: () => {}, ...options });
  return { client, run: (text) => client.unsafe(text), [Symbol.asyncDispose]: () => client.end({ timeout: 1 }) };
}

/** A pool of `npm:pg`. */
export function pgPool(url: string, options: pg.PoolConfig = {}): TestClient {
  const client = new pg.Pool({ connectionString: url, ...options });
  return { client, run: (text) => client.query(text), [Symbol.asyncDispose]: () => client.end() };
}

/** How each client is made, by the name of its package. */
export const CLIENTS: Readonly<Record<string, (url: string) => TestClient>> = {
  "npm:postgres": (url) => postgresJs(url),
  "npm:pg": (url) => pgPool(url),
};

/** Whether everything is to be tested, and not only what the gate has time for. */
export const isLong: boolean = Deno.env.get("CINEMA_LONG_TESTS") !== undefined;

/** The server of the tests; `main.ts` says where it is. */
export function serverUrl(): string {
  const url = Deno.env.get("DATABASE_URL");
  if (url === undefined) throw new Error("There is no server: run tests/postgres/main.ts, or set DATABASE_URL");
  return url;
}

/** A store in a schema of its own. */
export interface Trial extends TestClient {
  readonly store: PostgresStore;
  /** The store, as the nodes of a cluster see it. */
  readonly engine: SharedStore;
  readonly schema: string;
}

/** How a store is opened. */
export interface TrialOptions extends PostgresStoreOptions {
  readonly client?: (url: string) => TestClient;
  /** Where the client connects to. */
  readonly url?: string;
}

/** Opens a store in a schema of its own, unless there is to be another one. */
export async function inStore<T>(act: (trial: Trial) => Promise<T>, options: TrialOptions = {}): Promise<T> {
  const { client: connect = CLIENTS["npm:postgres"]!, url = serverUrl(), schema = newSchema(), ...rest } = options;
  await using client = connect(url);
  await using store = await PostgresStore.open(client.client, { schema, ...rest });
  return await act({ ...client, store, engine: sharedStoreOf(store), schema });
}

/** A name that no other test uses. `main.ts` removes the database with all that is in it. */
export function newSchema(): string {
  return `test_${crypto.randomUUID()}`;
}

/** An empty database, for a program that uses the default schema. `await using` drops it. */
export async function newDatabase(): Promise<{ readonly url: string } & AsyncDisposable> {
  const name = `test_${crypto.randomUUID().slice(0, 8)}`;
  const run = async (text: string): Promise<void> => {
    await using client = postgresJs(serverUrl(), { max: 1 });
    await client.run(text);
  };
  await run(`create database ${name} encoding 'UTF8' template template0`);
  const { href } = Object.assign(new URL(serverUrl()), { pathname: name });
  return { url: href, [Symbol.asyncDispose]: () => run(`drop database ${name} with (force)`) };
}
