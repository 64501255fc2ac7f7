/**
 * Postpones a workflow whose code may be killing each process that resumes it.
 *
 * Notes for every workflow would slow each start, so there are two stages. One `CrashNote` for a kind and a shard
 * counts the process as crashed while workflows of that kind are resuming. Only if a process finds such a crash does
 * each workflow get a note of its own. That note is cleared once the code has reacted to everything that is stored, so
 * only the workflows that never get that far become suspects. Steps count their own crashes.
 * @module
 */

import { Delay } from "../../base/waiting/delay.ts";
import type { EntityHost } from "../actor/entity_host.ts";
import { textHash } from "../../keyed/text_hash.ts";
import { SUSPECT_CRASHES, suspectWaitsUntil } from "./crash_backoff.ts";
import { CrashNote } from "./crash_note.ts";
import type { SuspectLog } from "./suspect_log.ts";

type GuardHost = Pick<EntityHost, "store" | "gate" | "now" | "clock">;

interface ResumeGuardOptions {
  readonly log: SuspectLog;
  readonly shardId: string;
  readonly kind: string;
}

/** Counts the crashes while the workflows of one kind resume in one shard. */
export class ResumeGuard {
  readonly host: GuardHost;
  readonly options: ResumeGuardOptions;
  readonly #resumptions: Set<Resumption> = new Set();
  /** It is read when the first workflow resumes. */
  #note: CrashNote | undefined;
  #isRecorded = false;

  constructor(host: GuardHost, options: ResumeGuardOptions) {
    this.host = host;
    this.options = options;
  }

  /** Counts this process as crashed until the resumption ends. Resolves with whether an earlier process has crashed. */
  async enter(resumption: Resumption): Promise<boolean> {
    const note = this.#note ??= this.readNote(`resuming ${this.options.kind}`);
    this.#resumptions.add(resumption);
    await note.reading;
    if (!this.#isRecorded && this.#resumptions.size > 0) {
      this.#isRecorded = true;
      note.record(Infinity);
    }
    await note.commit;
    return note.crashesSince(-Infinity) > 0;
  }

  /** Once no workflow is resuming or postponed, the crashes are forgotten, unless the last one did not get that far. */
  leave(resumption: Resumption, hasProgressed: boolean): void {
    if (!this.#resumptions.delete(resumption) || this.#resumptions.size > 0) return;
    this.#isRecorded = false;
    if (hasProgressed) this.#note!.clear();
    else this.#note!.retract();
  }

  /** Starts to read a note. Its name is hashed, because a note must contain no key of the program. */
  readNote(name: string): CrashNote {
    return new CrashNote(this.host, `${this.options.shardId}/${textHash(name)}`);
  }
}

/** The time from a workflow's first wake-up in this process until its code has reacted to everything that is stored. */
export class Resumption {
  readonly #guard: ResumeGuard;
  readonly #entityId: string;
  readonly #startedAt: number;
  #note: CrashNote | undefined;
  #delay: Delay | undefined;
  #isEnded = false;

  /** `startedAt` is when the workflow started. Earlier crashes belong to an earlier workflow of its key. */
  constructor(guard: ResumeGuard, entityId: string, startedAt: number) {
    this.#guard = guard;
    this.#entityId = entityId;
    this.#startedAt = startedAt;
  }

  /** Whether the workflow is a suspect that waits, possibly for minutes. */
  get isPostponed(): boolean {
    return this.#delay !== undefined;
  }

  /** Resolves when the code may run, and a crash in it would be counted. */
  async admit(onPostponed: () => void): Promise<void> {
    if (this.#isEnded || !await this.#guard.enter(this) || this.#isEnded) return;
    const { host: { clock, now }, options: { log } } = this.#guard;
    const note = this.#note = this.#guard.readNote(`workflow ${this.#entityId}`);
    await note.reading;
    const crashes = note.crashesSince(this.#startedAt);
    const waitMs = crashes < SUSPECT_CRASHES ? 0 : suspectWaitsUntil(note, this.#entityId, crashes) - now();
    if (waitMs > 0 && !this.#isEnded) {
      log.workflowPostponed(this.#entityId, crashes, waitMs);
      this.#delay = new Delay(clock, waitMs);
      onPostponed();
      await this.#delay.over;
      this.#delay = undefined;
    }
    if (this.#isEnded) return;
    if (crashes >= SUSPECT_CRASHES) log.workflowResumes(this.#entityId, crashes);
    note.record(Infinity);
    await note.commit;
  }

  /** Records that this process has not crashed, and ends the wait. Progress also clears the earlier crashes. */
  end({ hasProgressed }: { readonly hasProgressed: boolean }): void {
    this.#isEnded = true;
    this.#delay?.end();
    if (hasProgressed) this.#note?.clear();
    else this.#note?.retract();
    this.#guard.leave(this, hasProgressed);
  }
}
