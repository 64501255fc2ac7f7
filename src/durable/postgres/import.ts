/**
 * Imports an exported store into PostgreSQL. Its lines are staged in a table, then moved into place in one transaction.
 * @module
 */

import { StoreError } from "../errors.ts";
import { type IncomingRow, newLineReader } from "../exported_lines.ts";
import { PAGE_LENGTH, PAGE_ROWS } from "../limits.ts";
import { shardOf } from "../sharding/placement.ts";
import { newClaimId } from "../store.ts";
import { keyOf, kindOf } from "../turn.ts";
import { arrayOf } from "./commit.ts";
import type { PostgresEngine } from "./engine.ts";
import * as sql from "./statements.ts";
import { storeError } from "./store_error.ts";

/** Bytes that are read at a time, so that nothing holds the event loop up. */
const STEP_BYTES = 262_144;

/** What an import needs. */
export interface ImportOptions {
  readonly signal: AbortSignal;
  /** Called with the number of lines read so far. */
  readonly onProgress: ((lines: number) => void) | undefined;
}

/**
 * Imports a stream of lines, all or nothing.
 *
 * @throws {StoreError} When the import fails.
 */
export async function importLines(
  engine: PostgresEngine,
  lines: ReadableStream<Uint8Array>,
  { signal, onProgress }: ImportOptions,
): Promise<void> {
  const action = `Cannot import into ${engine.name}`;
  const id = newClaimId();
  const rows: IncomingRow[] = [];
  let length = 0;
  const reader = newLineReader((row) => {
    // Projections start over, because the export does not record which kinds they follow.
    if (row[1] === "projection") return;
    rows.push(row);
    length += row[8]?.length ?? 0;
  });
  const write = async (bytes: Uint8Array): Promise<void> => {
    if (!(bytes instanceof Uint8Array)) throw new TypeError("Cannot import what is no stream of bytes");
    for (let from = 0; from < bytes.length; from += STEP_BYTES) {
      signal.throwIfAborted();
      reader.take(bytes.slice(from, from + STEP_BYTES));
      if (rows.length >= PAGE_ROWS || length >= PAGE_LENGTH) await add();
      onProgress?.(reader.lines);
    }
  };
  const add = async (): Promise<void> => {
    const columns = columnsOf(rows.splice(0), engine.shards);
    length = 0;
    await engine.ask("import lines", sql.ADD_LINES, id, ...columns.map(arrayOf));
  };
  try {
    await engine.ask("import lines", sql.DROP_OLD_LINES);
    await lines.pipeTo(new WritableStream({ write }), { signal });
    reader.end();
    if (rows.length > 0) await add();
    const fault = await engine.takeIn(id);
    if (fault !== undefined) throw storeError(action, fault);
  } catch (error) {
    await engine.ask("forget lines", sql.DROP_LINES, id).catch(isRemovedLater);
    signal.throwIfAborted();
    // The line reader throws "Invalid" for a malformed line.
    if (!(error instanceof Error) || error.name !== "Invalid") throw error;
    throw new StoreError("invalid", `${action}: ${error.message}`, { cause: error });
  }
}

/** The columns of the lines, as `ADD_LINES` takes them: missing values are empty or 0. */
function columnsOf(rows: readonly IncomingRow[], shards: number): (string | number)[][] {
  const columns: (string | number)[][] = Array.from({ length: 11 }, () => []);
  for (const [line, part, stream, name, seq, version, at, until, text, more] of rows) {
    const shard = `${kindOf(stream)}/${shardOf(keyOf(stream), shards)}`;
    const values = [line, part, shard, stream, name, seq, version ?? 0, at ?? 0, until ?? 0, text ?? "", more ?? ""];
    for (const [index, value] of values.entries()) columns[index]!.push(value);
  }
  return columns;
}

/** Ignores a failed cleanup: a later import removes staged lines that are over a day old. */
function isRemovedLater(): void {}
