/**
 * The browser tabs that are present at an actor, which its owner collects from the reports of gateways.
 *
 * This differs from the list that clients see, which reflects each connection and `setPresence` immediately. An actor
 * makes durable decisions, so it is notified of a departure only once that is certain.
 * @module
 */

import type { Operation } from "../host/routes.ts";
import { CLOSED_TAB_MS, LATE_EXPIRY_MS, UNREPORTED_TAB_MS } from "./limits.ts";

/** A client that is present at an actor. */
export interface Tab {
  /** The tab's id, which stays the same when the client reconnects to any gateway. */
  readonly id: string;
  /** The tab's presence value, as JSON. */
  readonly text: string;
  /** The id of the gateway that the tab is connected to. `since` is the time at which it connected. */
  readonly gateway: string;
  readonly since: number;
}

/** One gateway's complete list of the tabs that are present at an actor. */
export interface TabReport {
  readonly name: "attendance.report";
  /** The message type with which the actor is notified of presence changes. */
  readonly handler: string;
  readonly gateway: string;
  readonly tabs: readonly Tab[];
}

export function isTabReport(operation: Operation): operation is TabReport {
  return operation.name === "attendance.report";
}

/** Asks whether the actor has been notified of all presence reports so far. The reply waits for the notification. */
export interface NoticeCheck {
  readonly name: "attendance.check";
  /** The notifier id that a report returned. If the notifier has changed since, the report may have been lost. */
  readonly room: string;
}

export function isNoticeCheck(operation: Operation): operation is NoticeCheck {
  return operation.name === "attendance.check";
}

interface Visit {
  tab: Tab;
  /** Whether the tab's gateway has stopped listing it. */
  isClosed: boolean;
  /** Whether the tab's expiry has already been extended since it was last reported. */
  isExtended: boolean;
  endsAt: number;
}

/** The tabs that are present at one actor, in arrival order. Each is kept for a grace period to reconnect. */
export class PresentTabs {
  #visits: Visit[];

  /** Tabs that a previous owner has stored start with a full expiry period. */
  constructor(stored: readonly Tab[], now: number) {
    this.#visits = stored.map((tab) => visitOf(tab, now));
  }

  get all(): Tab[] {
    return this.#visits.map(({ tab }) => tab);
  }

  /** The earliest time at which a tab expires unless it is reported again; `Infinity` if there are no tabs. */
  get nextEnd(): number {
    return this.#visits.reduce((first, { endsAt }) => Math.min(first, endsAt), Infinity);
  }

  /** Merges a gateway's report: refreshes or adds the listed tabs, and marks its other tabs as closed. */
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
    // Match new tabs to closed ones by value, because a reloaded page returns with another id and the same value.
    const closed = Map.groupBy(this.#visits.filter(({ isClosed }) => isClosed), ({ tab }) => tab.text);
    for (const tab of unmatched.values()) {
      const reloaded = closed.get(tab.text)?.shift();
      if (reloaded === undefined) this.#visits.push(visitOf(tab, now));
      else Object.assign(reloaded, visitOf(tab, now));
    }
  }

  /**
   * Removes expired tabs. If this runs late, the owner itself was stalled or disconnected, so missing reports prove
   * nothing, and the expiry of open tabs is extended once.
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
