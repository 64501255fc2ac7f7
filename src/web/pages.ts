/**
 * Encodes subscription items in batches, once for all subscribers at the same position.
 *
 * @module
 */

import { type EventBatch, resetItem, textHash, withView } from "../entities/spi.ts";
import { TAGGED, within } from "../actor/spi.ts";
import { PAGE_LENGTH } from "./limits.ts";
import { errorOfUnreadable, type Receiver } from "./values.ts";

/** The text of an item, and its cursor if it has one. */
export interface Item {
  readonly text: string;
  readonly cursor?: string | undefined;
}

/** A batch of items. All or none use type tags, because plain JSON does not escape keys such as `$Date`. */
export class ItemPage {
  readonly items: readonly Item[];
  /** The cursor at which to resume after these items. It may skip events that are not exposed. */
  readonly after: string | undefined;
  /** Caches a successful check that clients which support type tags can read the items. */
  #isReadable = false;
  #fields: string | undefined;
  #frame: { readonly n: number; readonly text: string } | undefined;
  #events: Uint8Array | undefined;

  constructor(items: readonly Item[], after?: string) {
    this.items = items;
    this.after = after;
  }

  /** Returns an error if the client cannot decode the items. Batches are uniform, so the first item decides. */
  errorFor(receiver: Receiver): Error | undefined {
    const text = this.items[0]?.text;
    if (text?.[0] !== TAGGED || (receiver.readsTags && this.#isReadable)) return undefined;
    const error = errorOfUnreadable(text, "an event", receiver);
    this.#isReadable ||= error === undefined;
    return error;
  }

  /** Encodes the items as a frame for subscription `n`. Cached, since clients with the same code use the same `n`. */
  frameFor(n: number): string {
    if (this.#frame?.n !== n) this.#frame = { n, text: within(this.#asFields(), (fields) => `{"n":${n},${fields}}`) };
    return this.#frame.text;
  }

  /** Encodes the items as the JSON fields of a frame, prefixed with `$` if they use type tags. */
  #asFields(): string {
    if (this.#fields !== undefined) return this.#fields;
    const after = this.after === undefined ? "" : `,"after":${JSON.stringify(this.after)}`;
    const flag = this.items[0]?.text[0] === TAGGED ? TAGGED : "";
    return this.#fields = `${flag}"items":[${this.items.map(({ text }) => text.slice(flag.length)).join()}]${after}`;
  }

  /** The items encoded as server-sent events. */
  get events(): Uint8Array {
    if (this.#events !== undefined) return this.#events;
    const events = this.items.map(({ text, cursor }) => `${cursor ? `id: ${cursor}\n` : ""}data: ${text}\n\n`);
    if (this.after !== undefined && this.after !== this.items.at(-1)?.cursor) events.push(`id: ${this.after}\n\n`);
    return this.#events = new TextEncoder().encode(events.join(""));
  }
}

/** A cursor that matches no `EventPages.view`, so a client that reconnects right after a reset starts over. */
const AFTER_RESET = withView("0.0", "0");

/** Creates the item that tells a follower to discard the events it has received. */
export function resetPage(isTruncated: boolean): ItemPage {
  return new ItemPage([{ text: JSON.stringify(resetItem(isTruncated)) }], AFTER_RESET);
}

/** Filters one kind's events by the exposed types, and encodes them in pages, for one version of the kind. */
export class EventPages {
  /** A hash of the exposed event types and the version. Cursors include it, so a changed filter causes a reset. */
  readonly view: string;
  readonly #types: ReadonlySet<string>;
  readonly #pages: WeakMap<EventBatch, readonly ItemPage[]> = new WeakMap();

  constructor(types: readonly string[], version: number) {
    this.#types = new Set([...types, "~deleted"]);
    this.view = textHash(JSON.stringify([version, ...[...this.#types].sort()])).slice(-8);
  }

  /** The pages of a batch: at least one. */
  of(batch: EventBatch): readonly ItemPage[] {
    let pages = this.#pages.get(batch);
    if (pages === undefined) this.#pages.set(batch, pages = this.#cut(batch));
    return pages;
  }

  #cut({ events, cursor: end }: EventBatch): ItemPage[] {
    const pages: ItemPage[] = [];
    let items: Item[] = [];
    let length = 0;
    let form: Form | undefined;
    const cut = () => {
      pages.push(new ItemPage(items, items.at(-1)!.cursor));
      [items, length] = [[], 0];
    };
    for (const { type, text, cursor: position, at } of events) {
      if (!this.#types.has(type)) continue;
      const previous = form;
      form = formOf(text);
      if (items.length > 0 && form !== previous) cut();
      const cursor = withView(position, this.view);
      const item = (json: string) => `{"kind":"event","event":${json},"cursor":${JSON.stringify(cursor)},"at":${at}}`;
      items.push({ text: within(text, item), cursor });
      length += text.length;
      if (length >= PAGE_LENGTH) cut();
    }
    return [...pages, new ItemPage(items, withView(end, this.view))];
  }
}

/**
 * Which clients can read a text. A page ends where this changes, so that a follower gets all events before the first
 * that it cannot read.
 */
type Form = "JSON" | "tags" | "unreadable";

function formOf(text: string): Form {
  if (text[0] !== TAGGED) return "JSON";
  return errorOfUnreadable(text, "an event", { readsTags: true }) === undefined ? "tags" : "unreadable";
}
