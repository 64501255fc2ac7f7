/**
 * One subscription to the events of an actor. It is a cursor and nothing else, so a slow reader costs no memory.
 *
 * It takes events from the cache if that has the event of its cursor, with the same time. Otherwise it reads through
 * the owner, where `event_log.ts` makes the same comparison. So the same code handles lost pushes, slow readers, new
 * owners and restored stores.
 * @module
 */

import { CinemaError } from "../../errors.ts";
import { ActorHeldError } from "../common/errors.ts";
import { type CachedSegment, type EventBatch, eventsOf } from "./cache.ts";
import { type Cursor, encodeCursor, NO_EVENT } from "./cursor.ts";
import type { OffsetResult } from "./start_offsets.ts";
import type { EventPage, ReadEvents } from "./protocol.ts";

/** What all subscribers of a feed have in common. */
export interface Sink {
  /** Nothing more will come: the entities have closed or, with an error, the actor cannot be followed. */
  ended(error?: Error): void;
}

/** Receives the events of an actor. */
export interface EventSink extends Sink {
  /** How many events it takes now. The parts of a split event may exceed that. */
  room(): number;
  /**
   * The next events, as they are after `version` migrations. The first batch, and the first after a reset or of another
   * version, comes even if it has none.
   */
  events(batch: EventBatch, version: number): void;
  /** The events so far do not lead to the next ones. `isTruncated` says that some before those are left out. */
  reset(isTruncated: boolean): void;
}

/** A page with its rows in the cache, and the run that they belong to. */
export type CachedPage =
  | (Omit<Extract<EventPage, { kind: "page" }>, "rows"> & { readonly segment: CachedSegment; readonly run: string })
  | Exclude<EventPage, { kind: "page" }>;

/** What a reader needs of its feed. */
export interface ReaderFeed {
  readonly stream: string;
  readonly run: string;
  /** How many migrations the events of this run have had. */
  readonly version: number;
  /** The latest events; undefined while the head is not known. */
  readonly tail: CachedSegment | undefined;
  /** Reads from the store. Never rejects. */
  read(
    request: Pick<ReadEvents, "after" | "isTrusted" | "isPartial" | "last" | "counted" | "mark">,
  ): Promise<CachedPage>;
}

/** Where a reader begins. */
export interface ReaderStart extends Pick<ReadEvents, "last" | "counted"> {
  readonly cursor: Cursor | undefined;
  /** Whether it waits for {@linkcode EventReader.marked}. */
  readonly needsMark: boolean;
}

/**
 * One subscription to the events of an actor. It gives a sink the events after its cursor: from the cache if that has
 * the cursor's own event, or from the store.
 */
export class EventReader {
  readonly #sink: EventSink;
  readonly #feed: ReaderFeed;
  readonly #latest: Pick<ReadEvents, "last" | "counted">;
  readonly #closed: () => void;
  /** Undefined until it is known where the reader begins. */
  #cursor: Cursor | undefined;
  /** Where the events ended when it subscribed. Undefined once it has begun. */
  #startOffset: OffsetResult | "awaited" | undefined;
  /** The run in whose history the cursor was last found. */
  #run: string | undefined;
  /** The page that it has read. The cache may empty it. */
  #page: CachedSegment | undefined;
  #isReading = false;
  /** The version of its last batch; undefined if the sink must get a batch even without events. */
  #version: number | undefined;
  #isClosed = false;

  constructor(
    feed: ReaderFeed,
    sink: EventSink,
    { cursor, needsMark, ...latest }: ReaderStart,
    closed: () => void,
  ) {
    this.#feed = feed;
    this.#sink = sink;
    this.#cursor = cursor;
    this.#latest = latest;
    this.#startOffset = needsMark ? "awaited" : undefined;
    this.#closed = closed;
  }

  /** Takes the reply to its request for a start offset. */
  marked(offset: OffsetResult): void {
    this.#startOffset = offset;
  }

  /** Gives the sink what it has room for. */
  advance(): void {
    while (!this.#isClosed && !this.#isReading && this.#step());
  }

  /** Calls the sink no more. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#setPage(undefined);
    this.#closed();
  }

  /** Closes, and tells the sink. */
  end(error: Error | undefined): void {
    if (this.#isClosed) return;
    this.close();
    this.#sink.ended(error);
  }

  /** Returns whether it is worth trying again at once. */
  #step(): boolean {
    const { tail, run } = this.#feed;
    if (tail === undefined || this.#startOffset === "awaited") return false;
    const room = this.#sink.room();
    if (room <= 0) return false;
    if (this.#run !== run) this.#setPage(undefined);
    const hasNoEvents = tail.end.seq === 0 && (typeof this.#startOffset !== "object" || this.#startOffset.seq === 0);
    if (hasNoEvents && (this.#cursor?.at ?? NO_EVENT) === NO_EVENT) this.#moveTo(tail.end);
    const cursor = this.#cursor;
    const isTrusted = this.#run === run;
    // A cursor from another run is verified by the time of its event. One without a time must go to the owner.
    if (cursor === undefined || cursor.parts !== undefined || (cursor.at === NO_EVENT && !isTrusted)) {
      return this.#read();
    }
    const segment = tail.has(cursor) ? tail : this.#page;
    if (segment?.has(cursor) && cursor.seq < segment.end.seq) {
      const { batch, to } = segment.take(cursor, room);
      this.#moveTo(to);
      this.#give(batch);
      return to.seq < tail.end.seq;
    }
    this.#setPage(undefined);
    // The cursor can be beyond the tail, if a read was quicker than the push.
    const isCaughtUp = segment === tail || (isTrusted && cursor.seq >= tail.end.seq);
    if (!isCaughtUp) return this.#read();
    this.#run = run;
    if (this.#version !== this.#feed.version) this.#give({ events: [], cursor: encodeCursor(cursor) });
    return false;
  }

  #read(): false {
    const cursor = this.#cursor;
    this.#isReading = true;
    this.#feed.read({
      after: cursor && { seq: cursor.seq, at: cursor.at },
      isTrusted: this.#run === this.#feed.run,
      isPartial: cursor?.parts !== undefined,
      ...this.#latest,
      mark: typeof this.#startOffset === "object" ? this.#startOffset : undefined,
    }).then((page) => {
      this.#isReading = false;
      if (this.#isClosed) return;
      if (page.kind === "failed") return this.end(errorOf(this.#feed.stream, page));
      if (page.kind === "page" && page.run === this.#feed.run) this.#open(page);
      this.advance();
    });
    return false;
  }

  #open({ anchor, parts, segment, isReset, isTruncated = false }: Extract<CachedPage, { kind: "page" }>): void {
    const had = this.#cursor?.parts;
    // Without its start offset, the reader cannot tell whether it skips events that came after it had subscribed.
    const mayHaveMissed = this.#startOffset === "lost" && (this.#cursor === undefined || isReset) &&
      anchor.at !== NO_EVENT;
    this.#moveTo(anchor);
    this.#setPage(segment);
    if (isReset || mayHaveMissed) {
      this.#version = undefined;
      this.#sink.reset(isTruncated || mayHaveMissed);
    } else if (parts !== undefined) {
      this.#give({ events: eventsOf({ ...anchor, parts }).slice(had), cursor: encodeCursor(anchor) });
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
    this.#run = this.#feed.run;
  }

  #give(batch: EventBatch): void {
    this.#startOffset = undefined;
    this.#version = this.#feed.version;
    this.#sink.events(batch, this.#version);
  }
}

function errorOf(stream: string, { why, isHeld }: Extract<EventPage, { kind: "failed" }>): Error {
  const text = `Cannot follow /${stream}: ${why}`;
  return isHeld ? new ActorHeldError(text, { target: `/${stream}`, messageType: "follow" }) : new CinemaError(text);
}
