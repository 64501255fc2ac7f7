/**
 * Makes a PostgreSQL client from a URL as providers print it. Their URLs have parameters for libpq, Prisma and
 * node-postgres, which the client would pass on to the server as settings that it does not know.
 * @module
 */

import process from "node:process";
import postgres from "postgres";
import type { ConnectToOptions } from "../opening/platform.ts";
import { checkTlsSettings } from "../../store/postgres/client_check.ts";
import { DEFAULT_SCHEMA } from "../../store/postgres/schema/schema_name.ts";
import { ignore, systemClock, textOf, waitAtMost } from "../../actor/spi.ts";
import { rootCertificate } from "./root_certificate.ts";

/** A client, and the schema that has the store's tables. */
export interface Connected {
  readonly sql: postgres.Sql;
  readonly schema: string;
  /** See `ConnectTo`. */
  awaitServer(): Promise<void>;
}

/** The default of `connect_timeout`, in seconds. A store waits as long for its first connection by itself. */
const CONNECT_SECONDS = 10;

/** Parameters that tune another client or tag the URL. None of them selects the data or protects the connection. */
const IGNORED = [
  ...["pool_timeout", "socket_timeout", "statement_cache_size", "max_connection_lifetime"],
  ...["max_idle_connection_lifetime", "pool_mode", "supa", "workaround", "uselibpqcompat", "client_encoding"],
  ...["keepalives", "keepalives_idle", "keepalives_interval", "keepalives_count", "tcp_user_timeout"],
  ...["fallback_application_name", "load_balance_hosts", "sslcompression", "sslsni"],
];

/** Parameters that the client does not support, and what to do instead. */
const REFUSED: Readonly<Record<string, string>> = {
  hostaddr: "write the address as the host",
  sslidentity: "pass PEM files as sslcert and sslkey",
  sslpassword: "pass a key without a password as sslkey",
};

/** The values of `sslmode` and `ssl`, and the client's name for each. */
const TLS_MODES: ReadonlyMap<string, string> = new Map([
  ...["disable", "allow", "prefer", "require", "verify-ca", "verify-full"].map((mode) => [mode, mode] as const),
  ...["true", "1"].map((yes) => [yes, "verify-full"] as const),
  ...["false", "0"].map((no) => [no, "disable"] as const),
  ["no-verify", "require"],
]);

/** A scheme, a user and a password, hosts with ports, a database, and parameters. */
const PARTS =
  /^(\w+:\/\/(?:[^/?]*@)?(?:(?:\[[^\]]*\]|[^:/?#@,[]*)(?::\d*)?(?:,|(?=[/?]|$)))+(?:\/[^?#@]*)?)(?:\?([^#]*))?$/;

/** Makes a client, which is closed together with the other parts. It connects at its first query. */
export function connectTo(
  given: string,
  parts: AsyncDisposableStack,
  { exitsWhenIdle = false, password }: ConnectToOptions = {},
): Connected {
  const { url, schema } = translate(given, process.env);
  // A pooler may stall on statements that are sent without waiting for the previous answer.
  const sql = postgres(url, {
    "backoff": 0.5,
    "max_pipeline": 1,
    "onnotice": () => {},
    "unref_sockets": exitsWhenIdle,
    ...password !== undefined && { password: checkedPassword(password) },
  });
  parts.defer(() => sql.end({ timeout: 1 }));
  // `awaitServer` sends the password before the store checks its client.
  checkTlsSettings(sql);
  return { sql, schema, awaitServer: () => awaitServer(sql) };
}

/** As in libpq, `connect_timeout` applies to each host in turn. */
async function awaitServer(sql: postgres.Sql): Promise<void> {
  const seconds = sql.options.host.length * Number(sql.options.connect_timeout);
  if (!(seconds > CONNECT_SECONDS)) return;
  const answered = sql.unsafe("select 1").catch(ignore("The store tries again, and explains its failure"));
  await waitAtMost(systemClock, seconds * 1_000, answered);
}

/** Wraps the program's function. No error shows what it has returned. */
function checkedPassword(password: NonNullable<ConnectToOptions["password"]>): () => Promise<string> {
  if (typeof password !== "function") {
    throw new TypeError("Cannot use the option password: it must be a function, such as () => token");
  }
  return async () => {
    const value = await Promise.try(password).catch((cause) => {
      // The store retries after a plain error, but not after a `TypeError`, which is what `fetch` throws.
      throw new Error(`the function password has failed: ${textOf(cause)}`, { cause });
    });
    if (typeof value === "string") return value;
    throw new TypeError(`the function password must return a string, but its result has the type ${typeof value}`);
  };
}

/**
 * The URL as the client understands it, and the schema that it names.
 *
 * @throws {TypeError} If it cannot be read. The error never shows the URL, which may have a password.
 */
export function translate(
  given: string,
  env: Readonly<Record<string, string | undefined>>,
): { readonly url: string; readonly schema: string } {
  const [, base, text] = PARTS.exec(given.trimEnd()) ?? [];
  const query = new URLSearchParams(text);
  if (base === undefined || query.keys().some((name) => name.includes("@"))) {
    throw refusal(
      'it must have the form postgres://user:password@host:port/database. Write "/", "?" and "#" in a password as ' +
        "%2F, %3F and %23",
    );
  }
  const take = (name: string): string | undefined => {
    const value = query.getAll(name).at(-1);
    query.delete(name);
    return value;
  };
  for (const name of IGNORED) take(name);
  for (const [name, remedy] of Object.entries(REFUSED)) {
    if (query.has(name)) throw refusal(`its parameter ${name} is not supported; ${remedy}`);
  }
  if (take("gssencmode") === "require") throw refusal("gssencmode=require is not supported; use sslmode=require");
  query.delete("target_session_attrs", "any");
  if (take("pgbouncer") === "true") query.set("prepare", "false");
  // By default an attempt may hang for longer than a lease lasts.
  if (!query.has("connect_timeout")) query.set("connect_timeout", `${CONNECT_SECONDS}`);
  const max = take("connection_limit") ?? take("max");
  if (max !== undefined && !/^[1-9]\d*$/.test(max)) throw refusal("its connection_limit must be a whole number >= 1");
  if (max !== undefined) query.set("max", max);

  // For Prisma, sslcert is the server's certificate. For libpq it is the client's, which comes with a key.
  if (query.has("sslcert") && !query.has("sslkey") && !query.has("sslrootcert")) {
    query.set("sslrootcert", take("sslcert")!);
  }
  const ssl = take("ssl");
  const isStrict = take("sslaccept") === "strict";
  // As libpq does, it prefers TLS. Heroku and RDS require that, and print no parameter for it.
  const unsaid = query.has("sslrootcert") || query.has("sslcert") ? "require" : "prefer";
  const named = take("sslmode") ?? ssl ?? (env["PGSSLMODE"] || env["PGSSL"] || unsaid);
  const mode = TLS_MODES.get(named);
  if (mode === undefined) {
    throw refusal("its sslmode must be disable, allow, prefer, require, verify-ca or verify-full");
  }
  query.set("sslmode", isStrict && mode !== "disable" ? "verify-full" : mode);
  // With an authority the client insists on TLS, whereas libpq connects without it in the weaker modes.
  const mayVerify = /^(require|verify)/.test(query.get("sslmode")!) && named !== "no-verify";
  const authority = mayVerify && !query.has("sslrootcert") ? rootCertificate() : undefined;
  if (authority !== undefined) query.set("sslrootcert", authority);
  // Without an authority, the client reads verify-ca as verify-full, but checks nothing if it has a certificate itself.
  if (query.get("sslmode") === "verify-ca" && !query.get("sslrootcert")) query.set("sslmode", "verify-full");

  // Prisma puts schema=public into every URL. That schema is the program's, and Supabase publishes its tables.
  const schema = take("schema") || "public";
  return { url: `${base}?${query}`, schema: schema === "public" ? DEFAULT_SCHEMA : schema };
}

function refusal(why: string): TypeError {
  return new TypeError(`Cannot use the PostgreSQL URL: ${why}`);
}
