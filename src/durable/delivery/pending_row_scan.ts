/**
 * Reads rows that the store keeps until they are handled: tells, and due timers.
 * @module
 */

import type { Clock, ClockTimer } from "../../base/clock.ts";
import { backoffMs } from "../../base/waiting/backoff.ts";
import { queueInRootContext } from "../../base/platform/root_context.ts";
import { RETRY } from "../../keyed/limits.ts";
import { ROWS_PER_MACROTASK } from "../limits.ts";
import { isLastPage } from "../../store/store.ts";
import type { AfterOutage } from "./delivery_retries.ts";

export interface ScanOptions<Row extends { readonly text: string }> {
  readonly clock: Clock;
  /** Called at the start of each pass over the rows. Returns the row to read after, or undefined to read all. */
  readonly begin: () => Row | undefined;
  /** The next page of the rows, in their order. */
  readonly read: (after: Row | undefined) => Promise<readonly Row[]>;
  /** Whether another page can be taken. When that becomes true, call {@linkcode PendingRowScan.resume}. */
  readonly hasCapacity: () => boolean;
  readonly take: (row: Row) => void;
  /** Called after all rows of a page were passed to `take`. */
  readonly progressed?: () => void;
  /** Called when a read fails. The read is retried with backoff. */
  readonly failed: (error: unknown) => void;
  readonly afterOutage?: AfterOutage | undefined;
}

/** Reads stored tells or due timers page by page, as fast as they are handled. */
export class PendingRowScan<Row extends { readonly text: string }> {
  readonly #options: ScanOptions<Row>;
  /** Whether a pass over the stored rows is in progress. */
  #isScanning = false;
  /** Whether another pass over the rows has been requested. */
  #isRescanRequested = false;
  #isReading = false;
  #lastReadRow: Row | undefined;
  /** Whether rows were appended since the last page was requested. */
  #hasAppendedRows = false;
  #failures = 0;
  #retryTimer: ClockTimer | undefined;
  #rescanTimer: ClockTimer | undefined;
  #isClosed = false;

  /** Creates a scan that begins with {@linkcode PendingRowScan.restart}. */
  constructor(options: ScanOptions<Row>) {
    this.#options = options;
  }

  /** Whether the store may have rows that the scan has not read yet. */
  get isBehind(): boolean {
    return this.#isScanning || this.#isRescanRequested;
  }

  /** Whether another pass has been requested, which may find rows that the current one has skipped. */
  get isWanted(): boolean {
    return this.#isRescanRequested;
  }

  /**
   * Requests a new pass over the rows. A pass that is running finishes first, because one that kept being restarted
   * might never reach the last rows.
   */
  restart(): void {
    this.#isRescanRequested = true;
    this.resume();
  }

  /** Schedules a rescan in a minute, for rows that were left in the store. */
  restartLater(): void {
    if (this.#isClosed) return;
    this.#rescanTimer ??= this.#options.clock.schedule(RETRY.maxMs, () => {
      this.#rescanTimer = undefined;
      this.restart();
    });
  }

  /** Continues the last pass, because rows were appended. */
  extend(): void {
    this.#hasAppendedRows = true;
    if (!this.#isRescanRequested) this.#isScanning = true;
    this.resume();
  }

  /** Continues reading, if there is something to read and room for it. */
  resume(): void {
    if (this.#isReading || !this.#canRead) return;
    this.#isReading = true;
    // Defer the read, so that consecutive `host()` calls share one scan.
    queueInRootContext(() => {
      this.#readAll().catch((error) => this.#fail(error));
    });
  }

  /** Stops the scan permanently. */
  close(): void {
    this.#isClosed = true;
    this.#retryTimer?.cancel();
    this.#rescanTimer?.cancel();
  }

  get #canRead(): boolean {
    return this.isBehind && !this.#isClosed && this.#options.hasCapacity();
  }

  async #readAll(): Promise<void> {
    const { clock, begin, read, take, progressed } = this.#options;
    while (this.#canRead) {
      if (!this.#isScanning) {
        this.#isScanning = true;
        this.#isRescanRequested = false;
        this.#lastReadRow = begin();
      }
      this.#hasAppendedRows = false;
      const page = await read(this.#lastReadRow);
      this.#failures = 0;
      for (const [at, row] of page.entries()) {
        if (at > 0 && at % ROWS_PER_MACROTASK === 0) await clock.yield();
        if (this.#isClosed) return;
        take(row);
      }
      this.#lastReadRow = page.at(-1) ?? this.#lastReadRow;
      if (isLastPage(page) && !this.#hasAppendedRows) this.#isScanning = false;
      progressed?.();
    }
    this.#isReading = false;
  }

  #fail(error: unknown): void {
    if (this.#isClosed) return;
    this.#options.failed(error);
    const retry = (): void => {
      this.#retryTimer?.cancel();
      removeListener?.();
      this.#isReading = false;
      this.resume();
    };
    this.#retryTimer = this.#options.clock.schedule(backoffMs(++this.#failures, RETRY), retry);
    const removeListener = this.#options.afterOutage?.(retry);
  }
}
