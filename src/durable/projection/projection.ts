/**
 * Delivers the events of a kind to a consumer, such as a query table, a search index or another service.
 * @module
 */

import { asAbortReason } from "../../actor/runtime/reporting/own_aborts.ts";
import type { Clock } from "../../base/clock.ts";
import { backoffMs } from "../../base/waiting/backoff.ts";
import { Delay } from "../../base/waiting/delay.ts";
import { checksum } from "../../base/data/short_text.ts";
import { STOP_TIMEOUT_MS } from "../../base/limits.ts";
import type { EventOf } from "../actor/durable_actor.ts";
import type { HostedKind } from "../actor/hosted_kind.ts";
import type { MigratedEvent } from "../actor/upgrade/migration.ts";
import type { DurableEvent } from "../../keyed/events.ts";
import { RETRY } from "../../keyed/limits.ts";
import type { RecordedEvent, ShardStore } from "../../store/store.ts";
import { DELETED } from "../../store/turn.ts";
import { keyOf } from "../../keyed/entity_id.ts";
import type { CrashGuard, CrashGuards } from "../crashes/crash_guard.ts";
import type { AfterOutage } from "../delivery/delivery_retries.ts";
import { PROJECTION_STUCK_MS } from "../limits.ts";
import type { ProjectionGaps } from "./projection_gaps.ts";

/**
 * An event as a projection receives it.
 *
 * @typeParam E The events of the state.
 */
export interface Told<out E> {
  /**
   * The event's position in the order of delivery. Ids increase within a shard, and so for each actor; a SQLite store
   * is one shard. Ids of different shards are distinct but unordered, so the highest id does not tell what you have
   * seen. The parts of an event that a migration has split differ by fractions. After a restore, an import or a
   * failover, another event can get the same id, so detect duplicates by `uid`.
   */
  readonly id: number;
  /** Identifies the event permanently: it is the same in each delivery and each copy of the store, and never reused. */
  readonly uid: string;
  /** The key of the actor. */
  readonly key: string;
  /** When the event happened, as a Unix timestamp in milliseconds. */
  readonly at: number;
  /** The event. Its type is `"~deleted"` if the actor was deleted. */
  readonly event: E | { readonly type: "~deleted" };
}

/** The second argument of a projection's function. */
export interface ProjectionContext {
  /** Aborts when the projection stops or its shard moves. A batch that is still running 5 s later is abandoned. */
  readonly signal: AbortSignal;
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
  /**
   * The current progress.
   *
   * @example
   * ```ts
   * import { DurableMethodActor, Entities, entity } from "@cinema/cinema/durable";
   * import { assertEquals } from "@std/assert";
   *
   * class Log {
   *   said(_: { text: string }): void {}
   * }
   * class Room extends DurableMethodActor<Log> {
   *   say({ text }: { text: string }): void {
   *     this.persist({ type: "said", text });
   *   }
   * }
   * const Rooms = entity<Room>("room");
   *
   * await using entities = await Entities.open();
   * entities.host(Rooms, () => new Room(new Log()));
   * await using search = entities.project("search", Rooms, Log, (events) => console.log(events));
   * assertEquals(search.status.failing, undefined);
   * ```
   */
  readonly status: ProjectionStatus;
  /**
   * Resolves when all events so far have been processed, in a cluster by all nodes. If it has waited 5 s for a node
   * that has not started the projection, `"projection-failed"` names that node, and it keeps waiting.
   *
   * @example
   * ```ts
   * import { ask } from "@cinema/cinema";
   * import { DurableMethodActor, Entities, entity } from "@cinema/cinema/durable";
   * import { assertEquals } from "@std/assert";
   *
   * class Log {
   *   said(_: { text: string }): void {}
   * }
   * class Room extends DurableMethodActor<Log> {
   *   say({ text }: { text: string }): void {
   *     this.persist({ type: "said", text });
   *   }
   * }
   * const Rooms = entity<Room>("room");
   *
   * await using entities = await Entities.open();
   * entities.host(Rooms, () => new Room(new Log()));
   * let count = 0;
   * await using lines = entities.project("lines", Rooms, Log, (events) => count += events.length);
   * await ask(entities.at(Rooms, "lobby")).say({ text: "Hi" });
   * await lines.caughtUp();
   * assertEquals(count, 1);
   * ```
   */
  caughtUp(): Promise<void>;
  /**
   * Skips the event on which the projection is stuck.
   *
   * @param id The event's id, from `status.failing.id`.
   * @returns `false` if the projection is not stuck on that event.
   *
   * @example
   * ```ts
   * import { DurableMethodActor, Entities, entity } from "@cinema/cinema/durable";
   *
   * class Log {
   *   said(_: { text: string }): void {}
   * }
   * class Room extends DurableMethodActor<Log> {
   *   say({ text }: { text: string }): void {
   *     this.persist({ type: "said", text });
   *   }
   * }
   * const Rooms = entity<Room>("room");
   *
   * await using entities = await Entities.open();
   * entities.host(Rooms, () => new Room(new Log()));
   * await using search = entities.project("search", Rooms, Log, (events) => console.log(events));
   * const { failing } = search.status;
   * if (failing !== undefined && failing.tries > 10) search.skip(failing.id);
   * ```
   */
  skip(id: number): boolean;
}

/** The store operations that a projection needs: reading events, and reading and advancing its cursor. */
export type HistoryStore = Pick<ShardStore, "history" | "cursor" | "moveCursor">;

/** The definition of a projection. */
export interface ProjectionSpec {
  readonly name: string;
  readonly kind: string;
  readonly into: (events: readonly Told<MigratedEvent>[], context: ProjectionContext) => unknown;
  readonly start: ProjectionGaps;
  /** Called when the projection has stopped. */
  readonly closed: () => void;
}

/** A projection's definition, with its dependencies in one shard. */
export interface ProjectionOptions extends Omit<ProjectionSpec, "kind"> {
  readonly kind: HostedKind;
  readonly store: HistoryStore;
  readonly clock: Clock;
  readonly emit: (event: DurableEvent) => void;
  readonly afterOutage: AfterOutage | undefined;
  /** The store's Unix time at the projection's start. Only earlier events can have crashed an earlier process. */
  readonly startedAt: number;
  readonly crashGuards: CrashGuards;
}

/** A projection as it runs in one shard. It delivers each event at least once, and in order for each actor. */
export class RunningProjection implements Projection {
  readonly #options: ProjectionOptions;
  #deliveredId = 0;
  #failing: ProjectionStatus["failing"];
  #stuckEvent: RecordedEvent | undefined;
  #behindSince: number | undefined;
  #skippedId: number | undefined;
  /** The callers of `caughtUp`. */
  #caughtUpWaiters: (() => void)[] = [];
  /** Whether `wake` was called since the last read of the store started. */
  #isWoken = false;
  #endSleep: (() => void) | undefined;
  readonly #stop: AbortController = new AbortController();
  #isClosed = false;
  /**
   * Whether closing has stopped waiting for a batch. The projection may be running again, here or on another node, so
   * this instance must not move the cursor any more.
   */
  #isAbandoned = false;
  #closing: Promise<void> | undefined;
  /** The guard of the first page, while that is being delivered. */
  #crashGuard: CrashGuard | undefined;
  #hasReadEvents = false;
  readonly #deliveryLoop: Promise<void>;

  /** Starts from the stored cursor. */
  constructor(options: ProjectionOptions) {
    this.#options = options;
    this.#deliveryLoop = this.#run();
  }

  get name(): string {
    return this.#options.name;
  }

  /** Whether disposal has started. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** The name of the projected kind. */
  get kindName(): string {
    return this.#options.kind.name;
  }

  /** The time of the oldest unprocessed event, if any. */
  get behindSince(): number | undefined {
    return this.#behindSince;
  }

  /** The event on which the projection is stuck, unless it is being skipped. */
  get stuckAt(): RecordedEvent | undefined {
    return this.#failing === undefined || this.#failing.id === this.#skippedId ? undefined : this.#stuckEvent;
  }

  get status(): ProjectionStatus {
    return this.#failing === undefined
      ? { toldId: this.#deliveredId }
      : { toldId: this.#deliveredId, failing: this.#failing };
  }

  /** Signals that there may be new events. */
  wake(): void {
    this.#isWoken = true;
    // New events do not shorten the backoff after a failure.
    if (this.#failing === undefined) this.#endSleep?.();
  }

  caughtUp(): Promise<void> {
    if (this.#isClosed) return Promise.resolve();
    const caughtUp = new Promise<void>((resolve) => this.#caughtUpWaiters.push(resolve));
    this.wake();
    return caughtUp;
  }

  skip(id: number): boolean {
    if (this.#failing?.id !== id) return false;
    this.retry(true);
    const { name: key, kindName: entity } = this;
    this.#options.emit({ kind: "repaired", action: "skip", entity, key, details: { id } });
    return true;
  }

  /** Ends the pause after a failure, and retries or skips the event. */
  retry(isSkipped: boolean): void {
    if (isSkipped) this.#skippedId = this.#failing?.id;
    this.#endSleep?.();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#closing ??= this.#close();
  }

  async #close(): Promise<void> {
    this.#isClosed = true;
    this.#endSleep?.();
    this.#endGuard({ hasProgressed: false });
    this.#stop.abort(asAbortReason(new Error(`The projection "${this.name}" was stopped`), "background"));
    const grace = new Delay(this.#options.clock, STOP_TIMEOUT_MS);
    await Promise.race([this.#deliveryLoop, grace.over]);
    grace.end();
    this.#isAbandoned = true;
    for (const resolve of this.#caughtUpWaiters.splice(0)) resolve();
    this.#options.closed();
  }

  async #run(): Promise<void> {
    const { store, name, kind, start, emit } = this.#options;
    let hasCursor = false;
    let failures = 0;
    while (!this.#isClosed) {
      this.#isWoken = false;
      // This read satisfies only the current callers of `caughtUp`. Later callers need another read.
      const waiting = this.#caughtUpWaiters.length;
      const failing = this.#failing;
      let isAtEnd = false;
      try {
        if (!hasCursor) {
          const cursor = await store.cursor(name);
          // Write the cursor immediately, because the store retains events only for projections that have one.
          await start.begin(() => this.#moveCursor(Math.max(0, cursor)), { startsOver: cursor < 0 });
        }
        hasCursor = true;
        const { events, lastId, isLast } = await store.history(kind.name, this.#deliveredId);
        this.#behindSince = events[0]?.at;
        if (events.length > 0 && !this.#hasReadEvents) await this.#guardFirstPage(events[0]!);
        const isDelivered = await this.#deliverPage(events);
        if (isDelivered && lastId > this.#deliveredId) await this.#moveCursor(lastId);
        this.#endGuard({ hasProgressed: isDelivered });
        isAtEnd = isLast;
        if (isLast) this.#behindSince = undefined;
        failures = 0;
      } catch (error) {
        this.#endGuard({ hasProgressed: false });
        // `#handleFailure` reports errors of the consumer. Any other error comes from the store.
        const isReported = this.#failing !== undefined && this.#failing !== failing;
        if (!isReported && !this.#isClosed) emit({ kind: "projection-failed", name, id: this.#deliveredId, error });
        const removeListener = this.#options.afterOutage?.(() => {
          // Reset the backoff, because the consumer's own connection may recover a little later than the store's.
          failures = 0;
          this.#endSleep?.();
        });
        await this.#sleep(backoffMs(++failures, RETRY));
        removeListener?.();
      }
      if (!isAtEnd) continue;
      for (const resolve of this.#caughtUpWaiters.splice(0, waiting)) resolve();
      if (!this.#isWoken) await this.#sleep(undefined);
    }
  }

  /**
   * Puts the first page under a crash guard, which records a crash if the process dies while delivering it. If several
   * processes have already died there, it waits first; see `crash_guard.ts`.
   */
  async #guardFirstPage({ id, at, name, stream }: RecordedEvent): Promise<void> {
    this.#hasReadEvents = true;
    if (at >= this.#options.startedAt || this.#isClosed) return;
    const guard = this.#options.crashGuards.open(`projection "${this.name}"`);
    this.#crashGuard = guard;
    await guard.admit(at);
    await guard.record();
    guard.resumesWith(`the event ${id} ("${name}" of /${stream})`);
  }

  #endGuard(outcome: { hasProgressed: boolean }): void {
    this.#crashGuard?.end(outcome);
    this.#crashGuard = undefined;
  }

  /** Returns false if the projection was closed before all events were delivered. */
  async #deliverPage(page: readonly RecordedEvent[]): Promise<boolean> {
    if (page.length === 0) return true;
    if (this.#isClosed) return false;
    const wasSuspect = this.#crashGuard?.isSuspect;
    if (this.#failing === undefined && !wasSuspect) {
      try {
        await this.#deliver(page);
        return true;
      } catch (error) {
        if (page.length === 1) throw this.#handleFailure(page[0]!, error);
      }
    }
    // Delivers one event at a time, to find the failing one and move the cursor past those before it.
    for (const [index, event] of page.entries()) {
      if (this.#isClosed) return false;
      // Return to batches once the crash guard has ended, because the projection is then no longer a suspect.
      if (wasSuspect && !this.#crashGuard?.isSuspect) return await this.#deliverPage(page.slice(index));
      try {
        if (event.id !== this.#skippedId) await this.#deliver([event]);
      } catch (error) {
        throw this.#handleFailure(event, error);
      }
      await this.#moveCursor(event.id);
    }
    return true;
  }

  async #deliver(rows: readonly RecordedEvent[]): Promise<void> {
    const { name, kind, into, clock, emit } = this.#options;
    const events = rows.flatMap((row) => eventsOfRow(row, kind));
    if (events.length === 0) return;
    const { signal } = this.#stop;
    const stuckTimer = clock.schedule(PROJECTION_STUCK_MS, () => {
      const error = new Error(`The projection has not finished a batch in ${PROJECTION_STUCK_MS} ms, and still waits`);
      emit({ kind: "projection-failed", name, id: rows[0]!.id, error });
    });
    const cancelStuckTimer = () => stuckTimer.cancel();
    signal.addEventListener("abort", cancelStuckTimer);
    try {
      await into(events, { signal });
    } finally {
      signal.removeEventListener("abort", cancelStuckTimer);
      cancelStuckTimer();
    }
  }

  async #moveCursor(id: number): Promise<void> {
    const { store, name } = this.#options;
    if (this.#isAbandoned) return;
    await store.moveCursor(name, id);
    this.#deliveredId = id;
    if (this.#failing !== undefined && id >= this.#failing.id) this.#failing = this.#skippedId = undefined;
  }

  #handleFailure(event: RecordedEvent, error: unknown): unknown {
    const { id, at } = this.#stuckEvent = event;
    const { name, emit } = this.#options;
    this.#behindSince = at;
    this.#failing = { id, tries: this.#failing?.id === id ? this.#failing.tries + 1 : 1, error };
    // A batch that throws because its signal was aborted is not a failure.
    if (!this.#isClosed) emit({ kind: "projection-failed", name, id, error });
    return error;
  }

  /** Sleeps until woken, or for at most `ms` ms. */
  async #sleep(ms: number | undefined): Promise<void> {
    if (this.#isClosed) return;
    const sleep = new Delay(this.#options.clock, ms ?? Infinity);
    this.#endSleep = sleep.end;
    await sleep.over;
    this.#endSleep = undefined;
  }
}

/** The events that a row stands for, after migrations. */
function eventsOfRow(row: RecordedEvent, kind: HostedKind): Told<MigratedEvent>[] {
  const { id, stream: entityId, seq, at, name, text } = row;
  const events: MigratedEvent[] = name === DELETED ? [{ type: DELETED }] : kind.readEvent(row);
  // Build the uid only from data that every copy of the store keeps. If the store loses an event and another gets its
  // sequence number, the later time still gives the new event another uid.
  const uid = `${at}-${seq}-${checksum(`${entityId}\0${name}\0${text}`)}`;
  // If a migration has split the row, its parts get fractional ids. The step is a power of two, so that those ids are
  // exact in both binary and decimal columns.
  const step = 2 ** -Math.ceil(Math.log2(events.length));
  const key = keyOf(entityId);
  return events.map((event, part) => ({
    id: id + part * step,
    uid: part === 0 ? uid : `${uid}-${part}`,
    key,
    at,
    event,
  }));
}

/**
 * A batch of events, as the consumer of {@linkcode Entities.project} receives it.
 *
 * @typeParam S The state, whose methods are the events.
 */
export type ToldOf<S> = readonly Told<EventOf<S>>[];
