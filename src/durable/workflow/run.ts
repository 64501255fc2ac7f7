/**
 * Drives one workflow: replays its code, and passes commands and outcomes between the code, the journal and the steps.
 * @module
 */

import { textOf } from "../../internal/error_text.ts";
import { queueInRootContext } from "../../internal/root_context.ts";
import type { Semaphore } from "../../internal/semaphore.ts";
import type { AnyMessage } from "../../message.ts";
import { NotStoredError, StoreLostError } from "../errors.ts";
import { KEPT_ENTRIES_MIN, RETRY } from "../limits.ts";
import { type AnsweredId, streamOf } from "../store/turn.ts";
import type { Entry, Settlement } from "./commands.ts";
import type { History, Summary } from "./history.ts";
import type { Beginning, JournalMessage, Progress } from "./requests.ts";
import type { WorkflowCode } from "./kind.ts";
import { HeldError, never, Replay } from "./replay.ts";
import { type Ended, StepRunner, type StepRunnerHost, type StepRunnerOwner } from "./step_runner.ts";
import type { StepFailure } from "./task.ts";

/** What the runs of a kind of workflow share. */
export interface RunHost extends StepRunnerHost {
  /**
   * The code of the given version.
   *
   * @throws {HeldError} When there is none.
   */
  codeOf(version: number): WorkflowCode<unknown, unknown, AnyMessage>;
  /** Limits how many workflows run their code concurrently. */
  readonly replays: Semaphore;
  /** Resolves in a later macrotask. */
  pause(): Promise<void>;
  /** The run has ended, because the workflow is over or only waits for a timer or a message. */
  runEnded(key: string, run: Run): void;
  /** Reports the latest summary, which may have the result while steps are still running. */
  progressed(key: string, summary: Summary): void;
}

/** The history length from which the test store replays the code less often; see `Run.#advanced`. */
const RERUNS_MIN = 100;

/** See the module. */
export class Run implements StepRunnerOwner {
  /** Whether this run has failed, so that a new one is needed to continue. */
  hasFailed = false;
  /** The latest summary from the journal. */
  summary: Summary = { isStarted: true, isOver: false, done: 0 };
  readonly #host: RunHost;
  readonly #key: string;
  readonly #stream: string;
  readonly #steps: StepRunner;
  /** Whether the run has stopped only because the workflow waits; see {@linkcode Run.resume}. */
  #isSuspended = false;
  #isStopped = false;
  /** Whether the history may have changes that this run has not read. */
  #hasUnread = true;
  /** Whether a message, a timer or a cancel has arrived since the last read. */
  #isWoken = false;
  /** The history that came with the wake-up, which saves the first read. Its latest change may yet be refused. */
  #first: Progress | undefined;
  /** `#first` once the code has been replayed from it, until the journal has confirmed it. */
  #unconfirmed: Progress | undefined;
  /** Whether the next read must replay the code from the start. */
  #mustReplay = false;
  #codeError: HeldError | undefined;
  #wake: (() => void) | undefined;

  /** The suspended code; undefined if it must be replayed from the start. */
  #replay: Replay | undefined;
  #round = 0;
  /** How many entries of the history are known here. */
  #position = 0;
  /** Stored outcomes that have not been delivered to the code. */
  #undelivered: Settlement[] = [];
  /** Commands past their deadline. Their outcome is stored with the code's reaction. */
  #expired: readonly string[] = [];
  #rerunAt = 0;

  /** See {@linkcode Run.caughtUp}. */
  #caughtUp: PromiseWithResolvers<void> | undefined;

  /** Starts the run. `known` is the whole history, if the caller has it. */
  constructor(host: RunHost, key: string, known?: Progress) {
    this.#host = host;
    this.#key = key;
    this.#stream = streamOf(host.name, key);
    this.#steps = new StepRunner(host, key, this);
    this.#first = known;
    this.#round = known?.round ?? 0;
    // The code and its steps must not inherit the async context of the sender that woke the workflow.
    queueInRootContext(() => this.#start());
  }

  /** Why the workflow is held. */
  get held(): HeldError | undefined {
    return this.#codeError ?? this.#steps.held;
  }

  /** The latest failure of a step that is being retried. */
  get failure(): StepFailure | undefined {
    return this.#steps.failure;
  }

  /** Continues a run that ended because the workflow was waiting. Returns `false` if a new run is needed. */
  resume({ round, heard }: History): boolean {
    // After `retry`, another run may have advanced the history.
    if (!this.#isSuspended || round !== this.#round || heard > this.#position) return false;
    this.#isSuspended = this.#isStopped = false;
    this.wake();
    queueInRootContext(() => this.#start());
    return true;
  }

  /** See {@linkcode StepRunnerOwner.stepEnded}. */
  stepEnded(): void {
    this.#wake?.();
  }

  /** Something has happened to the workflow. */
  wake(): void {
    this.#first = undefined;
    this.#isWoken = true;
    this.#hasUnread = true;
    this.#wake?.();
  }

  /** Resolves when the code has processed all outcomes so far, and its reaction is stored. */
  caughtUp(): Promise<void> | undefined {
    if (this.hasFailed || this.#isStopped) return undefined;
    // An idle loop would otherwise answer only when a step ends.
    this.#wake?.();
    return (this.#caughtUp ??= Promise.withResolvers()).promise;
  }

  /** Stops the run, because the process is shutting down or another run takes over. */
  stop(): void {
    this.#isStopped = true;
    this.#caughtUp?.resolve();
    this.#steps.stop();
  }

  /** Completes a running step manually. Resolves once that is stored, or with `false` if there is no such step. */
  async skip(step: string, value: string | undefined): Promise<boolean> {
    const stored = this.#steps.skip(step, value);
    if (stored === undefined) return false;
    if (!this.hasFailed && this.#codeError !== undefined) {
      // The misplaced command may have come from this step.
      this.#codeError = undefined;
      this.#mustReplay = this.#hasUnread = true;
    }
    return await stored;
  }

  #start(): void {
    this.#run().catch((error) => {
      const mayBeOutdated = this.#isWoken || this.#unconfirmed !== undefined;
      if (!(error instanceof HeldError && mayBeOutdated)) return this.fail(error);
      // The workflow may have been cancelled meanwhile, or the code may have failed on a message that was not stored.
      this.#resetReplay();
      this.#start();
    });
  }

  /** Loops until the workflow is over, or only waits for a timer or a message. */
  async #run(): Promise<void> {
    while (!this.#isStopped && !this.hasFailed) {
      if (this.#hasUnread) await this.#read();
      const { isStarted, isOver, end } = this.summary;
      this.#host.progressed(this.#key, this.summary);
      if (isStarted && !isOver) {
        if (this.#hasWorkForCode && await this.#resumeCode()) continue;
        this.#steps.begin();
        if (end?.refusal !== undefined && !this.#steps.undoNext() && !this.#steps.isBusy) {
          await this.record({ type: "finish" });
          this.#hasUnread = true;
        }
        if (this.#steps.hasEnded) continue;
      }
      if (this.#hasUnread) continue;
      this.#caughtUp?.resolve();
      this.#caughtUp = undefined;
      if (this.#isStopped) return;
      if (!this.#steps.isBusy) {
        this.#isStopped = true;
        this.#isSuspended = !isOver && this.held === undefined;
        // `Workflows` resumes only runs of long histories. Others release their code now, because V8 keeps entries
        // that were deleted from the map of runs until a major collection.
        if (isOver || this.#position < KEPT_ENTRIES_MIN) this.#resetReplay();
        return this.#host.runEnded(this.#key, this);
      }
      await new Promise<void>((resolve) => this.#wake = resolve);
    }
  }

  // -------------------------------------------------------------------------------------- the history and the code

  /** Reads new entries from the journal, and replays the code if it is not running. */
  async #read(): Promise<void> {
    if (this.#mustReplay || this.#unconfirmed !== undefined) this.#resetReplay();
    this.#hasUnread = this.#isWoken = this.#mustReplay = false;
    this.#unconfirmed = this.#first;
    const entries: Entry[] = [];
    let beginning: Beginning | undefined;
    let progress: Progress;
    do {
      const question = { type: "read", round: this.#round, after: this.#position } as const;
      progress = this.#first ?? await this.record<Progress>(question);
      this.#first = undefined;
      if (progress.round !== this.#round) {
        this.#resetReplay(progress.round);
        entries.length = 0;
      }
      if (progress.beginning !== undefined) beginning = progress.beginning;
      for (const entry of progress.entries) entries.push(entry);
      this.#position += progress.entries.length;
    } while (!progress.isLast);
    this.summary = progress.summary;
    this.#expired = progress.expired;
    if (!this.summary.isStarted || this.summary.isOver) return;
    if (this.#replay !== undefined) return this.#index(entries, entries);
    const { version, input, heard } = beginning!;
    this.#steps.restore(beginning!);
    // A workflow that is cancelled before its first step has nothing to undo, so it ends even if its code is broken.
    const needsCode = this.summary.end === undefined || this.summary.step !== undefined;
    const code = needsCode ? this.#host.codeOf(version) : never;
    const options = {
      key: this.#key,
      input,
      entries: needsCode ? entries.slice(0, heard) : [],
      pause: () => this.#host.pause(),
      misplaced: (error: HeldError) => this.#misplaced(error),
    };
    await this.#host.replays.acquire();
    try {
      this.#replay = await Replay.run(code, options);
    } finally {
      this.#host.replays.release();
    }
    this.#index(entries, entries.slice(heard));
  }

  /** Indexes stored entries. `undelivered` is the subset that the code has not seen. */
  #index(entries: readonly Entry[], undelivered: readonly Entry[]): void {
    this.#steps.index(entries, this.#replay!.steps);
    for (const entry of undelivered) if ("settled" in entry) this.#undelivered.push(entry.settled);
  }

  /** Discards the cached history, so that it is read and replayed from the start. */
  #resetReplay(round: number = this.#round): void {
    if (round !== this.#round) this.#rerunAt = 0;
    this.#round = round;
    this.#position = 0;
    this.#replay = undefined;
    this.#undelivered = [];
    this.#steps.forgetHistory();
    this.#hasUnread = true;
  }

  /** False while the code only waits for commands that are stored and have no outcome. */
  get #hasWorkForCode(): boolean {
    return !this.#replay!.isOnlyWaiting || this.#steps.hasEnded || this.#expired.length + this.#undelivered.length > 0;
  }

  /** Delivers outcomes to the code, and stores its new commands. Returns whether anything was stored. */
  async #resumeCode(): Promise<boolean> {
    const replay = this.#replay!;
    if (this.summary.end !== undefined) return await this.#settle();
    const entries: Entry[] = [];
    const delivered: Ended[] = [];
    replay.takeFresh(entries);
    try {
      const hasEnded = this.#steps.hasEnded || this.#expired.length > 0;
      if (this.#undelivered.length > 0 || (hasEnded && !replay.isOver)) {
        await this.#deliver(replay, entries, delivered);
      }
    } catch (error) {
      // The steps have completed, so their outcomes are stored even though the code failed.
      this.#steps.putBack(delivered);
      while (await this.#settle());
      throw error;
    }
    if (entries.length > 0 || replay.end !== undefined) {
      const progress = await this.record<Progress>({
        type: "advance",
        round: this.#round,
        after: this.#position,
        unconfirmed: this.#unconfirmed,
        entries,
        spent: spentBy(delivered),
        end: replay.end,
      });
      this.#advanced(progress, entries, delivered);
      return true;
    }
    if (replay.next !== undefined) {
      if (await this.#settle()) return true;
      this.#steps.begin();
      if (this.#steps.isBusy) return false;
      const { input } = replay.next;
      await this.record({
        type: "repeat",
        round: this.#round,
        after: this.#position,
        unconfirmed: this.#unconfirmed,
        input,
      });
      this.#resetReplay();
      return true;
    }
    if (!replay.isWaiting) throw new HeldError("its code waits for something that is no step");
    return false;
  }

  /** Delivers the stored outcomes, then the new ones. Adds the latter to `delivered`, and the history to `entries`. */
  async #deliver(replay: Replay, entries: Entry[], delivered: Ended[]): Promise<void> {
    await this.#host.replays.acquire();
    try {
      for (const outcome of this.#undelivered.splice(0)) {
        await replay.deliver(outcome);
        replay.takeFresh(entries);
      }
      if (replay.isOver) return;
      delivered.push(...this.#takeExpired(), ...this.#steps.takeEnded());
      for (const { outcome } of delivered) {
        entries.push({ settled: outcome });
        await replay.deliver(outcome);
        replay.takeFresh(entries);
      }
    } finally {
      this.#host.replays.release();
    }
  }

  /** Takes the journal's reply to new entries. */
  #advanced(progress: Progress, entries: readonly Entry[], delivered: readonly Ended[]): void {
    this.#unconfirmed = undefined;
    if (!progress.isTaken) {
      // The history changed meanwhile, so the code is replayed. The journal reports expired commands again.
      this.#steps.putBack(delivered.filter(({ outcome: { name } }) => this.#steps.has(name)));
      return this.#resetReplay();
    }
    this.summary = progress.summary;
    this.#expired = progress.expired;
    const others = progress.entries;
    this.#position += entries.length + others.length;
    this.#hasUnread ||= !progress.isLast;
    this.#index(entries, []);
    this.#index(others, others);
    for (const { outcome: { name } } of delivered) this.#steps.stored(name);
    // With the test store, the code is replayed after each turn to expose nondeterminism. A long history is replayed
    // only each time it has grown by one percent.
    if (!this.#host.shard.store.forgets || this.#position < this.#rerunAt) return;
    this.#rerunAt = this.#position + Math.floor(this.#position / RERUNS_MIN);
    this.#resetReplay();
  }

  /** Stores outcomes of steps without delivering them to the code. Returns whether there were any. */
  async #settle(): Promise<boolean> {
    const ended = this.#steps.takeEnded();
    if (ended.length === 0) return false;
    const outcomes = ended.map(({ outcome }) => outcome);
    await this.record({ type: "settle", round: this.#round, outcomes, spent: spentBy(ended) });
    for (const { name } of outcomes) this.#steps.stored(name);
    this.#hasUnread = true;
    return true;
  }

  #takeExpired(): Ended[] {
    const expired = this.#expired.map((name) => ({ outcome: { name }, kept: [] }));
    this.#expired = [];
    return expired;
  }

  /** Reports a misplaced command at once, because a step that awaits it never ends. Undoing still works. */
  #misplaced(error: HeldError): void {
    if (this.#isStopped || this.#codeError !== undefined) return;
    this.#codeError = error;
    this.#host.held(this.#key, error);
  }

  /** Holds the workflow. Running steps still finish, and their outcomes are stored. */
  fail(error: unknown): void {
    if (this.#isStopped) return;
    this.hasFailed = true;
    this.#codeError = error instanceof HeldError ? error : new HeldError(textOf(error));
    this.#host.held(this.#key, this.#codeError);
    if (!(error instanceof HeldError)) this.#steps.rejectSkips(error);
    // If the journal takes no outcomes either, there is no use in running the remaining steps.
    this.#settleRemaining().catch(() => this.stop());
  }

  async #settleRemaining(): Promise<void> {
    // Expired commands are settled too, or their timers would keep firing.
    this.#steps.putBack(this.#takeExpired());
    while (this.#steps.hasEnded || this.#steps.isBusy) {
      if (await this.#settle()) continue;
      this.#caughtUp?.resolve();
      await new Promise<void>((resolve) => this.#wake = resolve);
    }
    this.#caughtUp?.resolve();
  }

  /** Sends a message to the journal, retrying until it is stored. Never settles once the run is stopped. */
  async record<R>(message: JournalMessage): Promise<R> {
    while (!this.#isStopped) {
      try {
        const reply = await this.#host.shard.actors.send(this.#stream, message, { timeout: Infinity }) as R;
        if (!this.#isStopped) return reply;
      } catch (error) {
        // Without the store, this process must not continue the workflow.
        if (error instanceof StoreLostError) this.stop();
        else if (!(error instanceof NotStoredError) && !this.#isStopped) throw error;
        // The message had no effect, so retrying it cannot record a step twice.
        else await new Promise<void>((resolve) => void this.#host.clock.schedule(RETRY.minMs, resolve));
      }
    }
    return await never();
  }
}

/** The idempotency records that can be deleted once these outcomes are stored. */
function spentBy(ended: readonly Ended[]): AnsweredId[] {
  const spent: AnsweredId[] = [];
  for (const { kept } of ended) for (const id of kept) spent.push(id);
  return spent;
}
