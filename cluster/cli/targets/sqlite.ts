/**
 * `--db` with a file: reads a SQLite store whose service is not running, and holds its lock meanwhile.
 * @module
 */

import { statSync } from "node:fs";
import { StoreError } from "../../../src/durable/common/errors.ts";
import type { SqliteEngine } from "../../../src/durable/store/sqlite/engine.ts";
import { KEEPS_FORMAT, SqliteStore } from "../../../src/durable/store/sqlite/store.ts";
import { backendOf } from "../../../src/durable/store/store.ts";
import type { Context } from "../command.ts";
import { StoredReader } from "./stored.ts";
import type { Target } from "./target.ts";

/** Opens a file that has a store of this release. It creates and migrates none. */
export async function openSqlite(
  path: string,
  { clock, cleanUp }: Pick<Context, "clock" | "cleanUp">,
): Promise<Target> {
  const store = cleanUp.use(await openExisting(path));
  const engine = backendOf(store).exclusive as SqliteEngine;
  const source = { clock, shardOf: () => engine, hasStart: () => Promise.resolve(false) };
  return { reader: new StoredReader(engine, source), export: () => store.export() };
}

function openExisting(path: string): Promise<SqliteStore> {
  if (statSync(path, { throwIfNoEntry: false }) === undefined) {
    throw new Error(`Cannot open ${path}: there is no such file`);
  }
  const options: object = { [KEEPS_FORMAT]: true };
  return SqliteStore.open(path, options).catch((cause) => {
    if (!(cause instanceof StoreError && cause.reason === "locked")) throw cause;
    const advice = "If that is your service, use --service with the URL of its observer";
    throw new Error(`Cannot open ${path}: another process has it open. ${advice}`, { cause });
  });
}
