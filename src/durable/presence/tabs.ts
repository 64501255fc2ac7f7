/**
 * The tabs that are present at an actor, as its owner gathers them from the reports of gateways.
 *
 * This is not the list that pages see. That one follows each connection and each `setPresence` at once, while an actor
 * makes decisions that last, and so must not hear of a departure before it is certain.
 * @module
 */

import type { Operation } from "../host/routes.ts";
import { CLOSED_TAB_MS, LATE_EXPIRY_MS, UNREPORTED_TAB_MS } from "./limits.ts";

/** A client that is present at an actor. */
export interface Tab {
  /** It stays the same when the client reconnects, to any gateway. */
  readonly id: string;
  /** The JSON of its value. */
  readonly text: string;
  /** The id of the gateway that it is connected to, and since when. */
  readonly gateway: string;
  readonly since: number;
}

/** All tabs that one gateway has at an actor. */
export interface TabReport {
  readonly name: "attendance.report";
  /** The type of the message by which the actor is told. */
  readonly handler: string;
  readonly gateway: string;
  readonly tabs: readonly Tab[];
}

/** Whether an operation is the report of a gateway. */
export function isTabReport(operation: Operation): operation is TabReport {
  return operation.name === "attendance.report";
}

/** Asks whether the actor knows of the reports so far. The answer waits for their notice. */
export interface NoticeCheck {
  readonly name: "attendance.check";
  /** The reply to a report. If the notifier has another id by now, the report may be lost. */
  readonly room: string;
}

/** Whether an operation is such a check. */
export function isNoticeCheck(operation: Operation): operation is NoticeCheck {
  return operation.name === "attendance.check";
}

interface Visit {
  tab: Tab;
  /** Whether its gateway has stopped listing it. */
  isClosed: boolean;
  /** Whether it has been given more time since its last report. */
  isExtended: boolean;
  endsAt: number;
}

/**
 * The tabs that are present at one actor, in the order of their arrival. Each is kept until its time to come back is
 * over.
 */
export class PresentTabs {
  #visits: Visit[];

  /** The tabs that an earlier owner has stored get their whole time again. */
  constructor(stored: readonly Tab[], now: number) {
    this.#visits = stored.map((tab) => visitOf(tab, now));
  }

  get all(): Tab[] {
    return this.#visits.map(({ tab }) => tab);
  }

  /** When the next one leaves, unless it is reported again; `Infinity` if there is none. */
  get nextEnd(): number {
    return this.#visits.reduce((first, { endsAt }) => Math.min(first, endsAt), Infinity);
  }

  /** Takes the report of a gateway. */
  report({ gateway, tabs }: TabReport, now: number): void {
    const unmatched = new Map(tabs.map((tab) => [tab.id, tab]));
    for (const visit of this.#visits) {
      const tab = unmatched.get(visit.tab.id);
      unmatched.delete(visit.tab.id);
      const isOwn = visit.tab.gateway === gateway;
      if (tab !== undefined) {
        // A gateway may still list a connection that its client has replaced.
        if (isOwn || visit.isClosed || tab.since >= visit.tab.since) Object.assign(visit, visitOf(tab, now));
      } else if (isOwn && !visit.isClosed) {
        visit.isClosed = true;
        visit.endsAt = now + CLOSED_TAB_MS;
      }
    }
    // A page that is reloaded comes back with another id and the same value.
    const closed = Map.groupBy(this.#visits.filter(({ isClosed }) => isClosed), ({ tab }) => tab.text);
    for (const tab of unmatched.values()) {
      const reloaded = closed.get(tab.text)?.shift();
      if (reloaded === undefined) this.#visits.push(visitOf(tab, now));
      else Object.assign(reloaded, visitOf(tab, now));
    }
  }

  /**
   * Removes those whose time is over. An owner that comes to this late has stood still or was cut off, so the silence
   * of a gateway proves nothing, and its tabs get their time once more.
   */
  expire(now: number): void {
    for (const visit of this.#visits) {
      if (visit.isClosed || visit.isExtended || now - visit.endsAt < LATE_EXPIRY_MS) continue;
      visit.isExtended = true;
      visit.endsAt = now + UNREPORTED_TAB_MS;
    }
    this.#visits = this.#visits.filter(({ endsAt }) => endsAt > now);
  }
}

function visitOf(tab: Tab, now: number): Visit {
  return { tab, isClosed: false, isExtended: false, endsAt: now + UNREPORTED_TAB_MS };
}
