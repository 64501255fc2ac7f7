/**
 * Lets a repair take effect once, however often it is resent. The commit that makes the change also stores a receipt
 * with the repair's result, in the table of idempotency records, where it outlives a deletion and a rerun.
 *
 * A repair has one receipt for Cinema's own resends. If an HTTP request has caused the repair, it has a second receipt
 * for the repeats of that request; see `entities/request_scope.ts`.
 * @module
 */

import { sleep } from "../../base/waiting/delay.ts";
import { IDEMPOTENCY_RETENTION_MS, RETRY } from "../../keyed/limits.ts";
import { isRequestId, recordEntityIdOf, REQUEST_KEPT_MS } from "../../store/receipt_ids.ts";
import type { Turn } from "../../store/turn.ts";
import type { Operation } from "../../keyed/routes.ts";
import type { Shard } from "../shard/shard.ts";

/** The operations that would change something again if they were simply repeated. */
const REPAIR_OPERATIONS: ReadonlySet<string> = new Set([
  "pause",
  "resume",
  "terminate",
  "rerun",
  "delete",
  "skip",
  "skipOnly",
  "skipAsFailed",
  "retry",
  "move",
  "wake",
  "deliverNow",
  "drop",
  "storeReceipt",
]);

/** How often a receipt is read, a second apart, before its repair fails as "unknown". */
const RECEIPT_READS_MAX = 60;

/**
 * The ids of the receipts that a change must store. It is undefined in a process without a shared store, which never
 * resends a repair.
 */
export type ReceiptIds = readonly string[] | undefined;

/** The stored result of a repair. */
export interface Receipt {
  readonly answer: unknown;
}

/** Returns the first {@linkcode Receipt} that is found, or undefined. */
export interface ReadReceipt {
  readonly name: "readReceipt";
  readonly ids: readonly string[];
}

/** Stores a receipt without making a change. Like any repair, it returns the result of its first attempt. */
export interface StoreReceipt extends Operation {
  readonly name: "storeReceipt";
  readonly answer: unknown;
}

/** Whether an operation is a repair, which must store a receipt if it may be resent. */
export function needsReceipt({ name }: Operation): boolean {
  return REPAIR_OPERATIONS.has(name);
}

/** Adds receipts to the turn that makes the change. The repair was addressed to `entityId`. */
export function addReceipts(turn: Turn, entityId: string, ids: ReceiptIds, answer: unknown, now: number): Turn {
  const at = Math.floor(now);
  // Use the same JSON form as the stored reply to a message with an idempotency key, so that `readReceipt` can read
  // both.
  const text = JSON.stringify({ reply: JSON.stringify(answer) });
  for (const id of ids ?? []) {
    const row = {
      id,
      content: "",
      answer: text,
      at,
      until: at + (isRequestId(id) ? REQUEST_KEPT_MS : IDEMPOTENCY_RETENTION_MS),
    };
    (turn.receipts ??= []).push({ stream: recordEntityIdOf(entityId, id), row });
  }
  return turn;
}

/** Reads a receipt. The read outlasts a short outage of the store, as the commit of the repair would. */
export async function readReceipt(shard: Shard, entityId: string, { ids }: ReadReceipt): Promise<Receipt | undefined> {
  for (let reads = 1;; reads++) {
    try {
      const rows = await Promise.all(ids.map((id) => shard.store.answered(entityId, id)));
      const row = rows.find((row) => row !== undefined && row.until > shard.now());
      const reply: string | undefined = row && JSON.parse(row.answer).reply;
      return reply === undefined ? undefined : { answer: JSON.parse(reply) };
    } catch (error) {
      if (!shard.isOpen || reads === RECEIPT_READS_MAX) throw error;
      await sleep(shard.clock, RETRY.minMs);
    }
  }
}
