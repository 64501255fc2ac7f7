/**
 * What an error of PostgreSQL, or of its client, means for a statement and for users.
 * @module
 */

import { StoreError, type StoreErrorReason } from "../../errors.ts";
import { EXISTS, INVALID, LOCKED } from "./import_function.ts";

/**
 * What became of a statement that has failed:
 *
 * - `unsent`: the server never had it, because nobody could connect;
 * - `lost`: nobody knows, because the connection ended, or no answer came;
 * - `again`: it had no effect, because it conflicted with another transaction; it can be retried at once;
 * - `unprepared`: it had no effect, because a proxy does not support prepared statements;
 * - `refused`: it had no effect, because its data was rejected;
 * - `failed`: it had no effect, because the store cannot run it now.
 */
export type StatementOutcome = "unsent" | "lost" | "again" | "unprepared" | "refused" | "failed";

/** By the code of PostgreSQL (https://www.postgresql.org/docs/current/errcodes-appendix.html) or of the client. */
const OUTCOMES: Readonly<Record<string, StatementOutcome>> = {
  "40001": "again",
  "40P01": "again",
  "26000": "unprepared",
  "42P05": "unprepared",
  "53300": "unsent",
  "57P03": "unsent",
  "57P01": "lost",
  "57P02": "lost",
  "57P05": "lost",
  CONNECT_TIMEOUT: "unsent",
  EAI_AGAIN: "unsent",
  ECONNREFUSED: "unsent",
  ENOTFOUND: "unsent",
};

/** By the class of the code, which is its first two characters. */
const CLASSES: Readonly<Record<string, StatementOutcome>> = {
  "08": "lost",
  "22": "refused",
  "23": "refused",
  "54": "refused",
};

/** The `StoreError` reason for each code or class, with a text if the server's is not clear enough. */
const REASONS: Readonly<Record<string, readonly [reason: StoreErrorReason, text?: string]>> = {
  "25006": ["read-only", "the server can only be read: it may be a replica, or the wrong one after a failover"],
  "42501": ["read-only"],
  "54000": ["unreadable", "a key, with the name of its kind or with an idempotency key, has more than 2,600 bytes"],
  "53100": ["full", "the disk of the server is full"],
  "3F000": ["damaged", "its schema is not there"],
  "42P01": ["damaged"],
  "42703": ["damaged"],
  "42883": ["damaged"],
  XX: ["damaged"],
  [INVALID]: ["invalid"],
  [EXISTS]: ["exists"],
  [LOCKED]: ["locked"],
};

/** What has happened to a statement. */
export interface Fault {
  readonly outcome: StatementOutcome;
  readonly code: string | undefined;
  readonly cause: unknown;
}

/** Classifies an error from the client. */
export function faultOf(cause: unknown): Fault {
  const { code, name } = (cause ?? {}) as { readonly code?: unknown; readonly name?: unknown };
  // A missing Deno permission is permanent, so do not retry.
  if (name === "NotCapable") return { outcome: "failed", code: undefined, cause };
  if (typeof code !== "string") return { outcome: "lost", code: undefined, cause };
  // Server codes have five characters, including a digit. Any other code is a connection error from the client.
  const isOfServer = /^(?=.*\d)[0-9A-Z]{5}$/.test(code);
  const outcome = OUTCOMES[code] ?? (isOfServer ? CLASSES[code.slice(0, 2)] ?? "failed" : "lost");
  return { outcome, code, cause };
}

/**
 * The error for something that a store could not do; `action` says what, as in "Cannot write shop.cinema", and `hint`
 * what can be done.
 */
export function storeError(action: string, { outcome, code = "", cause }: Fault, hint = ""): StoreError {
  const text = cause instanceof Error ? cause.message : String(cause);
  if (outcome === "unsent" || outcome === "lost") {
    return new StoreError("unreachable", `${action}: the server cannot be reached: ${text}`, { cause });
  }
  const [reason, known] = REASONS[code] ?? REASONS[code.slice(0, 2)] ?? ["unreadable"];
  return new StoreError(reason, `${action}: ${known ?? text}${hint}`, { cause });
}
