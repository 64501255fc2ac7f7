/**
 * Reads rows that the store keeps until they are handled: tells, and due timers.
 * @module
 */

import type { Clock, ClockTimer } from "../../clock.ts";
import { backoffMs } from "../../internal/waiting/backoff.ts";
import { queueInRootContext } from "../../internal/platform/root_context.ts";
import { RETRY, ROWS_PER_MACROTASK } from "../common/limits.ts";
import { isLastPage } from "../store/store.ts";

/** What a scan needs to know of its rows. */
export interface ScanOptions<Row extends { readonly text: string }> {
  readonly clock: Clock;
  /** A pass begins. Returns the row after which it reads; undefined for all rows. */
  readonly begin: () => Row | undefined;
  /** The next page of the rows, in their order. */
  readonly read: (after: Row | undefined) => Promise<readonly Row[]>;
  /** Whether another page can be taken. When that becomes true, call {@linkcode PendingRowScan.resume}. */
  readonly hasRoom: () => boolean;
  readonly take: (row: Row) => void;
  /** All rows of a page were taken. */
  readonly progressed?: () => void;
  /** A read has failed. It is retried with back-off. */
  readonly failed: (error: unknown) => void;
}

/** Reads stored tells or due timers page by page, as fast as they are handled. */
export class PendingRowScan<Row extends { readonly text: string }> {
  readonly #options: ScanOptions<Row>;
  /** Whether a pass is under way. */
  #isPassing = false;
  /** Whether a pass is to begin, after the one that is under way. */
  #isWanted = false;
  #isReading = false;
  #after: Row | undefined;
  /** Whether rows were appended since the last page was requested. */
  #hasMore = false;
  #failures = 0;
  #retry: ClockTimer | undefined;
  #later: ClockTimer | undefined;
  #isClosed = false;

  /** Creates a scan that begins with {@linkcode PendingRowScan.restart}. */
  constructor(options: ScanOptions<Row>) {
    this.#options = options;
  }

  /** Whether the store may have rows that were not taken. */
  get isBehind(): boolean {
    return this.#isPassing || this.#isWanted;
  }

  /** Whether another pass is to come, which may take rows that the current one has left out. */
  get isWanted(): boolean {
    return this.#isWanted;
  }

  /** Asks for a pass. A running one finishes first: restarting it each time could keep it from reaching the end. */
  restart(): void {
    this.#isWanted = true;
    this.resume();
  }

  /** Asks for a pass in a minute, for rows that were left in the store. */
  restartLater(): void {
    if (this.#isClosed) return;
    this.#later ??= this.#options.clock.schedule(RETRY.maxMs, () => {
      this.#later = undefined;
      this.restart();
    });
  }

  /** Continues the last pass, because rows were appended. */
  extend(): void {
    this.#hasMore = true;
    if (!this.#isWanted) this.#isPassing = true;
    this.resume();
  }

  /** Continues reading, if there is something to read and room for it. */
  resume(): void {
    if (this.#isReading || !this.#canRead) return;
    this.#isReading = true;
    // Deferred, so that the kinds that a program hosts in a row need one pass.
    queueInRootContext(() => {
      this.#readAll().catch((error) => this.#fail(error));
    });
  }

  /** Takes no more rows. */
  close(): void {
    this.#isClosed = true;
    this.#retry?.cancel();
    this.#later?.cancel();
  }

  get #canRead(): boolean {
    return this.isBehind && !this.#isClosed && this.#options.hasRoom();
  }

  async #readAll(): Promise<void> {
    const { clock, begin, read, take, progressed } = this.#options;
    while (this.#canRead) {
      if (!this.#isPassing) {
        this.#isPassing = true;
        this.#isWanted = false;
        this.#after = begin();
      }
      this.#hasMore = false;
      const page = await read(this.#after);
      this.#failures = 0;
      for (const [at, row] of page.entries()) {
        if (at > 0 && at % ROWS_PER_MACROTASK === 0) await clock.yield();
        if (this.#isClosed) return;
        take(row);
      }
      this.#after = page.at(-1) ?? this.#after;
      if (isLastPage(page) && !this.#hasMore) this.#isPassing = false;
      progressed?.();
    }
    this.#isReading = false;
  }

  #fail(error: unknown): void {
    if (this.#isClosed) return;
    this.#options.failed(error);
    this.#retry = this.#options.clock.schedule(backoffMs(++this.#failures, RETRY), () => {
      this.#isReading = false;
      this.resume();
    });
  }
}
