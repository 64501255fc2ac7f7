/**
 * One durable actor for each document. It stores edits as rows, and publishes them to the sockets on all replicas.
 *
 * @module
 */

import { Collection, type DurableContextOf, DurableMethodActor, entity } from "@cinema/cinema/durable";
import { Buffer } from "node:buffer";
import * as Y from "yjs";
import type { Cursor } from "./cursors.ts";

/** What a document publishes: a stored edit, a cursor, or a newcomer's request for all cursors. */
export type News = { readonly update: Uint8Array } | { readonly cursor: Cursor } | "who is here";

/** Beyond this many rows, or bytes in all rows, one update with the whole document replaces them. */
const ROWS_MAX = 200;
const BYTES_MAX = 16_000_000;

/** A row has a limit, so a larger update takes several. */
const ROW_BYTES_MAX = 500_000;

/** A turn may read about 25 MB, which leaves room for one page of rows beyond `BYTES_MAX`. */
const PAGE_ROWS = 10;

export class Document extends DurableMethodActor<{ rows: number }> {
  readonly updates = new Collection<number, { bytes: Uint8Array; isLast: boolean }>(this, "updates");
  /** A cache of the rows. After a failed turn the actor is a new instance, which loads them again. */
  readonly #doc = new Y.Doc();
  readonly #loading = { after: -1, parts: [] as Uint8Array[], isDone: false };
  #bytes = 0;

  /** Yjs ignores an update that it has, so clients may repeat one. */
  async edit({ update }: { update: Uint8Array }, ctx: DurableContextOf<Document>): Promise<void> {
    const isLoaded = await this.#load();
    Y.applyUpdate(this.#doc, update); // throws if it is damaged
    const isFull = this.state.rows >= ROWS_MAX || this.#bytes + update.length > BYTES_MAX;
    if (isLoaded && isFull) this.#compact();
    else this.#store(update);
    ctx.publish<News>({ update });
  }

  /** What a client with this state vector lacks, and the document's own vector. After `null`, ask again. */
  async sync({ vector }: { vector: Uint8Array }): Promise<{ update: Uint8Array; vector: Uint8Array } | null> {
    if (!await this.#load()) return null;
    return { update: Y.encodeStateAsUpdate(this.#doc, vector), vector: Y.encodeStateVector(this.#doc) };
  }

  relay({ news }: { news: News }, ctx: DurableContextOf<Document>): void {
    ctx.publish<News>(news);
  }

  #compact(): void {
    this.updates.clear();
    this.state.rows = 0;
    this.#bytes = 0;
    this.#store(Y.encodeStateAsUpdate(this.#doc));
  }

  #store(update: Uint8Array): void {
    this.#bytes += update.length;
    for (let start = 0; start < update.length; start += ROW_BYTES_MAX) {
      const end = start + ROW_BYTES_MAX;
      this.updates.set(this.state.rows++, { bytes: update.slice(start, end), isLast: end >= update.length });
    }
  }

  /** Loads as many of the remaining rows as one turn may read. Returns whether the document is complete. */
  async #load(): Promise<boolean> {
    const loading = this.#loading;
    const bytesBefore = this.#bytes;
    while (!loading.isDone && this.#bytes - bytesBefore <= BYTES_MAX) {
      const page = await this.updates.read({ after: loading.after, limit: PAGE_ROWS });
      for (const [key, { bytes, isLast }] of page) {
        this.#bytes += bytes.length;
        loading.after = key;
        loading.parts.push(bytes);
        if (isLast) Y.applyUpdate(this.#doc, new Uint8Array(Buffer.concat(loading.parts.splice(0))));
      }
      loading.isDone = page.length < PAGE_ROWS;
    }
    return loading.isDone;
  }
}

export const Documents = entity<Document>("document");
