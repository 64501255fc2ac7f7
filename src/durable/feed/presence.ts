/**
 * Who is present at one actor, as a node that follows it sees that.
 * @module
 */

import type { Clock, ClockTimer } from "../../clock.ts";
import { PRESENCE_LENGTH_MAX } from "../common/limits.ts";
import { PRESENCE_GRACE_MS } from "./limits.ts";
import type { Interest } from "./protocol.ts";
import type { Sink } from "./reader.ts";
import { type Entries, type Entry, PresenceList, type RosterChange } from "./presence_list.ts";

/** The list of those who are present, or what has changed in it. `count` includes those who are not listed. */
export interface PresenceChange {
  readonly isWhole: boolean;
  readonly set: readonly Entry[];
  readonly gone: readonly string[];
  readonly count: number;
}

/** Receives the whole list first, and then its changes. */
export interface PresenceSink extends Sink {
  presence(change: PresenceChange): void;
}

/**
 * Who is present at one followed actor. It tells the owner the entries of this node, and the sinks those of all nodes.
 */
export class Presence {
  /** For each sink, whether it has been given the whole list. */
  readonly sinks: Map<PresenceSink, boolean> = new Map();
  readonly #clock: Clock;
  readonly #own: Map<string, string> = new Map();
  /** The entries of this node as the owner was last told them, and whether it is known to have them. */
  readonly #sent: PresenceList = new PresenceList();
  #isSent = false;
  #hasChanged = false;
  /** The owner's list, and its run. */
  readonly #all: PresenceList = new PresenceList();
  #run = "";
  /** What the sinks have. */
  readonly #shown: PresenceList = new PresenceList();
  /** The entries that a new owner has not heard of yet. */
  readonly #lingering: Map<string, string> = new Map();
  #grace: ClockTimer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The version of the owner's list that it has. */
  get version(): number {
    return this.#all.version;
  }

  /** Sets an entry of this node, or removes it. */
  set(id: string, text: string | undefined): void {
    if (text === undefined) this.#own.delete(id);
    else this.#own.set(id, text);
    this.#hasChanged = true;
  }

  /** The part of the next lease. */
  interest(): Interest["presence"] {
    const own = this.#hasChanged ? this.#sent.become([{ entries: this.#own, count: this.#own.size }]) : undefined;
    const isSent = this.#isSent;
    this.#hasChanged = false;
    this.#isSent = true;
    const change = isSent ? own ?? this.#sent.unchanged() : this.#sent.whole();
    return { own: change, run: this.#run, version: this.#all.version };
  }

  /** Makes the next lease request carry all entries of this node. */
  resend(): void {
    this.#isSent = false;
  }

  /** Applies a change of the owner's list. Returns `false` if earlier ones are missing. */
  apply(run: string, change: RosterChange): boolean {
    if (run === this.#run && change.version <= this.#all.version) return true;
    if ((run !== this.#run && change.base !== undefined) || !this.#all.apply(change)) return false;
    if (run !== this.#run && this.#shown.count > 0) this.#linger();
    this.#run = run;
    this.#show();
    return true;
  }

  /** The whole list, as the sinks have it. */
  whole(): PresenceChange {
    const { set, count } = this.#shown.whole();
    return { isWhole: true, set, gone: [], count };
  }

  /** Gives the list to the sinks that have not had it. */
  greet(): void {
    if (this.#run === "") return;
    let whole: PresenceChange | undefined;
    for (const [sink, isGreeted] of this.sinks) {
      if (isGreeted) continue;
      this.sinks.set(sink, true);
      sink.presence(whole ??= this.whole());
    }
  }

  /** Stops its timer. */
  close(): void {
    this.#grace?.cancel();
  }

  /** Keeps showing the old entries for a while, because a new owner learns them only as each node renews its lease. */
  #linger(): void {
    for (const [id, text] of this.#shown.entries) this.#lingering.set(id, text);
    this.#grace?.cancel();
    this.#grace = this.#clock.schedule(PRESENCE_GRACE_MS, () => {
      this.#lingering.clear();
      this.#show();
    });
  }

  #show(): void {
    for (const id of this.#lingering.keys()) if (this.#all.entries.has(id)) this.#lingering.delete(id);
    const lists: Entries[] = [this.#all, { entries: this.#lingering, count: this.#lingering.size }];
    const changed = this.#shown.become(lists);
    if (changed !== undefined) {
      const change = { isWhole: false, set: changed.set, gone: changed.gone, count: changed.count };
      for (const [sink, isGreeted] of this.sinks) if (isGreeted) sink.presence(change);
    }
    this.greet();
  }
}

/** Returns the JSON of a presence value, or throws if it is too long. */
export function checkPresence(text: string): string {
  if (text.length <= PRESENCE_LENGTH_MAX) return text;
  throw new RangeError(`Cannot use a presence value of ${text.length} characters: the limit is ${PRESENCE_LENGTH_MAX}`);
}
