/**
 * Logs the outages of stores, so that one that comes and goes takes only a few lines.
 * @module
 */

import type { Clock } from "../../clock.ts";
import { LOGGED_REPEATS_MS } from "../../limits.ts";
import { writeLog } from "../../log.ts";
import type { Occurrence } from "./repeats.ts";

/** How many different causes get a line each between two all-clears. */
const CAUSES_MAX = 3;

/** The outages of one store since its last all-clear. */
interface Outages {
  /** `"recovered"` means that the store responds again, but that the log has not said so yet. */
  state: "clear" | "silent" | "recovered";
  count: number;
  readonly causes: Set<string>;
  /** The earliest time of the next all-clear. */
  readonly clearAt: number;
}

/**
 * The log's alarms and all-clears for each store. Only an all-clear is ever postponed, so the last line never claims
 * that a store responds while it does not. Two all-clears in a row are immediate, and further ones come at most every
 * ten minutes.
 */
export class OutageLog {
  readonly #clock: Clock;
  readonly #stores: Map<string, Outages> = new Map();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Logs the start of an outage, or only counts it if an alarm with its cause still stands. */
  began(store: string, { variant, describe }: Occurrence): void {
    const outages = this.#stores.get(store) ?? this.#reset(store, -Infinity);
    outages.state = "silent";
    outages.count++;
    if (outages.causes.has(variant) || outages.causes.size >= CAUSES_MAX) return;
    outages.causes.add(variant);
    const { record, details } = describe();
    writeLog(record, details);
  }

  /** Notes the end of an outage whose start was logged or counted. */
  ended(store: string): void {
    const outages = this.#stores.get(store);
    if (outages?.state === "silent") outages.state = "recovered";
  }

  /** Logs a store's all-clear if it is due. The store's heartbeat calls this, so that the log needs no timer. */
  clearIfDue(store: string): void {
    const outages = this.#stores.get(store);
    if (outages !== undefined && this.#clock.now() >= outages.clearAt) this.#clear(store, outages);
  }

  /** Logs the all-clears that are still postponed. */
  flush(): void {
    for (const [store, outages] of this.#stores) this.#clear(store, outages);
  }

  #clear(store: string, { state, count, clearAt }: Outages): void {
    if (state !== "recovered") return;
    this.#reset(store, Math.max(this.#clock.now(), clearAt + LOGGED_REPEATS_MS));
    const message = `The store responds again: ${store}${count > 1 ? ` [after ${count} outages]` : ""}`;
    // The line is a warning, because "info" goes to stdout.
    writeLog({ level: "warn", code: "entities.store-answers", subject: "/~store/connection", message });
  }

  #reset(store: string, clearAt: number): Outages {
    const outages: Outages = { state: "clear", count: 0, causes: new Set(), clearAt };
    this.#stores.set(store, outages);
    return outages;
  }
}
