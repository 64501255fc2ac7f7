/**
 * Recognizes the errors that a setting of the client or the server causes, and says what to change.
 * @module
 */

/** The fields of an error of the server or of a client. */
interface ErrorFields {
  readonly code?: unknown;
  readonly severity?: unknown;
  readonly message?: unknown;
}

const PARAMETER_ADVICE =
  "Remove or correct that parameter in the connection URL or the client's options. Those of other " +
  "libraries, such as Prisma's pgbouncer, schema and connection_limit, do not apply here: for a schema, " +
  "pass the option schema to PostgresStore.open()";
const POOLER_PARAMETER_ADVICE =
  "The pooler does not pass that parameter on: remove it from the connection URL or the " +
  "client's options. If the server has such a setting, use ALTER ROLE ... SET instead";
const LOGIN_ADVICE = "Check the user, password and database in the connection URL";
const TLS_ADVICE = "Check sslmode in the connection URL, or the client's option ssl";
const CERTIFICATE_ADVICE = "Check the host name, and pass the certificate authority of the server as sslrootcert. " +
  "For a URL without that, Cinema uses the file that PGSSLROOTCERT names. On Deno, a client that you create " +
  "yourself is safe only with DENO_CERT instead";
const AUTHENTICATION_ADVICE =
  "Check channel_binding and require_auth in the connection URL, and the server's pg_hba.conf";

/** The server's codes for a startup parameter that it does not know, cannot parse, or may not change. */
const PARAMETER_CODES: readonly unknown[] = ["42704", "42601", "42602", "22023", "55P02"];

/** The codes with which a client, or its runtime, gives up a connection before it has sent a statement. */
const ADVICE_BY_CLIENT_CODE: ReadonlyMap<unknown, string> = new Map([
  ["SSL_NOT_SUPPORTED", TLS_ADVICE],
  ["AUTH_METHOD_REFUSED", AUTHENTICATION_ADVICE],
  ["AUTH_TYPE_NOT_IMPLEMENTED", AUTHENTICATION_ADVICE],
  ["CHANNEL_BINDING_REQUIRED", AUTHENTICATION_ADVICE],
  ["SASL_MECHANISM_NOT_SUPPORTED", AUTHENTICATION_ADVICE],
  ["CERT_HAS_EXPIRED", "Renew the certificate of the server"],
  ["CERT_SIGNATURE_FAILURE", CERTIFICATE_ADVICE],
  ["DEPTH_ZERO_SELF_SIGNED_CERT", CERTIFICATE_ADVICE],
  ["ERR_TLS_CERT_ALTNAME_INVALID", CERTIFICATE_ADVICE],
  ["SELF_SIGNED_CERT_IN_CHAIN", CERTIFICATE_ADVICE],
  ["UNABLE_TO_GET_ISSUER_CERT_LOCALLY", CERTIFICATE_ADVICE],
  ["UNABLE_TO_VERIFY_LEAF_SIGNATURE", CERTIFICATE_ADVICE],
]);

/**
 * Connection errors recognized by their message: PgBouncer uses one code for all errors, and `npm:pg` has none. If a
 * message changes, the connection is retried until the timeout, and the final error still quotes it.
 */
const ADVICE_BY_TEXT: readonly (readonly [RegExp, remedy: string])[] = [
  [/^unsupported startup parameter/, POOLER_PARAMETER_ADVICE],
  [/^(no such (database|user)|(SASL|password) authentication failed)/, LOGIN_ADVICE],
  [/^bouncer config error/, `${LOGIN_ADVICE}, and PgBouncer's log`],
  [/^SASL: .*client password must be/, LOGIN_ADVICE],
  [/^(SSL required|The server does not support SSL connections)/, TLS_ADVICE],
];

/** Returns advice for the user if a misconfiguration prevented the connection. */
export function remedyForConnection({ code, severity, message }: ErrorFields): string | undefined {
  if (severity === "FATAL" && PARAMETER_CODES.includes(code)) return PARAMETER_ADVICE;
  if (code !== undefined && code !== "08P01") return ADVICE_BY_CLIENT_CODE.get(code);
  return ADVICE_BY_TEXT.find(([text]) => text.test(`${message}`))?.[1];
}

/** Reads the server's `statement_timeout`, which is `"0"` if there is none, and whether `version()` may be called. */
export const READ_SETTINGS_SQL =
  "select current_setting('statement_timeout'), has_function_privilege('version()', 'execute')::int";

/** Returns a warning for PGlite. Not all of its versions give their name, but they do give their platform. */
export function warningsAboutServer(version: string): readonly string[] {
  if (!version.includes(" on wasm32-")) return [];
  return [
    "the server is PGlite, as in prisma dev. Its connections share one session, so concurrent statements, also your " +
    "own, can hang or get each other's rows. Use a PostgreSQL server, or give Entities.open the path of a SQLite file",
  ];
}

/**
 * Returns advice for the user if a server-side timeout ended a statement or transaction.
 *
 * @param statementTimeout The server's setting. Its error has the same code as a cancellation by an administrator.
 */
export function remedyForTimeout({ code }: ErrorFields, statementTimeout: string): string | undefined {
  if (code === "57014" && statementTimeout !== "0") {
    return raiseSettingAdvice(`statement_timeout, which is ${statementTimeout},`);
  }
  if (code === "25P03") return raiseSettingAdvice("idle_in_transaction_session_timeout");
  if (code === "25P04") return raiseSettingAdvice("transaction_timeout");
  return undefined;
}

function raiseSettingAdvice(setting: string): string {
  return `Raise ${setting} for the store's role or client, or set it to 0`;
}
