/**
 * Delivers rows that the store keeps until they are handled: messages between actors, and due timers.
 * @module
 */

import type { Clock, ClockTimer } from "../../clock.ts";
import { backoffMs } from "../../internal/backoff.ts";
import { DELIVERIES_MAX, RETRY, ROWS_PER_MACROTASK } from "../limits.ts";
import { isLastPage } from "../store/store.ts";

/** What a backlog needs to know of its rows. */
export interface BacklogOptions<Row extends { readonly text: string }> {
  readonly clock: Clock;
  /** The next page of the rows, in the order in which they are to be handled. */
  readonly read: (after: Row | undefined) => Promise<readonly Row[]>;
  /** A unique id for the row. */
  readonly idOf: (row: Row) => string;
  /** Whether this process runs the actor that a row is for. */
  readonly isOurs: (row: Row) => boolean;
  /** Resolves when the row is handled and deleted. The backlog retries on rejection, and does not report the error. */
  readonly deliver: (row: Row) => Promise<unknown>;
}

/**
 * Keeps a bounded number of rows in flight, and reads more from the store when there is room. Deliveries start in
 * order. A failed one is retried with backoff, and does not block the others.
 */
export class Backlog<Row extends { readonly text: string }> {
  readonly #options: BacklogOptions<Row>;
  /** Rows that are being delivered, or wait for a retry. */
  readonly #inFlight: Map<string, ClockTimer | undefined> = new Map();
  #paused = 0;
  /** Whether the store may have rows that are not in flight. */
  #isBehind = false;
  #isReading = false;
  /** The cursor of the current scan. */
  #after: Row | undefined;
  /** Whether rows were appended since the last page was requested. */
  #hasMore = false;
  /** Whether another scan must follow, because there may be new rows before the cursor. */
  #isOnceMore = false;
  #restart: ClockTimer | undefined;
  #isClosed = false;

  /** Creates a backlog that begins with {@linkcode Backlog.restart}. */
  constructor(options: BacklogOptions<Row>) {
    this.#options = options;
  }

  /** The number of rows in flight. */
  get size(): number {
    return this.#inFlight.size;
  }

  /** Takes rows that were stored just now, and come after all others in their order. */
  add(rows: readonly Row[]): void {
    for (const row of rows) {
      if (this.#isBehind || this.#inFlight.size >= DELIVERIES_MAX) {
        // The row must not overtake earlier ones that are still in the store.
        this.#isBehind = this.#hasMore = true;
        return this.#read();
      }
      this.#begin(row);
    }
  }

  /** Scans the store from the start, after a kind was hosted or a timer became due. */
  restart(): void {
    // A running scan finishes first. Restarting it each time could keep it from ever reaching the end.
    if (this.#isBehind) this.#isOnceMore = true;
    else {
      this.#isBehind = true;
      this.#after = undefined;
    }
    this.#read();
  }

  /** Starts no further deliveries. */
  close(): void {
    this.#isClosed = true;
    this.#restart?.cancel();
    for (const pause of this.#inFlight.values()) pause?.cancel();
  }

  #read(): void {
    if (this.#isReading || !this.#isBehind || this.#isClosed || this.#inFlight.size >= DELIVERIES_MAX) return;
    this.#isReading = true;
    this.#readPage().then(() => {
      this.#isReading = false;
      this.#read();
    }, () => {
      // Store errors are reported through commits, so this read is only retried.
      this.#isReading = false;
      this.#restartIn(RETRY.minMs);
    });
  }

  async #readPage(): Promise<void> {
    this.#hasMore = false;
    const page = await this.#options.read(this.#after);
    for (const [at, row] of page.entries()) {
      if (at > 0 && at % ROWS_PER_MACROTASK === 0) await this.#options.clock.yield();
      this.#begin(row);
    }
    this.#after = page.at(-1) ?? this.#after;
    if (!isLastPage(page) || this.#hasMore) return;
    if (this.#isOnceMore) this.#after = undefined;
    else this.#isBehind = false;
    this.#isOnceMore = false;
  }

  #begin(row: Row): void {
    const id = this.#options.idOf(row);
    if (this.#isClosed || this.#inFlight.has(id) || !this.#options.isOurs(row)) return;
    this.#inFlight.set(id, undefined);
    this.#try(row, id, 1);
  }

  #try(row: Row, id: string, tries: number): void {
    this.#options.deliver(row).then(() => this.#drop(id), () => this.#tryLater(row, id, tries));
  }

  #tryLater(row: Row, id: string, tries: number): void {
    if (this.#isClosed) return;
    if (this.#paused >= DELIVERIES_MAX / 2) {
      // Failing rows would crowd out the others, so this one is left in the store for a later scan.
      this.#restartIn(RETRY.maxMs);
      return this.#drop(id);
    }
    this.#paused++;
    const pause = this.#options.clock.schedule(backoffMs(tries, RETRY), () => {
      this.#paused--;
      this.#inFlight.set(id, undefined);
      this.#try(row, id, tries + 1);
    });
    this.#inFlight.set(id, pause);
  }

  #drop(id: string): void {
    this.#inFlight.delete(id);
    this.#read();
  }

  #restartIn(ms: number): void {
    if (this.#isClosed) return;
    this.#restart ??= this.#options.clock.schedule(ms, () => {
      this.#restart = undefined;
      this.restart();
    });
  }
}
