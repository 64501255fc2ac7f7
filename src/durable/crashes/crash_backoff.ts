/**
 * Postpones the stored timers and tells that may be killing the process, so that all other work gets its turn.
 *
 * A message that kills its process is still in the store, so the next process would die as soon as it starts. A message
 * is _overdue_ if it is a timer or tell that was due before its shard was opened. While overdue messages are in flight,
 * the shard's `CrashNote` counts this process as crashed. An overdue message that has outlasted three such crashes is a
 * _suspect_. Its first delivery is refused, and it then waits like any failed one, so it holds no permit and can be
 * repaired.
 *
 * Each actor waits for a different share of a growing period. Harmless suspects therefore soon run before the one that
 * causes the crashes, and fewer suspects remain after each crash. Nothing is held, so a release with a fix needs no
 * repair.
 *
 * A crash does not count if the process had finished another overdue message from an earlier crash in that shard, or if
 * all suspects were still postponed. The count returns to zero once every affected actor has handled an overdue
 * message, unless the shard has more than `ACTOR_WAITS_MAX` such actors.
 *
 * @module
 */

import type { Clock } from "../../base/clock.ts";
import { hash } from "../../base/data/rendezvous.ts";
import { type AwaitedWrite, SEND_AGAIN } from "../../keyed/delivery.ts";
import { POSTPONED } from "../../keyed/errors.ts";
import { AT_START, type TellRow, type TimerRow } from "../../store/turn.ts";
import type { CrashNote } from "./crash_note.ts";
import { Postponement } from "../delivery/delivery_retries.ts";
import type { CrashSuspect, SuspectLog } from "./suspect_log.ts";

/** The number of crashes that make an overdue message a suspect. */
export const SUSPECT_CRASHES = 3;

/** A suspect waits for half to all of this period, which grows by `factor` with each further crash. */
const SUSPECT_WAIT = { minMs: 4_000, factor: 4, maxMs: 1_024_000 } as const;

/**
 * The maximum number of a shard's actors that get their own wait. All further actors share one wait, because a large
 * backlog would otherwise fill the heap.
 */
const ACTOR_WAITS_MAX = 1_000;

/** The key of the wait that further actors share. It differs from every entity id. */
const SHARED_WAIT_KEY = "";

type MessageRow = TimerRow | TellRow;

export interface CrashBackoffOptions {
  readonly clock: Clock;
  /** Returns the store's current Unix time in ms. */
  readonly now: () => number;
  readonly note: CrashNote;
  readonly log: SuspectLog;
}

/** The wait of an actor's suspects, and the suspect that started it. */
interface ActorWait {
  readonly postponement: Postponement;
  readonly row: MessageRow;
  readonly crashes: number;
}

/** Sends a message to its actor's mailbox. The handler must not start while `write` is being committed. */
type Deliver = (write?: AwaitedWrite) => Promise<unknown>;

/**
 * Counts the crashes that a shard's overdue messages have outlasted, and postpones those that have outlasted several.
 */
export class CrashBackoff {
  readonly #options: CrashBackoffOptions;
  /** The actors with suspects, by entity id. Each actor is postponed once at most. */
  readonly #waits: Map<string, ActorWait | "admitted"> = new Map();
  /**
   * The actors with messages that have outlasted a crash. An actor moves from the first set to the second once it has
   * finished such a message in this process.
   */
  readonly #actorsAwaitingProgress: Set<string> = new Set();
  readonly #actorsWithProgress: Set<string> = new Set();
  /**
   * The overdue messages that are cleared of suspicion, because they have failed without a crash, or are no longer
   * stored.
   */
  readonly #clearedMessages: WeakSet<MessageRow> = new WeakSet();
  #overdueInFlight = 0;
  #hasSuspectRun = false;
  #isClosed = false;

  constructor(options: CrashBackoffOptions) {
    this.#options = options;
  }

  /**
   * Calls `deliver` immediately, or throws a {@linkcode Postponement} if the message is a suspect that must wait. It
   * never waits itself, because asks could then overtake the stored tell.
   */
  run(entityId: string, row: MessageRow, deliver: Deliver): Promise<unknown> {
    const { note } = this.#options;
    const dueAt = "dueAt" in row ? row.dueAt : row.at ?? AT_START;
    // A timer that resumes a workflow at the start has no due time, so no crashes are counted for it. Its handler still
    // waits for the commit of the crash note, as overdue messages do. Otherwise the workflow would retry a step while
    // its overdue timeout or cancellation is waiting for that commit.
    if (dueAt <= AT_START) return deliver(note);
    const isOverdue = dueAt < note.openedAt;
    // Built-in kinds are never postponed: they run no user code, and much other work waits for a queue.
    if (!isOverdue || entityId.startsWith("cinema.") || this.#clearedMessages.has(row)) return deliver();
    const crashes = note.crashesSince(dueAt);
    if (crashes > 0) this.#expectProgress(entityId);
    if (crashes >= SUSPECT_CRASHES) this.#throwIfPostponed({ entityId, row, crashes });
    return this.#runOverdue({ entityId, row, crashes }, deliver);
  }

  /** See `TimerAdmission.timerWait`. */
  timerWait(entityId: string, timer: TimerRow): Promise<void> | Postponement | undefined {
    const { note } = this.#options;
    if (timer.dueAt <= AT_START || timer.dueAt >= note.openedAt || entityId.startsWith("cinema.")) return undefined;
    const pending = note.reading ?? note.commit;
    if (pending !== undefined) return pending;
    const crashes = note.crashesSince(timer.dueAt);
    if (crashes < SUSPECT_CRASHES) return undefined;
    // The waits have ended with the shard, but its last messages must not run a suspect.
    if (this.#isClosed) return new Postponement(POSTPONED, this.#options.clock, 0);
    const suspect = { entityId, row: timer, crashes };
    const wait = this.#waitOf(suspect);
    if (wait === "admitted") return undefined;
    // Any crashes can cause the first wait, so a message ends it. A longer one follows a crash in which a suspect ran.
    if (wait.crashes > SUSPECT_CRASHES && !wait.postponement.isOver) return wait.postponement;
    wait.postponement.end();
    this.#admit(suspect);
    // The timer runs ahead of its own delivery, which retracts this record.
    note.record(Infinity);
    return note.commit;
  }

  /**
   * Returns the postponement of a tell whose receiver's process was lost `crashes` times while it was in flight, if
   * that makes it a suspect. The sender has survived, so it needs no note.
   */
  receiverLost(row: TellRow, crashes: number): Postponement | undefined {
    if (crashes < SUSPECT_CRASHES || row.target.startsWith("cinema.")) return undefined;
    const waitMs = suspectWaitMs(`${row.at} ${row.target}`, crashes);
    return this.#newPostponement({ entityId: row.target, row, crashes }, waitMs);
  }

  /**
   * Called when an actor has changed its timers. If its postponed timer has run, or was cancelled or replaced, the
   * postponement ends, so that `troubles()` stops listing that timer.
   */
  timersChanged(entityId: string, timers: ReadonlyMap<string, unknown>): void {
    const wait = this.#waits.get(entityId);
    if (wait === undefined || wait === "admitted") return;
    if (!("name" in wait.row && timers.has(wait.row.name))) return;
    this.#clearedMessages.add(wait.row);
    wait.postponement.end();
  }

  /** Records that the shard has not crashed, and cancels the timers of all waits. */
  close(): void {
    this.#isClosed = true;
    this.#options.note.retract();
    for (const wait of this.#waits.values()) if (wait !== "admitted") wait.postponement.end();
  }

  async #runOverdue({ entityId, row, crashes }: CrashSuspect, deliver: Deliver): Promise<unknown> {
    const { note } = this.#options;
    const isFirstSuspect = crashes >= SUSPECT_CRASHES && !this.#hasSuspectRun;
    this.#hasSuspectRun ||= isFirstSuspect;
    // Record a possible crash in advance. Until a suspect has run, the record does not count against the suspects: they
    // cannot cause a crash while all are postponed, so such a crash must not lengthen their waits.
    if (this.#overdueInFlight === 0 || isFirstSuspect) note.record(this.#hasSuspectRun ? Infinity : SUSPECT_CRASHES);
    this.#overdueInFlight++;
    try {
      const reply = await deliver(note);
      if (crashes > 0 && reply !== SEND_AGAIN) this.#recordProgress(entityId);
      return reply;
    } catch (error) {
      this.#clearedMessages.add(row);
      // A failed message counts as finished, or one that always fails would keep the crash note from ever being
      // cleared. But it does not count as progress, or it would clear the note in every process.
      if (crashes > 0) this.#markFinished(entityId);
      throw error;
    } finally {
      this.#overdueInFlight--;
      if (this.#overdueInFlight === 0) note.retract();
    }
  }

  /**
   * Records that an actor has yet to finish a message. Actors beyond `ACTOR_WAITS_MAX` share an entry that never
   * finishes, because any of them may be causing the crashes.
   */
  #expectProgress(entityId: string): void {
    if (this.#actorsWithProgress.has(entityId) || this.#actorsAwaitingProgress.has(entityId)) return;
    this.#actorsAwaitingProgress.add(
      this.#actorsWithProgress.size + this.#actorsAwaitingProgress.size < ACTOR_WAITS_MAX ? entityId : SHARED_WAIT_KEY,
    );
  }

  #markFinished(entityId: string): void {
    if (this.#actorsAwaitingProgress.delete(entityId)) this.#actorsWithProgress.add(entityId);
  }

  /**
   * Records that an actor has handled an overdue message. A process that gets further than the previous one is not in a
   * crash loop, however it ends. Once every actor has made progress, the earlier crashes are forgotten too, or they
   * would add up for as long as a backlog lasts. It is not enough that all actors are running, because a faulty handler
   * may take a while to kill the process.
   */
  #recordProgress(entityId: string): void {
    this.#markFinished(entityId);
    if (this.#actorsAwaitingProgress.size === 0) this.#options.note.clear();
    else this.#options.note.retract();
  }

  /** Throws the `Postponement` of a suspect's actor, unless the wait is over. */
  #throwIfPostponed(suspect: CrashSuspect): void {
    const wait = this.#waitOf(suspect);
    if (wait === "admitted") return;
    if (!wait.postponement.isOver) throw wait.postponement;
    this.#admit(suspect);
  }

  #admit(suspect: CrashSuspect): void {
    this.#waits.set(this.#waitKeyOf(suspect.entityId), "admitted");
    this.#options.log.running(suspect);
  }

  #waitKeyOf(entityId: string): string {
    return this.#waits.size < ACTOR_WAITS_MAX || this.#waits.has(entityId) ? entityId : SHARED_WAIT_KEY;
  }

  /** Returns the wait of a suspect's actor, and starts it if this is the actor's first suspect. */
  #waitOf(suspect: CrashSuspect): ActorWait | "admitted" {
    const { now, note } = this.#options;
    const key = this.#waitKeyOf(suspect.entityId);
    const known = this.#waits.get(key);
    if (known !== undefined) return known;
    const { entityId, row, crashes } = suspect;
    const waitMs = suspectWaitsUntil(note, entityId, crashes) - now();
    const wait = { postponement: this.#newPostponement(suspect, waitMs), row, crashes };
    // A message that must follow a postponed tell ends its wait, so that a fixed release answers at once. If the last
    // process has died before its wait was over, that may have killed it.
    wait.postponement.isFirm = crashes > SUSPECT_CRASHES && note.lastLifeMs < suspectPeriodMs(crashes - 1) / 2;
    this.#waits.set(key, wait);
    return wait;
  }

  #newPostponement(suspect: CrashSuspect, waitMs: number): Postponement {
    const { clock, log } = this.#options;
    if (waitMs > 0) log.postponed(suspect, waitMs);
    const reason = `${POSTPONED}, because it has outlasted ${suspect.crashes} crashes and may cause them`;
    return new Postponement(reason, clock, waitMs);
  }
}

/** The Unix time until which the suspect `name` is postponed. */
export function suspectWaitsUntil(note: CrashNote, name: string, crashes: number): number {
  const waitMs = suspectWaitMs(`${note.lastCrashAt} ${name}`, crashes);
  // The second limit counts from the last recorded crash. It ends the wait even if every process crashes before its own
  // period has passed.
  return Math.min(note.openedAt + waitMs, note.lastCrashAt + SUSPECT_WAIT.maxMs);
}

/** The share of the period that `seed` draws. */
function suspectWaitMs(seed: string, crashes: number): number {
  return (0.5 + hash(seed) % 1_000 / 2_000) * suspectPeriodMs(crashes);
}

function suspectPeriodMs(crashes: number): number {
  const { minMs, factor, maxMs } = SUSPECT_WAIT;
  return Math.min(minMs * factor ** (crashes - SUSPECT_CRASHES), maxMs);
}
