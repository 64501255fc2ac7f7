/**
 * The store that a backup is restored into. One that has data is refused, without an upgrade of its tables.
 * @module
 */

import fs from "node:fs";
import { basename, dirname, join } from "node:path";
import { Caller, PostgresStore, SqliteStore } from "../../../src/durable/mod.ts";
import { platform } from "../../entities/opening/server_platform.ts";
import { NO_STORE } from "../../store/postgres/setup.ts";
import { textOf } from "../../../src/base/data/error_text.ts";
import type { CommandContext } from "../command.ts";
import { codeOf } from "../errors.ts";
import { publishFile } from "../publish_file.ts";
import type { NamedDatabase } from "./connect.ts";
import { openExisting } from "./sqlite.ts";

type EmptyStore = Pick<SqliteStore, "import">;

/** How a line of an export begins if it belongs to an actor or a workflow. The others only describe the code. */
const DATA_LINE = /^\{"kind":"(?:[^"\\]|\\.)*","key":/;

/** Opens a store that has no data, or creates one. */
export async function openEmpty(where: NamedDatabase, context: CommandContext): Promise<EmptyStore> {
  const { cleanUp } = context;
  if (where.is === "postgres") {
    const existing = await Caller.open(where.url, { create: false }).catch((error) => {
      if (codeOf(error) !== NO_STORE) throw error;
    });
    if (existing) await refuseData(cleanUp.use(existing), "this database");
    const connectTo = await platform.loadPostgres();
    const { sql, schema, awaitServer } = connectTo(where.url, cleanUp);
    await awaitServer();
    return cleanUp.use(await PostgresStore.open(sql, { schema }));
  }
  return await openFile(where.path, context);
}

function openFile(path: string, context: CommandContext): EmptyStore | Promise<EmptyStore> {
  if (!fs.statSync(path, { throwIfNoEntry: false })?.size) return newFile(path, context);
  return openExisting(path, "Stop it, or restore into another file").then(async (store) => {
    await refuseData(context.cleanUp.use(store), path);
    return store;
  });
}

async function refuseData(store: Pick<SqliteStore, "export">, name: string): Promise<void> {
  let unfinished = "";
  const decoder = new TextDecoder();
  for await (const bytes of store.export()) {
    const lines = (unfinished + decoder.decode(bytes, { stream: true })).split("\n");
    if (lines.some((line) => DATA_LINE.test(line))) {
      throw new Error(`Cannot restore into ${name}: its store has data. Name a new file, database or schema`);
    }
    unfinished = lines.at(-1)!;
  }
}

/** The file gets its name once it is complete. Otherwise a service could start on what a failed restore has left. */
function newFile(path: string, { cleanUp, signal }: CommandContext): EmptyStore {
  const checkName = (): void => {
    // SQLite would apply an earlier store's log to the new file.
    const taken = [path, `${path}-wal`].find((name) => fs.lstatSync(name, { throwIfNoEntry: false }));
    if (taken !== undefined) throw new Error(`Cannot restore into ${path}: ${taken} exists. Move it away first`);
  };
  checkName();
  fs.mkdirSync(dirname(path), { recursive: true });
  const folder = fs.mkdtempSync(`${path}.partial-`);
  cleanUp.defer(() => fs.rmSync(folder, { recursive: true, force: true }));
  const partial = join(folder, basename(path));
  return {
    async import(lines, options): Promise<void> {
      const store = cleanUp.use(await SqliteStore.open(partial));
      await store.import(lines, options).catch((cause) => {
        throw new Error(textOf(cause).replace(partial, () => path), { cause });
      });
      await store.close();
      signal.throwIfAborted();
      publishStore(partial, path, checkName);
    },
  };
}

function publishStore(partial: string, path: string, checkName: () => void): void {
  // Closing moves the log into the file, and says nothing if that fails.
  if (fs.statSync(`${partial}-wal`, { throwIfNoEntry: false })?.size) {
    throw new Error(`Cannot restore into ${path}: SQLite could not finish the file. The disk may be full`);
  }
  publishFile(partial, path, checkName);
}
