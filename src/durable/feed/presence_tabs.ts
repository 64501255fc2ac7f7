/**
 * Lists each browser tab once, although it may have several subscriptions: two streams, or a connection that it has
 * replaced, and whose gateway has not noticed the loss yet.
 * @module
 */

import type { PresenceEntries } from "./presence_list.ts";

/** The browser tab that a presence subscription belongs to. */
export interface SubscribedTab {
  /** The tab's id, without spaces. It is the same at every gateway. */
  readonly id: string;
  /** The store's time at which the subscription began. */
  readonly since: number;
}

/** The id under which nodes exchange the entry of a subscription. */
export function entryIdOf(subscriptionId: string, tab: SubscribedTab | undefined): string {
  return tab === undefined ? subscriptionId : `${subscriptionId} ${tab.id} ${tab.since}`;
}

/** The id that readers see. It leaves out the tab's id, with which another page could replace the entry. */
export function subscriptionIdOf(entryId: string): string {
  return entryId.split(" ", 1)[0]!;
}

/** Merges lists, and keeps only the latest subscription of each tab. */
export function oncePerTab(lists: readonly PresenceEntries[]): PresenceEntries {
  const entries = new Map<string, string>();
  const latestByTab = new Map<string, { entryId: string; since: number }>();
  let count = 0;
  for (const list of lists) {
    count += list.count;
    for (const [entryId, text] of list.entries) {
      const [, tabId = entryId, time] = entryId.split(" ");
      const since = Number(time);
      const rival = latestByTab.get(tabId);
      if (rival !== undefined) {
        count--;
        if (rival.since > since) continue;
        entries.delete(rival.entryId);
      }
      latestByTab.set(tabId, { entryId, since });
      entries.set(entryId, text);
    }
  }
  return { entries, count };
}
