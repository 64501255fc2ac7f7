/**
 * The browser tabs that are present at an actor, which its owner collects from the reports of gateways.
 *
 * This differs from the list that clients see, which reflects each connection and `setPresence` immediately. An actor
 * makes durable decisions, so it is notified of a departure only once that is certain.
 * @module
 */

import { CLOSED_TAB_MS, LATE_EXPIRY_MS, UNREPORTED_TAB_MS } from "./limits.ts";

/** A client that is present at an actor. */
export interface Tab {
  /** The tab's id, which stays the same when the client reconnects to any gateway. */
  readonly id: string;
  /** The tab's presence value, as JSON. */
  readonly text: string;
  /** The meta of the tab's user, as JSON, without `requestId`. */
  readonly meta?: string | undefined;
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

/** Asks whether the actor has been notified of all presence reports so far. The reply waits for the notification. */
export interface NotificationCheck {
  readonly name: "attendance.check";
  /** The notifier id that a report returned. If the notifier has changed since, the report may have been lost. */
  readonly room: string;
}

interface TrackedTab {
  tab: Tab;
  /** Whether the tab's gateway has stopped listing it. */
  isClosed: boolean;
  /** Whether the tab's expiry has already been extended since it was last reported. */
  isExtended: boolean;
  endsAt: number;
}

/** The tabs that are present at one actor, in arrival order. Each is kept for a grace period to reconnect. */
export class PresentTabs {
  #tracked: TrackedTab[];

  /**
   * `stored` has the tabs that the shard's previous owner has stored. Each starts with a full expiry period, so that
   * its gateway has time to report it to this owner.
   */
  constructor(stored: readonly Tab[], now: number) {
    this.#tracked = stored.map((tab) => trackTab(tab, now));
  }

  get all(): Tab[] {
    return this.#tracked.map(({ tab }) => tab);
  }

  /** The earliest time at which a tab expires unless it is reported again; `Infinity` if there are no tabs. */
  get nextExpiry(): number {
    return this.#tracked.reduce((first, { endsAt }) => Math.min(first, endsAt), Infinity);
  }

  /** Merges a gateway's report: refreshes or adds the listed tabs, and marks its other tabs as closed. */
  report({ gateway, tabs }: TabReport, now: number): void {
    const unmatched = new Map(tabs.map((tab) => [tab.id, tab]));
    for (const tracked of this.#tracked) {
      const tab = unmatched.get(tracked.tab.id);
      unmatched.delete(tracked.tab.id);
      const isOwn = tracked.tab.gateway === gateway;
      if (tab !== undefined) {
        // A gateway may still list a connection that its client has replaced by one to another gateway. Ignore such a
        // report if the tracked connection is newer and still open.
        if (isOwn || tracked.isClosed || tab.since >= tracked.tab.since) Object.assign(tracked, trackTab(tab, now));
      } else if (isOwn && !tracked.isClosed) {
        tracked.isClosed = true;
        tracked.endsAt = now + CLOSED_TAB_MS;
      }
    }
    // Match new tabs to closed ones by value, because a reloaded page returns with another id and the same value.
    const closed = Map.groupBy(this.#tracked.filter(({ isClosed }) => isClosed), ({ tab }) => tab.text);
    for (const tab of unmatched.values()) {
      const reloaded = closed.get(tab.text)?.shift();
      if (reloaded === undefined) this.#tracked.push(trackTab(tab, now));
      else Object.assign(reloaded, trackTab(tab, now));
    }
  }

  /**
   * Removes expired tabs. If this runs late, the owner itself was stalled or disconnected, so missing reports prove
   * nothing, and the expiry of open tabs is extended once.
   */
  expire(now: number): void {
    for (const tracked of this.#tracked) {
      if (tracked.isClosed || tracked.isExtended || now - tracked.endsAt < LATE_EXPIRY_MS) continue;
      tracked.isExtended = true;
      tracked.endsAt = now + UNREPORTED_TAB_MS;
    }
    this.#tracked = this.#tracked.filter(({ endsAt }) => endsAt > now);
  }
}

function trackTab(tab: Tab, now: number): TrackedTab {
  return { tab, isClosed: false, isExtended: false, endsAt: now + UNREPORTED_TAB_MS };
}
