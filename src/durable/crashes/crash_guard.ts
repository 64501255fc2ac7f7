/**
 * Postpones a projection or an index build that may be killing the process, as `crash_backoff.ts` does for messages.
 *
 * Such work resumes where it stopped, so a process that dies in it dies again as soon as the work starts. A guard
 * therefore covers only the start: its `CrashNote` counts the process as crashed until the work has stored some
 * progress, or has run for `GUARD_DURATION_MS`. After that, the guard costs nothing.
 *
 * After three crashes without progress, the work is a _suspect_. It waits, and then handles one item at a time. If the
 * process dies again, the first unfinished item is the cause, and the log names it. Nothing is skipped or reported as
 * failing, because the process may have been killed from outside. So a release with a fix needs no repair.
 * @module
 */

import type { ClockTimer } from "../../base/clock.ts";
import { sleep } from "../../base/waiting/delay.ts";
import type { EntityHost } from "../actor/entity_host.ts";
import { textHash } from "../../keyed/text_hash.ts";
import { SUSPECT_CRASHES, suspectWaitsUntil } from "./crash_backoff.ts";
import { CrashNote } from "./crash_note.ts";
import { ResumeGuard } from "./resume_guard.ts";
import type { SuspectLog } from "./suspect_log.ts";

type GuardHost = Pick<EntityHost, "store" | "gate" | "now" | "clock">;

/** Work that has run for this long counts as progress, so that a slow consumer is not taken for a cause of crashes. */
const GUARD_DURATION_MS = 10_000;

interface CrashGuardOptions {
  readonly log: SuspectLog;
  readonly shardId: string;
  /** Names the work in the log, as in `projection "search"`. The stored note's key depends on this name. */
  readonly name: string;
}

/** The crash guards of one shard. */
export class CrashGuards {
  readonly #host: GuardHost;
  readonly #options: Omit<CrashGuardOptions, "name">;
  readonly #openGuards: Set<CrashGuard> = new Set();
  #isClosed = false;

  /** A store that is not shared has no shard id. */
  constructor(host: GuardHost, log: SuspectLog, shardId = "") {
    this.#host = host;
    this.#options = { log, shardId };
  }

  /** Creates the guard of a projection or an index build, which ends with the shard at the latest. */
  open(name: string): CrashGuard {
    const guard: CrashGuard = new CrashGuard(
      this.#host,
      { ...this.#options, name },
      () => this.#openGuards.delete(guard),
    );
    this.#openGuards.add(guard);
    if (this.#isClosed) this.close();
    return guard;
  }

  /** Creates the guard of a kind of workflow. */
  forWorkflows(kind: string): ResumeGuard {
    return new ResumeGuard(this.#host, { ...this.#options, kind });
  }

  /** Records that the shard has not crashed, and ends all waits. */
  close(): void {
    this.#isClosed = true;
    for (const guard of this.#openGuards) guard.end({ hasProgressed: false });
  }
}

/** Counts the crashes at the start of one projection or index build in one shard. */
export class CrashGuard {
  readonly #host: GuardHost;
  readonly #options: CrashGuardOptions;
  readonly #onEnd: () => void;
  readonly #note: CrashNote;
  readonly #ended: AbortController = new AbortController();
  #crashes = 0;
  /** Ends the guard after `GUARD_DURATION_MS`. It is set when this process is first counted as crashed. */
  #expiry: ClockTimer | undefined;

  constructor(host: GuardHost, options: CrashGuardOptions, onEnd: () => void) {
    this.#host = host;
    this.#options = options;
    this.#onEnd = onEnd;
    // Hash the name, because it can be too long for a stored key.
    this.#note = new CrashNote(host, `${options.shardId}/${textHash(options.name)}`);
  }

  /** Whether the work must handle one item at a time, so that the log can name the cause of the next crash. */
  get isSuspect(): boolean {
    return this.#crashes >= SUSPECT_CRASHES && !this.#ended.signal.aborted;
  }

  /** Reads the note, and waits if work that has been due since `dueAt` has outlasted several crashes. */
  async admit(dueAt: number): Promise<void> {
    const { clock, now } = this.#host;
    await this.#note.afterRead(Promise.resolve());
    this.#crashes = this.#note.crashesSince(dueAt);
    if (!this.isSuspect) return;
    const waitMs = suspectWaitsUntil(this.#note, this.#note.entityId, this.#crashes) - now();
    if (waitMs <= 0) return;
    this.#options.log.workPostponed(this.#options.name, this.#crashes, waitMs);
    await sleep(clock, waitMs, this.#ended.signal);
  }

  /** Counts this process as crashed until the guard ends. The program's code must not run before this resolves. */
  async record(): Promise<void> {
    if (this.#ended.signal.aborted) return;
    if (this.#expiry === undefined) {
      this.#note.record(Infinity);
      this.#expiry = this.#host.clock.schedule(GUARD_DURATION_MS, () => this.end({ hasProgressed: true }));
    }
    await this.#note.commit;
  }

  /**
   * Logs the item at which the work resumes, if the previous process crashed while it was handling one item at a time.
   * That item has probably caused the crash.
   */
  resumesWith(item: string): void {
    const { log, name } = this.#options;
    if (this.isSuspect && this.#crashes > SUSPECT_CRASHES) log.workResumes(name, this.#crashes, item);
  }

  /** Records that this process has not crashed. After progress, the earlier crashes are forgotten too. */
  end({ hasProgressed }: { hasProgressed: boolean }): void {
    this.#expiry?.cancel();
    if (hasProgressed) this.#note.clear();
    else this.#note.retract();
    this.#ended.abort();
    this.#onEnd();
  }
}
