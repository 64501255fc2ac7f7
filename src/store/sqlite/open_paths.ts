/**
 * Tracks the stores that this process has open, to explain the lock error that hot reload causes.
 * @module
 */

import { StoreError } from "../../keyed/errors.ts";
import { platformFiles } from "./platform.ts";

const PATHS = Symbol.for("@cinema/cinema open SQLite files");

/** The real paths of the open stores. Hot reload may load this library again, so the list is global. */
export function openPaths(): Set<string> {
  return (globalThis as { [PATHS]?: Set<string> })[PATHS] ??= new Set();
}

/** Adds advice about hot reload to a "locked" error, if this process itself has the file open. */
export function withReloadAdvice(error: StoreError, path: string): StoreError {
  if (error.reason !== "locked" || !isOpenHere(path)) return error;
  return new StoreError(
    "locked",
    `Cannot open ${path}: it is already open, in this very process. If hot reload has run this code again, use ` +
      `Entities.open(${JSON.stringify(path)}), which replaces the earlier entities. Do not keep the entities on ` +
      "globalThis: they would keep running the old code. If you have upgraded Cinema, restart the process",
    { cause: error.cause },
  );
}

function isOpenHere(path: string): boolean {
  try {
    return openPaths().has(platformFiles().realPath(path));
  } catch {
    return false;
  }
}
