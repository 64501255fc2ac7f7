/**
 * How far a run has read the history of its workflow.
 * @module
 */

import type { HistoryView } from "../history/lifecycle.ts";
import { RUNNING_SUMMARY, type Summary } from "../history/summary.ts";
import type { Progress } from "../journal/requests.ts";

/**
 * A run's position in its history, and what the run knows about changes beyond that position. It does no I/O. Its
 * fields are public because they are read on hot paths; change them only through the methods.
 */
export class HistoryCursor {
  /** The latest summary from the journal. */
  summary: Summary = RUNNING_SUMMARY;
  /** The round of the history that `position` refers to. */
  round: number;
  /** The number of history entries that the run has read or written. */
  position = 0;
  /** Whether the history may have changes that the run has not read. */
  hasUnread = true;
  /** Whether a message, a timer or a cancel has arrived since the last read. */
  isWoken = false;
  /** Holds the initial history from its replay until the journal confirms that it was committed. */
  unconfirmed: Progress | undefined;
  /** The number of history entries at the most recent `wake()`. */
  #lengthAtWake = 0;
  /** The initial history, which saves the first read. Its last change may still fail to commit. */
  #initialPage: Progress | undefined;

  /** `initial` is the whole history, if the caller has it. */
  constructor(initial: Progress | undefined) {
    this.#initialPage = initial;
    this.round = initial?.round ?? 0;
  }

  /** Whether a wake-up has announced entries beyond the position. */
  get isBehind(): boolean {
    return this.isWoken && this.#lengthAtWake > this.position;
  }

  /** Notes that the history has changed, which makes the initial history stale. */
  wake(history: Pick<HistoryView, "entries"> | undefined): void {
    this.#initialPage = undefined;
    this.isWoken = true;
    this.hasUnread = true;
    if (history !== undefined) this.#lengthAtWake = history.entries.length;
  }

  /** Starts a read. Returns the initial history once, if it is still current, so that the journal need not be asked. */
  beginRead(): Progress | undefined {
    this.hasUnread = false;
    this.isWoken = false;
    this.unconfirmed = this.#initialPage;
    this.#initialPage = undefined;
    return this.unconfirmed;
  }

  /** Records the latest summary from the journal. */
  setSummary(summary: Summary): void {
    this.summary = summary;
  }

  /** Moves past entries that the run has read or written. */
  advance(count: number): void {
    this.position += count;
  }

  /** Notes that the history has changed in a way that the run must read. */
  markUnread(): void {
    this.hasUnread = true;
  }

  /** Notes that the initial history was committed. */
  confirm(): void {
    this.unconfirmed = undefined;
  }

  /** Notes that the current read goes on from the start of a new round, so only a wake-up calls for another read. */
  continueRead(): void {
    this.hasUnread = this.isWoken;
  }

  /** Makes the next read begin at the start of the history. Unlike `rewind`, it does not call for that read. */
  forgetEntries(): void {
    this.position = 0;
  }

  /** Goes back to the start of the history, in the given round. */
  rewind(round: number): void {
    this.round = round;
    this.position = 0;
    this.unconfirmed = undefined;
    this.hasUnread = true;
  }
}
