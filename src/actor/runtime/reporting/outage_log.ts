/**
 * Logs the outages of stores, so that one that comes and goes takes only a few lines.
 * @module
 */

import type { Clock } from "../../../base/clock.ts";
import { LOGGED_REPEATS_MS } from "../../../base/limits.ts";
import { writeLog } from "../../../base/log.ts";
import type { Occurrence } from "./repeats.ts";

/** How many alarms are immediate between two all-clears. Each after the first shows that the cause has changed. */
const ALARMS_MAX = 3;

/** The outages of one store since its last all-clear. */
interface Outages {
  isOver: boolean;
  count: number;
  /** The cause of each alarm that was logged. */
  readonly causes: string[];
  /** The latest outage, if it was only counted. */
  unlogged?: Occurrence | undefined;
  /** The time from which a postponed line is logged. */
  readonly dueAt: number;
}

/**
 * The log's alarms and all-clears for each store. An outage after an all-clear is always logged immediately, so the
 * last line never claims that a store responds while it does not. Instead, the all-clear of a flapping store is
 * postponed, and its outages are counted while the alarm stands.
 */
export class OutageLog {
  readonly #clock: Clock;
  readonly #stores: Map<string, Outages> = new Map();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Logs or counts the start of an outage. */
  add(store: string, outage: Occurrence): void {
    const outages = this.#stores.get(store) ?? this.#reset(store, -Infinity);
    outages.count++;
    outages.unlogged = outage;
    if (hasNewCause(outages) && outages.causes.length < ALARMS_MAX) logAlarm(outages);
  }

  /** Notes whether a store responds. An outage that is reported elsewhere must hold back an all-clear too. */
  setResponding(store: string, isResponding: boolean): void {
    const outages = this.#stores.get(store);
    if (outages !== undefined) outages.isOver = isResponding;
  }

  /** Logs an all-clear or a changed cause if it is due. Each heartbeat calls this, so that the log needs no timer. */
  logIfDue(store: string): void {
    const outages = this.#stores.get(store);
    if (outages === undefined || this.#clock.now() < outages.dueAt) return;
    if (outages.isOver || hasNewCause(outages)) this.flush(store);
  }

  /** Logs a store's postponed all-clear, or the count of its outages if one still lasts. */
  flush(store: string): void {
    const outages = this.#stores.get(store);
    if (outages === undefined || outages.count === 0) return;
    if (!outages.isOver) return logAlarm(outages);
    // Each all-clear adds an interval to the due time. After a calm period, that allows two without a wait.
    this.#reset(store, Math.max(this.#clock.now(), outages.dueAt + LOGGED_REPEATS_MS));
    const message = `The store responds again: ${store}${countOf(outages)}`;
    // The line is a warning, because "info" goes to stdout.
    writeLog({ level: "warn", code: "entities.store-answers", subject: "/~store/connection", message });
  }

  flushAll(): void {
    for (const store of this.#stores.keys()) this.flush(store);
  }

  #reset(store: string, dueAt: number): Outages {
    const outages: Outages = { isOver: false, count: 0, causes: [], dueAt };
    this.#stores.set(store, outages);
    return outages;
  }
}

/** Whether the latest outage has another cause than the last alarm names. */
function hasNewCause({ unlogged, causes }: Outages): boolean {
  return unlogged !== undefined && unlogged.variant !== causes.at(-1);
}

function logAlarm(outages: Outages): void {
  const { unlogged, count, causes } = outages;
  if (unlogged === undefined) return;
  outages.unlogged = undefined;
  causes.push(unlogged.variant);
  const { record, details } = unlogged.describe();
  if (count === 1) writeLog(record, details);
  else writeLog({ ...record, message: `${record.message}${countOf(outages)}` });
}

function countOf({ count }: Outages): string {
  return count > 1 ? ` [${count} outages in a row]` : "";
}
