/**
 * Detects which PostgreSQL client the application has passed, and rejects incompatible ones.
 * @module
 */

import { checkCertificateSupport } from "../../base/platform/requirements.ts";
import type { AnyPostgresClient, PgPool, PostgresJsClient } from "./client.ts";
import type { StatementRunner } from "./statement_runner.ts";
import { PgClient } from "./pg_client.ts";
import { isBeforeVersion4, PostgresJs } from "./postgres_js_client.ts";
import { storeError } from "./store_error.ts";

const CLIENT_ADVICE = 'pass what postgres() of "npm:postgres" returns, or a Pool of "npm:pg"';

const VERSION_3_ERROR_TEXT =
  'Cannot use version 3 of "npm:postgres": it does not tell the store when a commit has not reached the ' +
  'standby, so a failover could lose an answered change. Install version 4 or later, or pass a Pool of "npm:pg"';

/** Wraps the program's client. An error never shows the value, which may be a URL or options with a password. */
export function clientFrom(client: PostgresJsClient | PgPool): AnyPostgresClient {
  const value: unknown = client;
  const { unsafe, savepoint, query, totalCount } = (value ?? {}) as Record<string, unknown>;
  checkTlsSettings(value ?? {});
  if (typeof unsafe === "function") {
    if (typeof savepoint === "function") throw unsupportedClientError("a transaction");
    if (isBeforeVersion4(client as PostgresJsClient)) throw new TypeError(VERSION_3_ERROR_TEXT);
    return new PostgresJs(client as PostgresJsClient);
  }
  if (typeof query === "function") {
    if (totalCount === undefined) throw unsupportedClientError("a single connection, which does not reconnect,");
    return new PgClient(client as PgPool);
  }
  if (typeof value === "string" || value instanceof URL) throw unsupportedClientError("a connection URL");
  if (value instanceof Promise) throw unsupportedClientError("a promise");
  throw unsupportedClientError(value === undefined || value === null ? `${value}` : `this ${typeof value}`);
}

const UNVERIFIED_MODES: readonly string[] = ["disable", "allow", "prefer", "require"];

interface TlsSettings {
  readonly ssl?: boolean | string | { readonly rejectUnauthorized?: boolean | undefined } | null;
}

/** Where both clients keep their TLS settings. */
interface WithTlsSettings {
  readonly options?: TlsSettings;
  /** Only a pool of `pg` has it. Its instances add the settings of the URL and of the environment. */
  readonly Client?: new (options: TlsSettings) => TlsSettings;
}

/** Throws if the client would verify a certificate, and this runtime cannot. Call it before the first statement. */
export function checkTlsSettings({ options = {}, Client }: WithTlsSettings): void {
  checkCertificateSupport(() => {
    // A `stream` factory would open a socket.
    const withoutStream = { ...options, stream: undefined };
    const { ssl } = Client === undefined ? options : new Client(withoutStream);
    if (typeof ssl === "object") return ssl !== null && ssl.rejectUnauthorized !== false;
    // postgres.js passes on the text of a URL, such as "true", and verifies with every mode but these.
    return Boolean(ssl) && !UNVERIFIED_MODES.includes(`${ssl}`);
  });
}

/** Test values that a client's custom parsers and transforms are likely to alter. */
const ECHO_SAMPLES = [' {"snake_case":"2001-02-03T04:05:06Z"} ', "42", "", null, "9007199254740991"] as const;

/**
 * Checks that values arrive as they were sent, and errors with the server's code.
 *
 * @throws {TypeError} If they do not.
 */
export async function checkClient(client: AnyPostgresClient, database: StatementRunner): Promise<void> {
  const echo = "select $1::text, $2::text, $3::text, $4::text, $5::text::bigint";
  const [row] = await database.ask("open a store", echo, ECHO_SAMPLES);
  const isUnchanged = (sample: string | null, value: unknown): boolean => sample === (value ? `${value}` : value);
  const isSame = Array.isArray(row) && ECHO_SAMPLES.every((sample, at) => isUnchanged(sample, row[at]));
  if (!isSame) throw unsupportedClientError("a client that changes the values of rows");
  // Skip the error test for the two known clients, because it would add an error to the server's log at each start.
  if (client.isKnown) return;
  const { fault } = await database.write("select 'a test of the client'::text::int", []);
  if (fault?.outcome === "unsent") throw storeError(`Cannot open a store in ${database.name}`, fault);
  if (fault?.code !== "22P02") {
    throw unsupportedClientError("a client that reports errors in its own way, such as Bun's SQL,");
  }
}

/** Returns a warning if the client lacks internals that the store uses. The client must have run a statement. */
export function warningsAbout({ lacks }: AnyPostgresClient): readonly string[] {
  if (lacks.size === 0) return [];
  const advice = "Pass the client itself instead of a wrapper. If you already do, its version is not fully supported";
  return [`its client lacks what the store needs: ${[...lacks].join("; ")}. ${advice}`];
}

function unsupportedClientError(what: string): TypeError {
  return new TypeError(`Cannot use ${what} as a PostgreSQL client: ${CLIENT_ADVICE}`);
}
