/**
 * The in-memory cache of an actor's idempotency records.
 * @module
 */

import { COMMIT_LENGTH_MAX } from "../../../store/limits.ts";
import type { IdempotencyRecord } from "../../../store/turn.ts";
import { CACHED_IDEMPOTENCY_RECORDS_MAX, CACHED_REPLY_LENGTH_MAX } from "../limits.ts";

/**
 * After a duplicate, keys are looked up in the store before their messages are handled. This many lookups without a
 * record end that mode.
 */
const LOOKUPS_AFTER_DUPLICATE = 100;

/**
 * Caches an actor's uncommitted and most recent idempotency records. The store has all records, and rejects duplicates.
 * If a reply is long, only its key is cached, and a duplicate reads the reply from the store.
 */
export class IdempotencyCache {
  /** The total length of the committed replies that are cached. */
  length = 0;
  readonly #pending: Map<string, IdempotencyRecord> = new Map();
  /** The committed records by key. For a reply that is too long to cache, the value is only its length. */
  readonly #committed: Map<string, IdempotencyRecord | number> = new Map();
  /** The records with long replies that recent lookups have read. They are retained until the mailbox is empty. */
  #fetchedLongReplies: Map<string, IdempotencyRecord> | undefined;
  /** How many more messages look their key up in the store before they are handled. */
  #lookupsLeft = 0;
  /** The last key that was looked up. */
  #lookedUpId: string | undefined;

  /**
   * Returns the cached record, if any. A record with a long reply is available only between its lookup and
   * `dropFetched`.
   */
  get(id: string): IdempotencyRecord | undefined {
    const cached = this.#pending.get(id) ?? this.#committed.get(id);
    return typeof cached === "number" ? this.#fetchedLongReplies?.get(id) : cached;
  }

  /** Frees the records with long replies. Call it when no queued message could be a duplicate. */
  dropFetched(): void {
    this.#fetchedLongReplies = undefined;
  }

  /** Caches a record that is not committed yet. */
  add(row: IdempotencyRecord): void {
    this.#pending.set(row.id, row);
  }

  /** Marks a record as committed. */
  stored(row: IdempotencyRecord): void {
    const { id, answer: { length } } = row;
    if (this.#pending.get(id) === row) this.#pending.delete(id);
    this.#forget(id);
    const isCached = length <= CACHED_REPLY_LENGTH_MAX;
    this.#committed.set(id, isCached ? row : length);
    if (isCached) this.length += length;
    if (this.#committed.size > CACHED_IDEMPOTENCY_RECORDS_MAX) this.#forget(this.#committed.keys().next().value!);
  }

  /** Drops uncommitted records when the actor is reloaded. */
  forgetPending(): void {
    this.#pending.clear();
  }

  /**
   * Called when the store rejects a duplicate key that was not cached. More duplicates are likely, and each rejection
   * makes the actor's later turns run again, so the next keys are looked up first.
   */
  expectDuplicates(): void {
    this.#lookupsLeft = LOOKUPS_AFTER_DUPLICATE;
  }

  /** Whether a key must be looked up in the store before its message is handled. */
  needsLookup(id: string): boolean {
    return typeof this.#committed.get(id) === "number" || (this.#lookupsLeft > 0 && this.#lookedUpId !== id);
  }

  /**
   * Reads the record for `id` from the store. Duplicates come in bursts, so the long replies for the keys that are
   * `waiting` behind it are read in the same round trip.
   */
  async lookUp(
    id: string,
    waiting: readonly string[],
    read: (id: string) => Promise<IdempotencyRecord | undefined>,
  ): Promise<void> {
    let lengthLeft = COMMIT_LENGTH_MAX;
    const prefetchIds = [...new Set(waiting)].filter((other) => {
      const length = this.#committed.get(other);
      return typeof length === "number" && (lengthLeft -= length) >= 0;
    });
    const ids = [...new Set([id, ...prefetchIds])];
    const rows = await Promise.all(ids.map(read));
    this.#lookedUpId = id;
    // Retain the replies that earlier lookups have fetched, for as long as they fit. A duplicate whose turn was rolled
    // back still needs its reply, but is not listed in `waiting`.
    for (const { answer } of this.#fetchedLongReplies?.values() ?? []) lengthLeft -= answer.length;
    if (this.#fetchedLongReplies === undefined || lengthLeft < 0) this.#fetchedLongReplies = new Map();
    if (rows[0] === undefined) this.#lookupsLeft--;
    for (const [at, row] of rows.entries()) {
      if (row === undefined) this.#forget(ids[at]!);
      else this.stored(row);
      if (row !== undefined && row.answer.length > CACHED_REPLY_LENGTH_MAX) this.#fetchedLongReplies.set(row.id, row);
    }
  }

  #forget(id: string): void {
    const cached = this.#committed.get(id);
    if (typeof cached === "object") this.length -= cached.answer.length;
    this.#committed.delete(id);
    this.#fetchedLongReplies?.delete(id);
  }
}
