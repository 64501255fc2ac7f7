/**
 * One subscription to an actor's events. It holds only a cursor, so a slow reader needs no buffer.
 *
 * Events come from the cache if it contains the cursor's event with the same timestamp. Otherwise they are read through
 * the owner, where `event_log.ts` makes the same check. This one mechanism handles lost pushes, slow readers, new
 * owners and restored stores.
 * @module
 */

import { CinemaError } from "../../base/cinema_error.ts";
import { ActorHeldError } from "../../keyed/errors.ts";
import { type CachedSegment, type EventBatch, eventsOf } from "./cache.ts";
import { type Cursor, encodeCursor, NO_EVENT } from "./cursor.ts";
import type { OffsetResult } from "./start_offsets.ts";
import type { EventPage, ReadEvents } from "./protocol.ts";

/** What all subscribers of a feed have in common. */
export interface Sink {
  /** Called when the subscription ends: the entities have closed or, with an error, the actor cannot be followed. */
  ended(error?: Error): void;
}

/** Receives the events of an actor. */
export interface EventSink extends Sink {
  /** Returns how many events the sink can accept now. An event that a migration has split may exceed that. */
  room(): number;
  /**
   * Receives the next events, with `version` migrations applied. The first batch is delivered even if it is empty, and
   * so is the first one after a reset or a change of version.
   */
  events(batch: EventBatch, version: number): void;
  /** Signals that the next events do not continue the previous ones. `isTruncated` means that some are omitted. */
  reset(isTruncated: boolean): void;
}

/** An event page whose rows are in the cache, with the id of the owner's session in which it was read. */
export type CachedPage =
  | (Omit<Extract<EventPage, { kind: "page" }>, "rows"> & { readonly segment: CachedSegment; readonly run: string })
  | Exclude<EventPage, { kind: "page" }>;

export interface ReaderFeed {
  readonly entityId: string;
  readonly run: string;
  /** How many migrations the current owner applies to the events. */
  readonly version: number;
  /** The cached latest events; undefined until the position of the last event is known. */
  readonly tail: CachedSegment | undefined;
  /** Reads from the store. Never rejects. */
  read(
    request: Pick<ReadEvents, "after" | "isTrusted" | "isPartial" | "last" | "counted" | "mark">,
  ): Promise<CachedPage>;
}

export interface ReaderStart extends Pick<ReadEvents, "last" | "counted"> {
  readonly cursor: Cursor | undefined;
  /** Whether the reader must wait for its start offset, which {@linkcode EventReader.setStartOffset} supplies. */
  readonly needsStartOffset: boolean;
}

/** Delivers an actor's events after a cursor to one sink, from the cache if possible, or else from the store. */
export class EventReader {
  readonly #sink: EventSink;
  readonly #feed: ReaderFeed;
  readonly #latestEventsOptions: Pick<ReadEvents, "last" | "counted">;
  readonly #onClose: () => void;
  /** Undefined until it is known where the reader begins. */
  #cursor: Cursor | undefined;
  /** The end of the event log when the reader subscribed. Cleared once the reader has started. */
  #startOffset: OffsetResult | "awaited" | undefined;
  /** The id of the owner's session in which the cursor was last verified. */
  #verifiedSessionId: string | undefined;
  /** The page that was last read from the store. The cache may evict its rows. */
  #page: CachedSegment | undefined;
  #isReading = false;
  /** The migration version of the last batch; undefined if the sink must get a batch even without events. */
  #deliveredVersion: number | undefined;
  #isClosed = false;

  constructor(
    feed: ReaderFeed,
    sink: EventSink,
    { cursor, needsStartOffset, ...latest }: ReaderStart,
    closed: () => void,
  ) {
    this.#feed = feed;
    this.#sink = sink;
    this.#cursor = cursor;
    this.#latestEventsOptions = latest;
    this.#startOffset = needsStartOffset ? "awaited" : undefined;
    this.#onClose = closed;
  }

  /** Supplies the start offset that was requested for this reader. */
  setStartOffset(offset: OffsetResult): void {
    this.#startOffset = offset;
  }

  /** Delivers events until the sink is full, the reader has caught up, or a read from the store is needed. */
  advance(): void {
    while (!this.#isClosed && !this.#isReading && this.#deliverOrRead());
  }

  /** Closes the subscription without notifying the sink. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#setPage(undefined);
    this.#onClose();
  }

  /** Closes the subscription, and notifies the sink. */
  end(error: Error | undefined): void {
    if (this.#isClosed) return;
    this.close();
    this.#sink.ended(error);
  }

  /** Delivers one batch or starts a read. Returns whether more events may be available immediately. */
  #deliverOrRead(): boolean {
    const { tail, run } = this.#feed;
    if (tail === undefined || this.#startOffset === "awaited") return false;
    const room = this.#sink.room();
    if (room <= 0) return false;
    if (this.#verifiedSessionId !== run) this.#setPage(undefined);
    const hasNoEvents = tail.end.seq === 0 && (typeof this.#startOffset !== "object" || this.#startOffset.seq === 0);
    if (hasNoEvents && (this.#cursor?.at ?? NO_EVENT) === NO_EVENT) this.#moveTo(tail.end);
    const cursor = this.#cursor;
    const isTrusted = this.#verifiedSessionId === run;
    // Read through the owner if the cache cannot serve the cursor. A cursor from another session is verified by the
    // timestamp of its event, so one without a timestamp can be verified only by the owner.
    if (cursor === undefined || cursor.parts !== undefined || (cursor.at === NO_EVENT && !isTrusted)) {
      return this.#read();
    }
    const segment = tail.has(cursor) ? tail : this.#page;
    if (segment?.has(cursor) && cursor.seq < segment.end.seq) {
      const { batch, to } = segment.take(cursor, room);
      this.#moveTo(to);
      this.#deliver(batch);
      return to.seq < tail.end.seq;
    }
    this.#setPage(undefined);
    // The cursor can be ahead of the cache, if a read from the store overtook the owner's push.
    const isCaughtUp = segment === tail || (isTrusted && cursor.seq >= tail.end.seq);
    if (!isCaughtUp) return this.#read();
    this.#verifiedSessionId = run;
    if (this.#deliveredVersion !== this.#feed.version) this.#deliver({ events: [], cursor: encodeCursor(cursor) });
    return false;
  }

  #read(): false {
    const cursor = this.#cursor;
    this.#isReading = true;
    this.#feed.read({
      after: cursor && { seq: cursor.seq, at: cursor.at },
      isTrusted: this.#verifiedSessionId === this.#feed.run,
      isPartial: cursor?.parts !== undefined,
      ...this.#latestEventsOptions,
      mark: typeof this.#startOffset === "object" ? this.#startOffset : undefined,
    }).then((page) => {
      this.#isReading = false;
      if (this.#isClosed) return;
      if (page.kind === "failed") return this.end(errorOf(this.#feed.entityId, page));
      if (page.kind === "page" && page.run === this.#feed.run) this.#enterPage(page);
      this.advance();
    });
    return false;
  }

  #enterPage({ anchor, parts, segment, isReset, isTruncated = false }: Extract<CachedPage, { kind: "page" }>): void {
    const partsRead = this.#cursor?.parts;
    // If the start offset was lost, events that came after the reader subscribed may lie before this page. The reader
    // cannot tell, so it gets a reset.
    const mayHaveMissed = this.#startOffset === "lost" && (this.#cursor === undefined || isReset) &&
      anchor.at !== NO_EVENT;
    this.#moveTo(anchor);
    this.#setPage(segment);
    if (isReset || mayHaveMissed) {
      this.#deliveredVersion = undefined;
      this.#sink.reset(isTruncated || mayHaveMissed);
    } else if (parts !== undefined) {
      this.#deliver({ events: eventsOf({ ...anchor, parts }).slice(partsRead), cursor: encodeCursor(anchor) });
    }
  }

  #setPage(page: CachedSegment | undefined): void {
    if (this.#page !== undefined) this.#page.readers!--;
    if (page !== undefined) page.readers = (page.readers ?? 0) + 1;
    this.#page = page;
  }

  #moveTo(cursor: Cursor): void {
    this.#cursor = cursor;
    this.#startOffset = undefined;
    this.#verifiedSessionId = this.#feed.run;
  }

  #deliver(batch: EventBatch): void {
    this.#startOffset = undefined;
    this.#deliveredVersion = this.#feed.version;
    this.#sink.events(batch, this.#deliveredVersion);
  }
}

function errorOf(entityId: string, { why, isHeld }: Extract<EventPage, { kind: "failed" }>): Error {
  const text = `Cannot follow /${entityId}: ${why}`;
  return isHeld ? new ActorHeldError(text, { target: `/${entityId}`, messageType: "follow" }) : new CinemaError(text);
}
