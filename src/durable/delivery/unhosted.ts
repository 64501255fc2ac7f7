/**
 * Reports timers and tells whose kind is not hosted.
 * @module
 */

import type { Clock, ClockTimer } from "../../base/clock.ts";
import { type DeliveryFailed, deliveryFailed, type DurableEvent } from "../../keyed/events.ts";
import { HOSTING_GRACE_MS } from "../limits.ts";
import { kindOf } from "../../keyed/entity_id.ts";
import { describeStored } from "../actor/messages/workflow_tells.ts";

/** Reports the first timer and the first tell of each kind that is not hosted, unless it is hosted a moment later. */
export class UnhostedKindReports {
  readonly #clock: Clock;
  readonly #isHosted: (kind: string) => boolean;
  readonly #emit: (event: DurableEvent) => void;
  readonly #seenSourceKinds: Set<string> = new Set();
  readonly #pendingReports: Map<DeliveryFailed, ClockTimer> = new Map();

  constructor(clock: Clock, isHosted: (kind: string) => boolean, emit: (event: DurableEvent) => void) {
    this.#clock = clock;
    this.#isHosted = isHosted;
    this.#emit = emit;
  }

  /** The kinds for which due timers, or tells, were found waiting. */
  kindsWith(source: "timer" | "tell"): string[] {
    return [...this.#seenSourceKinds].filter((seen) => seen.startsWith(`${source} `)).map((seen) =>
      seen.slice(source.length + 1)
    );
  }

  /** Whether the kind of `entityId` is hosted. If not, the message with this text is reported later. */
  check(source: "timer" | "tell", entityId: string, text: string): boolean {
    const kind = kindOf(entityId);
    if (this.#isHosted(kind)) return true;
    if (this.#seenSourceKinds.has(`${source} ${kind}`)) return false;
    this.#seenSourceKinds.add(`${source} ${kind}`);
    const error = new Error(
      `"${kind}" is not hosted by this process or a node of its cluster, ` +
        `so its ${source}s stay in the store until it is`,
    );
    const event = deliveryFailed(entityId, {
      source,
      ...describeStored(text),
      tries: 1,
      isRetried: true,
      error,
    });
    this.#pendingReports.set(event, this.#clock.schedule(HOSTING_GRACE_MS, () => this.#report(event)));
    return false;
  }

  /** Cancels the pending reports for a kind that is now hosted. Returns whether tells were waiting for it. */
  hosted(kind: string): boolean {
    for (const event of this.#pendingReports.keys()) if (event.entity === kind) this.#cancelReport(event);
    return this.#seenSourceKinds.delete(`tell ${kind}`);
  }

  /**
   * Reports the tells immediately, or a short-lived program would never see the report. Timers are not reported,
   * because leaving them to another process is normal.
   */
  close(): void {
    for (const event of this.#pendingReports.keys()) {
      event.source === "tell" ? this.#report(event) : this.#cancelReport(event);
    }
  }

  #report(event: DeliveryFailed): void {
    this.#cancelReport(event);
    this.#emit(event);
  }

  #cancelReport(event: DeliveryFailed): void {
    this.#pendingReports.get(event)!.cancel();
    this.#pendingReports.delete(event);
  }
}
