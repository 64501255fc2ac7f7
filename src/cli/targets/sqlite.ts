/**
 * `--db` with a file: reads a SQLite store whose service is not running, and holds its lock meanwhile.
 * @module
 */

import { statSync } from "node:fs";
import { StoreError } from "../../keyed/errors.ts";
import type { SqliteEngine } from "../../store/sqlite/engine.ts";
import { KEEPS_FORMAT, SqliteStore } from "../../store/sqlite/store.ts";
import { backendOf } from "../../store/store.ts";
import type { CommandContext } from "../command.ts";
import { StoredReader } from "./stored.ts";
import type { CliTarget } from "./target.ts";

/** For a user who is sent to `--service`, and may have no observer yet. */
export const WHERE_URL_IS = "In the service, await serveObserver(entities) prints that URL";

/** Opens a file that has a store of this release. It creates and migrates none. */
export async function openSqlite(
  path: string,
  { clock, cleanUp }: Pick<CommandContext, "clock" | "cleanUp">,
): Promise<CliTarget> {
  const advice = `If that is your service, use --service with the URL of its observer. ${WHERE_URL_IS}`;
  const store = cleanUp.use(await openExisting(path, advice));
  const engine = backendOf(store).exclusive as SqliteEngine;
  const source = { clock, shardOf: () => engine, hasStart: () => Promise.resolve(false) };
  return { reader: new StoredReader(engine, source), export: () => store.export() };
}

/** `advice` is for a file that is in use. */
export function openExisting(path: string, advice: string): Promise<SqliteStore> {
  if (statSync(path, { throwIfNoEntry: false }) === undefined) {
    throw new Error(`Cannot open ${path}: there is no such file`);
  }
  const options: object = { [KEEPS_FORMAT]: true };
  return SqliteStore.open(path, options).catch((cause) => {
    if (!(cause instanceof StoreError && cause.reason === "locked")) throw cause;
    throw new Error(`Cannot open ${path}: another process has it open. ${advice}`, { cause });
  });
}
