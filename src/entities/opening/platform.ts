/**
 * The runtime-specific functions for opening a path or a URL. Only their implementation needs more than web APIs.
 * @module
 */

import type { PostgresJsClient } from "../../store/postgres/client.ts";
import type { Store } from "../../store/store.ts";
import type { OpenOptions, OpenReplica } from "./parts.ts";

/** Creates a PostgreSQL client from a URL, which also names the schema. Disposing of `parts` closes the client. */
export type ConnectTo = (
  url: string,
  parts: AsyncDisposableStack,
  options?: ConnectToOptions,
) => {
  sql: PostgresJsClient;
  schema: string;
  /** Waits for the first connection if the URL's connect timeout is longer than the store's. Never rejects. */
  awaitServer(): Promise<void>;
};

export interface ConnectToOptions extends Pick<OpenOptions, "password"> {
  /** Whether the process may exit while the client has only idle connections. */
  readonly exitsWhenIdle?: boolean;
}

/** The store factories and environment checks that need a server runtime. */
export interface Platform {
  openSqlite(path: string): Promise<Store & AsyncDisposable>;
  /** Loads the cluster and the PostgreSQL client, which a program on SQLite never needs. */
  loadReplica(): Promise<OpenReplica>;
  /** Loads only the PostgreSQL client. */
  loadPostgres(): Promise<ConnectTo>;
  /** Resolves a path against the working directory, without accessing the file. */
  absolutePath(path: string): string;
  /** Whether this process runs the program's modules only for `next build`. */
  isNextBuild(): boolean;
  /** Whether this process is the production server of Next.js, whose code cannot change. */
  isNextProduction(): boolean;
}
