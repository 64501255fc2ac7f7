/**
 * Reads and writes the rows of one shard's indexes.
 * @module
 */

import type { TurnOutcome } from "../actor/gate.ts";
import { PAGE_LENGTH, PAGE_ROWS } from "../common/limits.ts";
import type { Shard } from "../host/shard.ts";
import { decodeKey, encodePart, END, NEXT } from "../store/row_keys.ts";
import { sizeIn, type Span } from "../store/rows.ts";
import { streamOf, Turn } from "../store/turn.ts";
import { INDEX_KIND, type IndexCollections, IndexWrites, presenceName, type Stamp, STAMPS } from "./layout.ts";

/** The indexes of a shard in the store, from its claim until it closes or there is an import. */
export class IndexStore {
  readonly shard: Shard;
  readonly #stream: string;
  readonly #firstEpoch: number;
  readonly #imports: number;
  #stamps: Promise<ReadonlyMap<string, Stamp>> | undefined;

  constructor(shard: Shard, id: string) {
    this.shard = shard;
    this.#stream = streamOf(INDEX_KIND, id);
    this.#firstEpoch = shard.gate.claim.epoch;
    this.#imports = shard.gate.imports;
  }

  /** Whether an import has ended it. */
  get isReplaced(): boolean {
    return this.#imports !== this.shard.gate.imports;
  }

  /** The stamps that earlier owners have left, by kind. */
  stamps(): Promise<ReadonlyMap<string, Stamp>> {
    const all = { low: "", high: END, isReverse: false, limit: PAGE_ROWS };
    return this.#stamps ??= this.shard.store.rowsIn(this.#stream, STAMPS, all, PAGE_LENGTH).then(
      (rows) => new Map(rows.map(({ key, text }) => [decodeKey(key) as string, JSON.parse(text)])),
      (error) => {
        this.#stamps = undefined;
        throw error;
      },
    );
  }

  /** Whether the stamp is from the shard's previous epoch, with no import since, so that no write was missed. */
  follows({ epoch }: Stamp): boolean {
    return this.#imports === 0 && epoch === this.#firstEpoch - 1;
  }

  /** The entry of an actor, if it has one. */
  async entryOf({ keys }: IndexCollections, key: string): Promise<string | undefined> {
    const [row] = await this.shard.store.rowsAt(this.#stream, keys, [encodePart(key)], PAGE_LENGTH);
    return row && JSON.parse(row.text);
  }

  /** The entries of a span. */
  async entries({ entries }: IndexCollections, span: Span): Promise<string[]> {
    if (span.low >= span.high) return [];
    return (await this.shard.store.rowsIn(this.#stream, entries, span, PAGE_LENGTH)).map(({ key }) => key);
  }

  /** How many entries lie between the ends of a span. */
  async count(index: IndexCollections, { low, high }: Span, signal: AbortSignal | undefined): Promise<number> {
    if (low === "" && high === END) return sizeIn(await this.shard.store.collections(this.#stream), index.entries);
    for (let count = 0;; count += PAGE_ROWS) {
      signal?.throwIfAborted();
      const page = await this.entries(index, { low, high, isReverse: false, limit: PAGE_ROWS });
      if (page.length < PAGE_ROWS) return count + page.length;
      low = page.at(-1) + NEXT;
    }
  }

  /** The records of who is present at the actors of a kind, by key. */
  async presenceOf(kind: string): Promise<Map<string, string>> {
    const name = presenceName(kind);
    const records = new Map<string, string>();
    if (!(await this.stamps()).has(name)) return records;
    for (let low = "";;) {
      const span = { low, high: END, isReverse: false, limit: PAGE_ROWS };
      const page = await this.shard.store.rowsIn(this.#stream, name, span, PAGE_LENGTH);
      if (page.length === 0) return records;
      for (const { key, text } of page) records.set(decodeKey(key) as string, text);
      low = page.at(-1)!.key + NEXT;
    }
  }

  /** Begins a set of changes. */
  writes(): IndexWrites {
    return new IndexWrites(this.#stream);
  }

  /** Stores changes. Without any, it confirms that no later owner and no import has changed what was read. */
  async commit(writes?: IndexWrites): Promise<void> {
    if (!this.isReplaced) {
      const turn = writes && Object.assign(new Turn(this.#stream), { collections: writes.rows });
      const outcome = await new Promise<TurnOutcome>((resolve) => this.shard.gate.push(this.#stream, turn, resolve));
      if ("cause" in outcome) throw outcome.cause;
    }
    if (this.isReplaced) throw new Error("An import has changed the store");
  }
}
