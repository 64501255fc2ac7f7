/**
 * A following node's copy of one actor's presence list.
 * @module
 */

import type { Clock, ClockTimer } from "../../base/clock.ts";
import { PRESENCE_LENGTH_MAX } from "../limits.ts";
import { PRESENCE_GRACE_MS } from "./limits.ts";
import type { FeedInterest } from "./protocol.ts";
import type { Sink } from "./reader.ts";
import { type PresenceDelta, type PresenceEntries, type PresenceEntry, PresenceList } from "./presence_list.ts";
import { oncePerTab, type SubscribedTab, subscriptionIdOf } from "./presence_tabs.ts";

/** A complete presence list, or a delta to it. `count` includes entries beyond the list's size limit. */
export interface PresenceChange {
  readonly isWhole: boolean;
  readonly set: readonly PresenceEntry[];
  readonly gone: readonly string[];
  readonly count: number;
}

/** Receives the complete presence list first, and then deltas. */
export interface PresenceSink extends Sink {
  readonly tab?: SubscribedTab;
  presence(change: PresenceChange): void;
}

/** Syncs one actor's presence: sends this node's entries to the owner, and the merged list to local subscribers. */
export class Presence {
  /** For each sink, whether it has been given the whole list. */
  readonly sinks: Map<PresenceSink, boolean> = new Map();
  readonly #clock: Clock;
  readonly #localEntries: Map<string, string> = new Map();
  /** This node's entries as last sent to the owner. If `#isSent` is false, they must all be sent again. */
  readonly #sentEntries: PresenceList = new PresenceList();
  #isSent = false;
  #hasChanged = false;
  /** The copy of the owner's merged list. `#ownerSessionId` identifies the owner's session that it came from. */
  readonly #ownerList: PresenceList = new PresenceList();
  #ownerSessionId = "";
  /** The list as it was last delivered to the subscribers. */
  readonly #deliveredList: PresenceList = new PresenceList();
  /** Entries that are still shown after a change of owner, although the new owner has not listed them yet. */
  readonly #retainedEntries: Map<string, string> = new Map();
  #graceTimer: ClockTimer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The version of this node's copy of the owner's list. */
  get version(): number {
    return this.#ownerList.version;
  }

  /** Sets one of this node's presence entries, or removes it if `text` is undefined. */
  set(id: string, text: string | undefined): void {
    if (text === undefined) this.#localEntries.delete(id);
    else this.#localEntries.set(id, text);
    this.#hasChanged = true;
  }

  /** Builds the presence part of the next lease request. */
  interest(): FeedInterest["presence"] {
    const own = this.#hasChanged
      ? this.#sentEntries.setToUnion([{ entries: this.#localEntries, count: this.#localEntries.size }])
      : undefined;
    const isSent = this.#isSent;
    this.#hasChanged = false;
    this.#isSent = true;
    const change = isSent ? own ?? this.#sentEntries.unchanged() : this.#sentEntries.whole();
    return { own: change, run: this.#ownerSessionId, version: this.#ownerList.version };
  }

  /** Makes the next lease request carry all entries of this node. */
  resend(): void {
    this.#isSent = false;
  }

  /** Applies a change of the owner's list. Returns `false` if earlier ones are missing. */
  apply(run: string, change: PresenceDelta): boolean {
    if (run === this.#ownerSessionId && change.version <= this.#ownerList.version) return true;
    if ((run !== this.#ownerSessionId && change.base !== undefined) || !this.#ownerList.apply(change)) return false;
    if (run !== this.#ownerSessionId && this.#deliveredList.count > 0) this.#retainDuringGrace();
    this.#ownerSessionId = run;
    this.#deliverChanges();
    return true;
  }

  /** Returns the complete list, as the subscribers currently see it. */
  whole(): PresenceChange {
    return changeForReaders(this.#deliveredList.whole());
  }

  /** Sends the complete list to the subscribers that have not received it yet. */
  sendInitialList(): void {
    if (this.#ownerSessionId === "") return;
    let whole: PresenceChange | undefined;
    for (const [sink, hasInitialList] of this.sinks) {
      if (hasInitialList) continue;
      this.sinks.set(sink, true);
      sink.presence(whole ??= this.whole());
    }
  }

  close(): void {
    this.#graceTimer?.cancel();
  }

  /** Keeps showing the old entries for a while, because a new owner learns them only as each node renews its lease. */
  #retainDuringGrace(): void {
    for (const [id, text] of this.#deliveredList.entries) this.#retainedEntries.set(id, text);
    this.#graceTimer?.cancel();
    this.#graceTimer = this.#clock.schedule(PRESENCE_GRACE_MS, () => {
      this.#retainedEntries.clear();
      this.#deliverChanges();
    });
  }

  #deliverChanges(): void {
    for (const id of this.#retainedEntries.keys()) {
      if (this.#ownerList.entries.has(id)) this.#retainedEntries.delete(id);
    }
    const lists: PresenceEntries[] = [this.#ownerList, {
      entries: this.#retainedEntries,
      count: this.#retainedEntries.size,
    }];
    const changed = this.#deliveredList.setToUnion([oncePerTab(lists)]);
    if (changed !== undefined) {
      const change = changeForReaders(changed);
      for (const [sink, hasInitialList] of this.sinks) if (hasInitialList) sink.presence(change);
    }
    this.sendInitialList();
  }
}

function changeForReaders({ base, set, gone, count }: PresenceDelta): PresenceChange {
  return {
    isWhole: base === undefined,
    set: set.map(([id, text]) => [subscriptionIdOf(id), text]),
    gone: gone.map(subscriptionIdOf),
    count,
  };
}

/** Returns the JSON of a presence value, or throws if it is too long. */
export function checkPresence(text: string): string {
  if (text.length <= PRESENCE_LENGTH_MAX) return text;
  throw new RangeError(`Cannot use a presence value of ${text.length} characters: the limit is ${PRESENCE_LENGTH_MAX}`);
}
