/**
 * Delivers the events of a kind to a consumer, such as a query table, a search index or another service.
 * @module
 */

import type { Clock } from "../../clock.ts";
import { backoffMs } from "../../internal/backoff.ts";
import type { EventOf } from "../actor/durable_actor.ts";
import type { HostedKind, MigratedEvent } from "../actor/hosted_kind.ts";
import type { DurableEvent } from "../events.ts";
import { RETRY } from "../limits.ts";
import type { RecordedEvent, ShardStore } from "../store/store.ts";
import { DELETED, keyOf } from "../store/turn.ts";

/**
 * An event as a projection receives it.
 *
 * @typeParam E The events of the state.
 */
export interface Told<out E> {
  /** An increasing id. Use it to detect redelivered events. */
  readonly id: number;
  /** The key of the actor. */
  readonly key: string;
  /** When it happened, in ms since 1970. */
  readonly at: number;
  /** The event. Its type is `"~deleted"` if the actor was deleted. */
  readonly event: E | { readonly type: "~deleted" };
}

/** The progress of a projection. */
export interface ProjectionStatus {
  /** The id of the last processed event. */
  readonly toldId: number;
  /** Set while the projection is stuck: the event `id` has failed `tries` times, most recently with `error`. */
  readonly failing?: { readonly id: number; readonly tries: number; readonly error: unknown };
}

/**
 * A projection started by {@linkcode Entities.project}. Disposing of it stops it. Starting it again resumes where it
 * left off.
 */
export interface Projection extends AsyncDisposable {
  /** The name under which its progress is stored. */
  readonly name: string;
  /** The current progress. */
  readonly status: ProjectionStatus;
  /** Resolves when all events so far have been processed. */
  caughtUp(): Promise<void>;
  /** Skips the event on which the projection is stuck. Returns `false` unless `id` is `status.failing.id`. */
  skip(id: number): boolean;
}

/** The events of a kind, and how far projections have come. */
export type HistoryStore = Pick<ShardStore, "history" | "cursor" | "moveCursor">;

/** The definition of a projection. */
export interface ProjectionPlan {
  readonly name: string;
  readonly kind: string;
  readonly into: (events: readonly Told<MigratedEvent>[]) => unknown;
  /** Called when the projection has stopped. */
  readonly closed: () => void;
}

/** What a projection needs. */
export interface ProjectionOptions {
  readonly name: string;
  readonly kind: HostedKind;
  readonly store: HistoryStore;
  readonly clock: Clock;
  readonly into: (events: readonly Told<MigratedEvent>[]) => unknown;
  readonly emit: (event: DurableEvent) => void;
  readonly closed: () => void;
}

/** Delivers each event at least once, and in order for each actor. */
export class RunningProjection implements Projection {
  readonly #options: ProjectionOptions;
  #toldId = 0;
  #failing: ProjectionStatus["failing"];
  #behindSince: number | undefined;
  #skippedId: number | undefined;
  /** The callers of `caughtUp`. */
  #waiting: (() => void)[] = [];
  /** Whether something has happened since the store was asked. */
  #isWoken = false;
  #wake: (() => void) | undefined;
  #isClosed = false;
  #closing: Promise<void> | undefined;
  readonly #running: Promise<void>;

  /** Starts from the stored cursor. */
  constructor(options: ProjectionOptions) {
    this.#options = options;
    this.#running = this.#run();
  }

  get name(): string {
    return this.#options.name;
  }

  /** The name of the projected kind. */
  get kindName(): string {
    return this.#options.kind.name;
  }

  /** The time of the oldest unprocessed event, if any. */
  get behindSince(): number | undefined {
    return this.#behindSince;
  }

  get status(): ProjectionStatus {
    return this.#failing === undefined ? { toldId: this.#toldId } : { toldId: this.#toldId, failing: this.#failing };
  }

  /** Signals that there may be new events. */
  wake(): void {
    this.#isWoken = true;
    // New events do not shorten the backoff after a failure.
    if (this.#failing === undefined) this.#wake?.();
  }

  caughtUp(): Promise<void> {
    if (this.#isClosed) return Promise.resolve();
    const caughtUp = new Promise<void>((resolve) => this.#waiting.push(resolve));
    this.wake();
    return caughtUp;
  }

  skip(id: number): boolean {
    if (this.#failing?.id !== id) return false;
    this.#skippedId = id;
    this.#wake?.();
    return true;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#closing ??= this.#close();
  }

  async #close(): Promise<void> {
    this.#isClosed = true;
    this.#wake?.();
    await this.#running;
    for (const resolve of this.#waiting.splice(0)) resolve();
    this.#options.closed();
  }

  async #run(): Promise<void> {
    const { store, name, kind, emit } = this.#options;
    let isOpen = false;
    let failures = 0;
    while (!this.#isClosed) {
      this.#isWoken = false;
      const waiting = this.#waiting.splice(0);
      const failing = this.#failing;
      let isAtEnd = false;
      try {
        // The cursor is written at once, because the store keeps events only for projections that have one.
        if (!isOpen) await this.#move(await store.cursor(name));
        isOpen = true;
        const { events, lastId, isLast } = await store.history(kind.name, this.#toldId);
        this.#behindSince = events[0]?.at;
        const isDelivered = await this.#tellPage(events);
        if (isDelivered && lastId > this.#toldId) await this.#move(lastId);
        isAtEnd = isLast;
        if (isLast) this.#behindSince = undefined;
        failures = 0;
      } catch (error) {
        // `#failed` reports errors of the consumer. Any other error comes from the store.
        const isReported = this.#failing !== undefined && this.#failing !== failing;
        if (!isReported) emit({ kind: "projection-failed", name, id: this.#toldId, error });
        await this.#sleep(backoffMs(++failures, RETRY));
      }
      if (!isAtEnd) this.#waiting.unshift(...waiting);
      else {
        for (const resolve of waiting) resolve();
        if (!this.#isWoken) await this.#sleep(undefined);
      }
    }
  }

  /** Returns false if the projection was closed before all events were delivered. */
  async #tellPage(page: readonly RecordedEvent[]): Promise<boolean> {
    if (page.length === 0) return true;
    if (this.#failing === undefined) {
      try {
        await this.#tell(page);
        return true;
      } catch (error) {
        if (page.length === 1) throw this.#failed(page[0]!, error);
      }
    }
    // Delivers one event at a time, to find the failing one and move the cursor past those before it.
    for (const event of page) {
      if (this.#isClosed) return false;
      try {
        if (event.id !== this.#skippedId) await this.#tell([event]);
      } catch (error) {
        throw this.#failed(event, error);
      }
      await this.#move(event.id);
    }
    return true;
  }

  async #tell(rows: readonly RecordedEvent[]): Promise<void> {
    const { kind, into } = this.#options;
    const told = rows.flatMap((row): Told<MigratedEvent>[] => {
      const { id, at, name, stream } = row;
      const events: MigratedEvent[] = name === DELETED ? [{ type: DELETED }] : kind.readEvent(row);
      return events.map((event) => ({ id, key: keyOf(stream), at, event }));
    });
    if (told.length > 0) await into(told);
  }

  async #move(id: number): Promise<void> {
    const { store, name } = this.#options;
    await store.moveCursor(name, id);
    this.#toldId = id;
    if (this.#failing !== undefined && id >= this.#failing.id) this.#failing = this.#skippedId = undefined;
  }

  #failed({ id, at }: RecordedEvent, error: unknown): unknown {
    const { name, emit } = this.#options;
    this.#behindSince = at;
    this.#failing = { id, tries: this.#failing?.id === id ? this.#failing.tries + 1 : 1, error };
    emit({ kind: "projection-failed", name, id, error });
    return error;
  }

  /** Sleeps until woken, or for at most `ms` ms. */
  async #sleep(ms: number | undefined): Promise<void> {
    if (this.#isClosed) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#wake = resolve;
    const timer = ms === undefined ? undefined : this.#options.clock.schedule(ms, resolve);
    await promise;
    timer?.cancel();
    this.#wake = undefined;
  }
}

/** The events of a state, as a projection gets them. */
export type ToldOf<S> = readonly Told<EventOf<S>>[];
