/**
 * Translates errors of SQLite and of the file system into `StoreError`s.
 * @module
 */

import { textOf } from "../../base/data/error_text.ts";
import { StoreError, type StoreErrorReason } from "../../keyed/errors.ts";
import { failureOf } from "./requests.ts";
import {
  primaryCode,
  SQLITE_BUSY,
  SQLITE_CORRUPT,
  SQLITE_FULL,
  SQLITE_LOCKED,
  SQLITE_NOTADB,
  SQLITE_READONLY,
} from "./result_codes.ts";
import { SqliteError } from "./thread.ts";

/** The `StoreError` reason and message for each SQLite result code. */
const REASON_BY_RESULT_CODE: Readonly<Record<number, readonly [reason: StoreErrorReason, text: string]>> = {
  [SQLITE_BUSY]: ["locked", "it is already open, in this process or in another one"],
  [SQLITE_LOCKED]: ["locked", "it is already open, in this process or in another one"],
  [SQLITE_READONLY]: ["read-only", "the file or its folder is read-only"],
  [SQLITE_CORRUPT]: ["damaged", "the file is damaged or was cut off; restore a backup"],
  [SQLITE_FULL]: ["full", "the disk is full"],
  [SQLITE_NOTADB]: ["foreign", "it is not a SQLite file, or it is damaged"],
};

/** For errors from outside SQLite: by error name or system error code. */
const REASON_BY_ERROR_NAME: Readonly<Record<string, StoreErrorReason>> = {
  AlreadyExists: "exists",
  Damaged: "damaged",
  EACCES: "read-only",
  ENOSPC: "full",
  EPERM: "read-only",
  EROFS: "read-only",
  Exists: "exists",
  Invalid: "invalid",
  Locked: "locked",
  PermissionDenied: "read-only",
};

/** Converts an error to a `StoreError`. `action` starts the message, as in "Cannot open counters.db". */
export function storeError(action: string, cause: unknown): StoreError {
  if (cause instanceof StoreError) return cause;
  if (!(cause instanceof SqliteError)) {
    const reason = cause instanceof Error && cause.name === "Invalid" ? "invalid" : "unreadable";
    return new StoreError(reason, `${action}: ${textOf(cause)}`, { cause });
  }
  const [reason, text] = REASON_BY_RESULT_CODE[primaryCode(cause.code)] ??
    [REASON_BY_ERROR_NAME[cause.kind] ?? "unreadable", cause.message];
  return new StoreError(reason, `${action}: ${text}`, { cause });
}

/** Accesses the file from this thread, and throws errors as if the store's thread had reported them. */
export function withFileErrors<T>(access: () => T): T {
  try {
    return access();
  } catch (error) {
    throw new SqliteError(failureOf(error));
  }
}
