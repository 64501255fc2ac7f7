/**
 * Encodes writes as the statements of one transaction.
 * @module
 */

import type { ActorWrites } from "../batch.ts";
import { jobValuesOf } from "../job_sql.ts";
import type { RowWrites } from "../rows.ts";
import { NO_TAGS } from "../runs.ts";
import { DELETED } from "../turn.ts";
import { kindOf } from "../../keyed/entity_id.ts";
import { type Statement, STATEMENT_NUMBERS } from "./statements.ts";

/**
 * The number of values after which a chunk is encoded. An ordinary full batch has fewer, but the turn of a workflow
 * that calls 100,000 children has a million.
 */
const PARTS_PER_CHUNK = 65_536;

/** Values of this length or more are encoded separately, to avoid a copy. An event may have 16 million characters. */
const LONG_PART_LENGTH = 2_097_152;

/** Encodes a transaction for `Requests.write`. `\0` is safe as a separator, because JSON escapes it. */
export class TransactionEncoder {
  readonly #parts: (string | number)[] = [];
  /** The completed chunks of a very large transaction, as UTF-8. Unlike strings, they use no JavaScript heap. */
  #chunks: Uint8Array[] | undefined;

  /** The encoded transaction as one string. Only valid for small transactions; otherwise use `steps`. */
  get text(): string {
    return this.#parts.join("\0");
  }

  /** The encoded transaction: one string, or UTF-8 chunks if it has very many statements or a very long value. */
  get steps(): string | readonly Uint8Array[] {
    if (this.#chunks === undefined && !hasLongPart(this.#parts)) return this.text;
    return [...this.#chunks ?? [], bytesOf(this.#parts)];
  }

  add(name: Statement, ...parameters: readonly (string | number)[]): this {
    return this.#add(`${STATEMENT_NUMBERS[name]}`, parameters);
  }

  /** Adds a statement that must change a row, or the transaction is rolled back. */
  mustAdd(name: Statement, ...parameters: readonly (string | number)[]): this {
    return this.#add(`${STATEMENT_NUMBERS[name]}!`, parameters);
  }

  /** Adds a query for the value that {@linkcode TransactionEncoder.addForSelected} uses. */
  select(name: Statement, ...parameters: readonly (string | number)[]): this {
    return this.#add(`${STATEMENT_NUMBERS[name]}=`, parameters);
  }

  /** Adds a statement whose first parameter is the value that was selected last. */
  addForSelected(name: Statement, ...parameters: readonly (string | number)[]): this {
    return this.#add(`${STATEMENT_NUMBERS[name]}+`, parameters);
  }

  #add(number: string, parameters: readonly (string | number)[]): this {
    if (this.#parts.length > PARTS_PER_CHUNK) {
      (this.#chunks ??= []).push(bytesOf(this.#parts.splice(0)));
    }
    this.#parts.push(number, parameters.length, ...parameters);
    return this;
  }
}

function hasLongPart(parts: readonly (string | number)[]): boolean {
  for (const part of parts) if (typeof part === "string" && part.length >= LONG_PART_LENGTH) return true;
  return false;
}

/** The parts as UTF-8, with `\0` between them. */
function bytesOf(parts: readonly (string | number)[]): Uint8Array {
  const encoder = new TextEncoder();
  if (!hasLongPart(parts)) return encoder.encode(parts.join("\0"));
  const encoded = parts.map((part) => encoder.encode(`${part}`));
  const bytes = new Uint8Array(encoded.reduce((length, part) => length + part.length + 1, -1));
  let at = 0;
  for (const part of encoded) {
    bytes.set(part, at);
    at += part.length + 1;
  }
  return bytes;
}

/** Adds the writes of a commit for one actor. */
export function addWrites(transaction: TransactionEncoder, entityId: string, writes: ActorWrites): void {
  const { isDeleted, isCompacted, state, snapshot, events, answered, timers } = writes;
  if (isDeleted) {
    transaction.add("deleteState", entityId).add("deleteSnapshot", entityId).add("deleteTimers", entityId);
    transaction.add("deleteRun", entityId).add("detachAll", entityId);
    const end = events.findLast(({ name }) => name === DELETED);
    if (end !== undefined) transaction.add("putObsolete", entityId, end.seq);
  }
  if (isCompacted) transaction.add("deleteSnapshot", entityId).add("putObsolete", entityId, state!.seq);
  if (state !== undefined) transaction.add("putState", entityId, state.seq, state.version, state.text, state.missing);
  if (snapshot !== undefined) {
    transaction.add("putSnapshot", entityId, snapshot.seq, snapshot.version, snapshot.text, snapshot.missing);
  }
  for (const { id, seq, version, name, text, at } of events) {
    transaction.add("putEvent", id, entityId, seq, version, name, text, at);
  }
  if (writes.run !== undefined) {
    const { status, version, startedAt = "", endedAt = "", text, tags = NO_TAGS } = writes.run;
    transaction.add("putRun", entityId, kindOf(entityId), status, version, startedAt, endedAt, text, tags);
  }
  if (writes.job === null) transaction.add("deleteJob", entityId);
  else if (writes.job !== undefined) {
    transaction.add("deleteEarlierJob", entityId, writes.job.run);
    transaction.add("putJob", entityId, kindOf(entityId), ...jobValuesOf(writes.job));
  }
  writes.collections?.forEach((rows, name) => addRows(transaction, entityId, name, rows));
  for (const { id, content, answer, at, until } of answered.values()) {
    transaction.mustAdd("putAnswer", entityId, id, content, answer, at, until);
  }
  for (const [name, timer] of timers) {
    if (timer === undefined) transaction.add("deleteTimer", entityId, name);
    else transaction.add("putTimer", entityId, name, timer.dueAt, timer.text, timer.version ?? 0, timer.tries ?? 0);
  }
}

function addRows(
  transaction: TransactionEncoder,
  entityId: string,
  name: string,
  { isCleared, rows }: RowWrites,
): void {
  if (isCleared) transaction.add("detach", entityId, name);
  if (rows.size === 0) return;
  const values = rows.values().reduce((count, row) => count + Number(row !== null), 0);
  if (values > 0) transaction.add("addCollection", entityId, name);
  transaction.select("collectionId", entityId, name).addForSelected("resize", values, JSON.stringify([...rows.keys()]));
  for (const [key, row] of rows) {
    if (row === null) transaction.addForSelected("deleteItem", key);
    else transaction.addForSelected("putItem", key, row.version, row.text);
  }
}
