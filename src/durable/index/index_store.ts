/**
 * Reads and writes the rows of one shard's indexes.
 * @module
 */

import type { TurnOutcome } from "../actor/gate.ts";
import { PAGE_ROWS } from "../../keyed/limits.ts";
import { PAGE_LENGTH } from "../../store/limits.ts";
import type { Shard } from "../shard/shard.ts";
import { AFTER_ALL_KEYS, decodeKey, encodePart, SUCCESSOR_SUFFIX } from "../../store/row_keys.ts";
import { sizeIn, type Span } from "../../store/rows.ts";
import { Turn } from "../../store/turn.ts";
import { entityIdOf } from "../../keyed/entity_id.ts";
import {
  INDEX_KIND,
  type IndexCollections,
  IndexWrites,
  presenceName,
  type Stamp,
  STAMPS_COLLECTION,
} from "./layout.ts";

/** Accesses the stored indexes of a shard. Valid from when the shard is claimed until it closes or an import runs. */
export class IndexStore {
  readonly shard: Shard;
  readonly #entityId: string;
  readonly #firstEpoch: number;
  readonly #importCountAtOpen: number;
  #stamps: Promise<ReadonlyMap<string, Stamp>> | undefined;

  constructor(shard: Shard, id: string) {
    this.shard = shard;
    this.#entityId = entityIdOf(INDEX_KIND, id);
    this.#firstEpoch = shard.gate.claim.epoch;
    this.#importCountAtOpen = shard.gate.imports;
  }

  /** Whether an import has changed the store, which invalidates this object. */
  get isReplaced(): boolean {
    return this.#importCountAtOpen !== this.shard.gate.imports;
  }

  /** Reads the index metadata (stamps) that earlier owners of the shard stored, by kind. The result is cached. */
  stamps(): Promise<ReadonlyMap<string, Stamp>> {
    const all = { low: "", high: AFTER_ALL_KEYS, isReverse: false, limit: PAGE_ROWS };
    return this.#stamps ??= this.shard.store.rowsIn(this.#entityId, STAMPS_COLLECTION, all, PAGE_LENGTH).then(
      (rows) => new Map(rows.map(({ key, text }) => [decodeKey(key) as string, JSON.parse(text)])),
      (error) => {
        this.#stamps = undefined;
        throw error;
      },
    );
  }

  /**
   * Whether the stored indexes have missed no write. That is so if the shard's previous owner has stamped them, in the
   * epoch just before this owner's first, and no import has run since.
   */
  isUpToDate({ epoch }: Stamp): boolean {
    return this.#importCountAtOpen === 0 && epoch === this.#firstEpoch - 1;
  }

  /** Reads an actor's entry in an index, if it has one. */
  async entryOf({ keys }: IndexCollections, key: string): Promise<string | undefined> {
    const [row] = await this.shard.store.rowsAt(this.#entityId, keys, [encodePart(key)], PAGE_LENGTH);
    return row && JSON.parse(row.text);
  }

  /** Reads one page of the index entries in a key range. */
  async entries({ entries }: IndexCollections, span: Span): Promise<string[]> {
    if (span.low >= span.high) return [];
    return (await this.shard.store.rowsIn(this.#entityId, entries, span, PAGE_LENGTH)).map(({ key }) => key);
  }

  /** Counts the index entries from `low` up to but excluding `high`. */
  async count(index: IndexCollections, { low, high }: Span, signal: AbortSignal | undefined): Promise<number> {
    if (low === "" && high === AFTER_ALL_KEYS) {
      return sizeIn(await this.shard.store.collections(this.#entityId), index.entries);
    }
    for (let count = 0;; count += PAGE_ROWS) {
      signal?.throwIfAborted();
      const page = await this.entries(index, { low, high, isReverse: false, limit: PAGE_ROWS });
      if (page.length < PAGE_ROWS) return count + page.length;
      low = page.at(-1) + SUCCESSOR_SUFFIX;
    }
  }

  /** Reads the presence records (which browser tabs are connected) of a kind's actors, by actor key. */
  async presenceOf(kind: string): Promise<Map<string, string>> {
    const name = presenceName(kind);
    const records = new Map<string, string>();
    if (!(await this.stamps()).has(name)) return records;
    for (let low = "";;) {
      const span = { low, high: AFTER_ALL_KEYS, isReverse: false, limit: PAGE_ROWS };
      const page = await this.shard.store.rowsIn(this.#entityId, name, span, PAGE_LENGTH);
      if (page.length === 0) return records;
      for (const { key, text } of page) records.set(decodeKey(key) as string, text);
      low = page.at(-1)!.key + SUCCESSOR_SUFFIX;
    }
  }

  writes(): IndexWrites {
    return new IndexWrites(this.#entityId);
  }

  /** Commits `writes`. Without writes, only verifies that no new shard owner or import has made earlier reads stale. */
  async commit(writes?: IndexWrites): Promise<void> {
    if (!this.isReplaced) {
      const turn = writes && Object.assign(new Turn(this.#entityId), { collections: writes.rows });
      const outcome = await new Promise<TurnOutcome>((resolve) => this.shard.gate.push(this.#entityId, turn, resolve));
      if ("cause" in outcome) throw outcome.cause;
    }
    if (this.isReplaced) throw new Error("An import has changed the store");
  }
}
