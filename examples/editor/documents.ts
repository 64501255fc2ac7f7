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

/** Beyond this many rows, one update with the whole document replaces them. */
const ROWS_MAX = 200;

/** A row has a limit, so a larger update takes several. */
const ROW_BYTES_MAX = 500_000;

export class Document extends DurableMethodActor<{ rows: number }> {
  readonly updates = new Collection<number, { bytes: Uint8Array; isLast: boolean }>(this, "updates");
  /** A cache of the rows. After a failed turn the actor is a new instance, which loads them again. */
  #doc: Y.Doc | undefined;

  /** Yjs ignores an update that it has, so clients may repeat one. */
  async edit({ update }: { update: Uint8Array }, ctx: DurableContextOf<Document>): Promise<void> {
    const doc = this.#doc ??= await this.#load();
    Y.applyUpdate(doc, update); // throws if it is damaged
    const isFull = this.state.rows >= ROWS_MAX;
    if (isFull) {
      this.updates.clear();
      this.state.rows = 0;
    }
    this.#store(isFull ? Y.encodeStateAsUpdate(doc) : update);
    ctx.publish<News>({ update });
  }

  /** What a client with this state vector lacks, and the document's own vector. */
  async sync({ vector }: { vector: Uint8Array }): Promise<{ update: Uint8Array; vector: Uint8Array }> {
    const doc = this.#doc ??= await this.#load();
    return { update: Y.encodeStateAsUpdate(doc, vector), vector: Y.encodeStateVector(doc) };
  }

  relay({ news }: { news: News }, ctx: DurableContextOf<Document>): void {
    ctx.publish<News>(news);
  }

  #store(update: Uint8Array): void {
    for (let start = 0; start < update.length; start += ROW_BYTES_MAX) {
      const end = start + ROW_BYTES_MAX;
      this.updates.set(this.state.rows++, { bytes: update.slice(start, end), isLast: end >= update.length });
    }
  }

  async #load(): Promise<Y.Doc> {
    const doc = new Y.Doc();
    const parts: Uint8Array[] = [];
    for (const [, { bytes, isLast }] of await this.updates.read({ limit: this.state.rows })) {
      parts.push(bytes);
      if (isLast) Y.applyUpdate(doc, new Uint8Array(Buffer.concat(parts.splice(0))));
    }
    return doc;
  }
}

export const Documents = entity<Document>("document");
