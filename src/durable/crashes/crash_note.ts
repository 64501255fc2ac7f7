/**
 * The stored record of the crashes that a shard's overdue messages have outlasted; see `crash_backoff.ts`.
 *
 * It is one row of the table of idempotency records, with the entity id `cinema.shard/<shard id>` and the id `crashes`.
 * It contains no user keys or data, and expires a day after the last crash. It is valid only in its own store, so
 * exports and imports leave it out.
 *
 * The guards of `crash_guard.ts` and `resume_guard.ts` have such notes too, under
 * `cinema.shard/<shard id>/<hash of a name>`.
 *
 * @module
 */

import { ignore } from "../../base/waiting/ignore.ts";
import type { EntityHost } from "../actor/entity_host.ts";
import type { AwaitedWrite } from "../../keyed/delivery.ts";
import { IDEMPOTENCY_RETENTION_MS } from "../../keyed/limits.ts";
import { Turn } from "../../store/turn.ts";
import { entityIdOf } from "../../keyed/entity_id.ts";

const NOTE_KIND = "cinema.shard";
const NOTE_ID = "crashes";

/** The maximum number of crashes in a note. Further crashes would not lengthen the backoff. */
const CRASHES_MAX = 7;

/** The JSON of a note. Times are the store's Unix time in ms. */
interface StoredCrashes {
  /** When each of the crashed processes opened the shard, oldest first. */
  readonly opened: readonly number[];
  /** When the last of those processes wrote the note. */
  readonly at: number;
}

const NO_CRASHES: StoredCrashes = { opened: [], at: 0 };

type NoteHost = Pick<EntityHost, "store" | "gate" | "now">;

/** Whether an entity id is that of a crash note. */
export function isCrashNote(entityId: string): boolean {
  return entityId.startsWith(`${NOTE_KIND}/`);
}

/**
 * A shard's record of crashes. A process cannot record its death, so it records a crash in advance, and retracts the
 * record if it survives.
 */
export class CrashNote implements AwaitedWrite {
  /** The entity id of the note. No actor has this name. */
  readonly entityId: string;
  /** When this process opened the shard. */
  readonly openedAt: number;
  readonly #host: NoteHost;
  /** The note that this process has found. */
  #noteAtOpen: StoredCrashes = NO_CRASHES;
  /** The note that this process leaves if it does not crash. */
  #noteIfNoCrash: StoredCrashes = NO_CRASHES;
  #reading: Promise<void> | undefined;
  #commit: Promise<void> | undefined;
  #isRecorded = false;

  /** Starts to read the note. `key` starts with the shard id, which is empty if the store is not shared. */
  constructor(host: NoteHost, key = "") {
    this.entityId = entityIdOf(NOTE_KIND, key);
    this.openedAt = Math.floor(host.now());
    this.#host = host;
    this.#reading = this.#read().catch(ignore("The scans report a store that cannot be read")).then(() => {
      this.#reading = undefined;
    });
  }

  /** When the last crash of an earlier process was recorded. */
  get lastCrashAt(): number {
    return this.#noteAtOpen.at;
  }

  /** How long after opening the shard that process recorded its crash. */
  get lastLifeMs(): number {
    return this.#noteAtOpen.at - (this.#noteAtOpen.opened.at(-1) ?? 0);
  }

  /**
   * The commit of the latest `record` call, while it is in flight. Handlers wait for it, so that a crash in them is
   * counted.
   */
  get commit(): Promise<void> | undefined {
    return this.#commit;
  }

  /** The read of the note, while it is in flight. It never rejects. */
  get reading(): Promise<void> | undefined {
    return this.#reading;
  }

  /** Delays a page of timers or tells until the note is read, so that their deliveries need not wait for the read. */
  afterRead<T>(page: Promise<T>): Promise<T> {
    return this.#reading === undefined ? page : Promise.all([page, this.#reading]).then(() => page);
  }

  /** Counts the crashed processes that opened the shard after `time`. */
  crashesSince(time: number): number {
    return this.#noteAtOpen.opened.filter((openedAt) => time < openedAt).length;
  }

  /**
   * Records in advance that this process has crashed. The crash counts only against messages that have so far outlasted
   * fewer than `countMax` crashes.
   */
  record(countMax: number): void {
    // A message's count is the number of listed crashes since it became due. Every message with a count of `countMax`
    // or more includes the crash at `replacedIndex`. So replacing that crash with this process leaves their counts
    // unchanged, and raises only the lower counts.
    const replacedIndex = this.#noteIfNoCrash.opened.length - countMax;
    const earlier = this.#noteIfNoCrash.opened.filter((_, index) => index !== replacedIndex);
    const opened = [...earlier, this.openedAt].slice(-CRASHES_MAX);
    const commit = this.#write({ opened, at: Math.floor(this.#host.now()) }).then(() => {
      if (this.#commit === commit) this.#commit = undefined;
    });
    this.#commit = commit;
    this.#isRecorded = true;
  }

  /**
   * Withdraws the crash that `record` has stored, by writing the earlier note again. It overwrites the row instead of
   * deleting it: a commit applies its deletions after its writes, so a deletion could erase a later `record`.
   */
  retract(): void {
    if (this.#isRecorded) this.#write(this.#noteIfNoCrash);
    this.#isRecorded = false;
  }

  /** Like `retract`, but also removes the earlier crashes from the note that the next process will find. */
  clear(): void {
    if (this.#isRecorded || this.#noteIfNoCrash !== NO_CRASHES) this.#write(NO_CRASHES);
    this.#noteIfNoCrash = NO_CRASHES;
    this.#isRecorded = false;
  }

  async #read(): Promise<void> {
    const row = await this.#host.store.answered(this.entityId, NOTE_ID);
    if (row !== undefined) this.#noteAtOpen = JSON.parse(row.answer);
    this.#noteIfNoCrash = this.#noteAtOpen;
  }

  /** Commits the note. A failed commit is not repeated, because it only leaves the count wrong by one. */
  #write(crashes: StoredCrashes): Promise<void> {
    const turn = new Turn(this.entityId);
    // Use a future `at`, because the store replaces a row only if that row has expired by the `at` of the new one.
    const at = Math.floor(this.#host.now()) + 2 * IDEMPOTENCY_RETENTION_MS;
    const until = crashes.at + IDEMPOTENCY_RETENTION_MS;
    turn.answered = { id: NOTE_ID, content: "", answer: JSON.stringify(crashes), at, until };
    return new Promise((resolve) => this.#host.gate.push(this.entityId, turn, () => resolve()));
  }
}
