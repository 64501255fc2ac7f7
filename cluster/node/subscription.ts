/**
 * The watches of one watcher on one address. The watcher gets one notice for each registration, however often it
 * watches.
 * @module
 */

import type { StopReason } from "../../mod.ts";
import { queueRealMicrotask, type RemoteWatch } from "../../src/actor/spi.ts";
import { isSameActor, type Location } from "../directory/entry.ts";
import type { WatchTarget } from "./watch_targets.ts";

/** A watch of a registration that is in the directory. */
export interface DirectoryWatch {
  readonly location: Location;
  /** Called when the registration has ended. */
  readonly end: (reason: string) => void;
}

/** Finds what the address leads to now, and calls `found` with it, at once or later. */
export type FindTarget = (found: (target: WatchTarget) => void) => { cancel(): void } | undefined;

/** What a subscription needs of its node. */
export interface SubscriptionHost {
  readonly find: FindTarget;
  readonly add: (watch: DirectoryWatch) => void;
  readonly remove: (watch: DirectoryWatch) => void;
}

/** Tracks the termination notice for one registration, for as long as it is needed to deduplicate watches. */
interface Notice {
  readonly location: Location | undefined;
  /** Set while the registration lasts. */
  watch: DirectoryWatch | undefined;
  /** How many watches had started when the watcher dequeued the notice. Infinity until then. */
  takenAfter: number;
}

/** All stop reasons, as a record so that the compiler reports a missing one. */
const REASONS: Readonly<Record<StopReason, true>> = {
  "stopped": true,
  "failed": true,
  "restart-limit": true,
  "escalated": true,
  "abandoned": true,
  "parent": true,
  "shutdown": true,
  "node-down": true,
};

/**
 * The watches of one watcher on one address. It finds the target of each, and drops those that repeat a watch whose
 * notice the watcher had not taken yet.
 */
export class WatchSubscription implements RemoteWatch {
  readonly #host: SubscriptionHost;
  /** The watches whose target is not found yet, by their number. */
  readonly #searches: Map<number, ReturnType<FindTarget>> = new Map();
  readonly #notices: Set<Notice> = new Set();
  /** The notices that were sent and are not taken yet, oldest first. */
  readonly #sent: Notice[] = [];
  #begun = 0;
  #isCancelled = false;

  constructor(host: SubscriptionHost) {
    this.#host = host;
  }

  again(ended: (reason: StopReason) => void): void {
    const number = ++this.#begun;
    this.#searches.set(number, undefined);
    const search = this.#host.find((target) => {
      this.#searches.delete(number);
      if (!this.#isRepeat(number, target)) this.#watch(target, ended);
      this.#prune();
    });
    if (this.#searches.has(number)) this.#searches.set(number, search);
  }

  taken(): boolean {
    this.#sent.shift()!.takenAfter = this.#begun;
    this.#prune();
    return this.#notices.size > 0 || this.#searches.size > 0;
  }

  cancel(): void {
    this.#isCancelled = true;
    for (const search of this.#searches.values()) search?.cancel();
    for (const { watch } of this.#notices) if (watch !== undefined) this.#host.remove(watch);
  }

  #isRepeat(number: number, { location, reason }: WatchTarget): boolean {
    return this.#notices.values().some((notice) => {
      if (notice.takenAfter < number) return false;
      // The name is unregistered, and the watcher already gets a notice about its last holder.
      if (location === undefined) return true;
      if (notice.location === undefined || !isSameActor(notice.location, location)) return false;
      // An actor whose node was wrongly declared down comes back, and can end a second time.
      return reason !== undefined || notice.watch !== undefined;
    });
  }

  #watch({ location, reason }: WatchTarget, ended: (reason: StopReason) => void): void {
    const notice: Notice = { location, watch: undefined, takenAfter: Infinity };
    const end = (reason: string) => {
      if (this.#isCancelled) return;
      notice.watch = undefined;
      this.#sent.push(notice);
      ended(Object.hasOwn(REASONS, reason) ? reason as StopReason : "stopped");
    };
    this.#notices.add(notice);
    if (location === undefined || reason !== undefined) return queueRealMicrotask(() => end(reason ?? "stopped"));
    notice.watch = { location, end };
    this.#host.add(notice.watch);
  }

  /** Forgets the notices that were taken before the oldest search began. */
  #prune(): void {
    const [oldest = this.#begun + 1] = this.#searches.keys();
    for (const notice of this.#notices) if (notice.takenAfter < oldest) this.#notices.delete(notice);
  }
}
