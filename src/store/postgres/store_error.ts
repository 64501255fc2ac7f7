/**
 * Classifies errors of PostgreSQL and its clients for retries, and translates them into `StoreError`s.
 * @module
 */

import { withCode } from "../../keyed/error_codes.ts";
import { StoreError, type StoreErrorReason } from "../../keyed/errors.ts";
import { IMPORT_ACTOR_EXISTS, IMPORT_LINE_INVALID, IMPORT_STORE_IN_USE } from "./schema/import_function.ts";
import { UPGRADE_STORE_IN_USE } from "./schema/upgrade.ts";
import { remedyForConnection, remedyForTimeout } from "./settings.ts";

/** The store's own code for a sequence that is behind its table, and that this role may not set. */
export const SEQUENCE_BEHIND = "ZS001";

/**
 * What became of a statement that has failed:
 *
 * - `lost`: the outcome is unknown. This is the default for any error that may have had an effect, because a pooler
 *   that loses its server after a commit reports it with a code of its own choice;
 * - `unsent`: the server never had it;
 * - `again`: it had no effect, because it conflicted with another transaction; it can be retried at once;
 * - `unprepared`: it had no effect, because a pooler does not support prepared statements;
 * - `misdirected`: it had no effect, because its connection is read-only or leads to a former primary; another one
 *   may lead to the primary;
 * - `refused`: it had no effect, because its data was rejected;
 * - `failed`: it had no effect, because the store cannot run it now.
 */
export type StatementOutcome = "lost" | "unsent" | "again" | "unprepared" | "misdirected" | "refused" | "failed";

/**
 * The errors after which a statement certainly had no effect. Keys are client error codes, SQLSTATEs or two-character
 * SQLSTATE classes (https://www.postgresql.org/docs/current/errcodes-appendix.html).
 */
const OUTCOME_BY_CODE: Readonly<Record<string, StatementOutcome>> = {
  "22": "refused",
  "23": "refused",
  "54": "refused",
  "25006": "misdirected",
  "26000": "unprepared",
  "42P05": "unprepared",
  "40001": "again",
  "40P01": "again",
  "55P03": "again",
  "53300": "unsent",
  "57P03": "unsent",
  "0A": "failed",
  "28": "failed",
  "3D": "failed",
  "3F": "failed",
  "42": "failed",
  "53": "failed",
  P0: "failed",
  XX001: "failed",
  XX002: "failed",
  [IMPORT_LINE_INVALID]: "failed",
  [IMPORT_ACTOR_EXISTS]: "failed",
  [IMPORT_STORE_IN_USE]: "failed",
  [UPGRADE_STORE_IN_USE]: "failed",
  [SEQUENCE_BEHIND]: "failed",
  CONNECT_TIMEOUT: "unsent",
  EAI_AGAIN: "unsent",
  ECONNREFUSED: "unsent",
  ENOTFOUND: "unsent",
  QUEUE_TIMEOUT: "unsent",
};

/** The store's own error code for a response from a former primary. */
export const FORMER_PRIMARY = "REPLACED";

/** The code for an entry that is too large for its index, even when it is compressed. */
const INDEX_ENTRY_TOO_LONG = "54000";

/** The `StoreError` reason for each code or class, with a text if the server's is not clear enough. */
const REASON_BY_CODE: Readonly<Record<string, readonly [reason: StoreErrorReason, text?: string]>> = {
  "25006": [
    "read-only",
    "the server is read-only: it may be a replica, or the former primary after a failover, " +
    "or default_transaction_read_only may be on for this role, database or client",
  ],
  "22023": ["invalid"],
  "42501": ["read-only"],
  [INDEX_ENTRY_TOO_LONG]: [
    "unreadable",
    "a key, together with its kind and its idempotency key or timer name, exceeds 2,600 bytes",
  ],
  "53100": ["full", "the server's disk is full"],
  "3F000": ["damaged", "its schema does not exist"],
  "42P01": ["damaged"],
  "42703": ["damaged"],
  "42883": ["damaged"],
  XX: ["damaged"],
  [IMPORT_LINE_INVALID]: ["invalid"],
  [IMPORT_ACTOR_EXISTS]: ["exists"],
  [IMPORT_STORE_IN_USE]: ["locked"],
  [UPGRADE_STORE_IN_USE]: ["locked"],
  [FORMER_PRIMARY]: ["unreachable"],
};

/** The code for a missing privilege. */
export const INSUFFICIENT_PRIVILEGE = "42501";

/** The code for a lock that was not granted within `lock_timeout`. */
export const LOCK_TIMEOUT = "55P03";

/** What users can do about an error, by its code. */
const HINT_BY_CODE: Readonly<Record<string, string>> = {
  [INSUFFICIENT_PRIVILEGE]: ". Grant the user usage on the schema, select, insert, update and delete on its tables, " +
    "and execute on its functions",
  [LOCK_TIMEOUT]: ". Another transaction has locked the store's tables for longer than lock_timeout",
};

/** A classified failure of a statement or connection attempt. */
export interface StatementFault {
  readonly outcome: StatementOutcome;
  readonly code: string | undefined;
  readonly cause: unknown;
  /** Advice for the user, if the cause is a misconfiguration. */
  readonly remedy?: string | undefined;
}

/**
 * Classifies an error from the client.
 *
 * @param statementTimeout The server's setting, as far as it is known.
 */
export function faultOf(cause: unknown, statementTimeout = "0"): StatementFault {
  const fields = (cause ?? {}) as Record<string, unknown>;
  const { code, name, severity } = fields;
  const remedy = remedyForConnection(fields);
  if (remedy !== undefined) return { outcome: "unsent", code: undefined, cause, remedy };
  // A missing Deno permission is permanent, so do not retry.
  if (name === "NotCapable") return { outcome: "failed", code: undefined, cause };
  if (typeof code !== "string") return { outcome: "lost", code: undefined, cause };
  const outcome = OUTCOME_BY_CODE[code] ?? (code.length === 5 ? OUTCOME_BY_CODE[code.slice(0, 2)] : undefined) ??
    "lost";
  // A fatal error can arrive after the commit, so the outcome is unknown unless the login itself was rejected.
  const isFatal = (severity === "FATAL" || severity === "PANIC") && outcome !== "unsent" && !/^(28|3D)/.test(code);
  return { outcome: isFatal ? "lost" : outcome, code, cause, remedy: remedyForTimeout(fields, statementTimeout) };
}

/** Classifies an error from an attempt to connect, before any statement was sent. */
export function connectFaultOf(cause: unknown): StatementFault {
  const fault = faultOf(cause);
  // Retrying cannot fix a wrong option or a missing privilege.
  if (cause instanceof TypeError || fault.code === INSUFFICIENT_PRIVILEGE) return { ...fault, outcome: "failed" };
  return fault.outcome === "lost" ? { ...fault, outcome: "unsent" } : fault;
}

/** Whether the server was, or may have been, unreachable. */
export function isOutage({ outcome }: StatementFault): boolean {
  return outcome === "unsent" || outcome === "lost";
}

/** Whether the cause lies in some row or value, so that the rest of a statement may succeed without it. */
export function isCausedByData({ outcome, code }: StatementFault): boolean {
  return outcome === "refused" || code === "XX001" || code === "XX002";
}

/**
 * Converts a fault to a `StoreError`. `action` starts the message, as in "Cannot write to shop.cinema", and `hint`
 * appends advice.
 */
export function storeError(
  action: string,
  fault: StatementFault,
  hint: string = HINT_BY_CODE[fault.code ?? ""] ?? "",
): StoreError {
  const { code = "", cause, remedy } = fault;
  // An attempt on several addresses fails with an `AggregateError` that has no message.
  const text = cause instanceof Error ? cause.message || code : String(cause);
  if (remedy !== undefined) return new StoreError("misconfigured", `${action}: ${text}. ${remedy}`, { cause });
  if (isOutage(fault)) return new StoreError("unreachable", `${action}: the server is unavailable: ${text}`, { cause });
  const [reason, reasonText] = REASON_BY_CODE[code] ?? REASON_BY_CODE[code.slice(0, 2)] ?? ["unreadable"];
  const error = new StoreError(reason, `${action}: ${reasonText ?? text}${hint}`, { cause });
  return code === INDEX_ENTRY_TOO_LONG ? withCode("key-too-long", error) : error;
}
