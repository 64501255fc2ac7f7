/**
 * Drives one workflow: replays its code, runs its steps, and undoes them.
 * @module
 */

import type { Clock } from "../../clock.ts";
import type { Handling } from "../../internal/instrument.ts";
import { queueInRootContext } from "../../internal/root_context.ts";
import type { AnyMessage } from "../../message.ts";
import { NotStoredError, StoreLostError } from "../errors.ts";
import { PAGE_LENGTH, RETRY_MIN_MS } from "../limits.ts";
import type { Shard } from "../shard.ts";
import { type AnsweredId, streamOf } from "../turn.ts";
import {
  type Answer,
  type Beginning,
  type Entry,
  type JournalMessage,
  lengthOf,
  type Progress,
  type Settlement,
  type Summary,
} from "./history.ts";
import type { WorkflowCode } from "./kind.ts";
import { messageOf } from "./refusal.ts";
import { HeldError, never, Replay, type Step } from "./replay.ts";
import { type StepFailure, Task, type TaskHost, type TaskOptions } from "./task.ts";

/** What the runs of a kind of workflow share. */
export interface RunHost {
  readonly name: string;
  readonly shard: Shard;
  readonly clock: Clock;
  /**
   * The code of the given version.
   *
   * @throws {HeldError} When there is none.
   */
  codeOf(version: number): WorkflowCode<unknown, unknown, AnyMessage>;
  /** Runs a step within the limit on concurrent steps. */
  limit<T>(run: () => Promise<T>): Promise<T>;
  /** Runs workflow code within the limit on concurrent replays. */
  limitReplay<T>(run: () => Promise<T>): Promise<T>;
  /** Resolves in a later macrotask. */
  pause(): Promise<void>;
  /** The run has ended, because the workflow is over or only waits for a timer or a message. */
  runEnded(key: string, run: Run): void;
  /** Reports the latest summary, which may have the result while steps are still running. */
  progressed(key: string, summary: Summary): void;
  /** Reports that a workflow is held. */
  held(key: string, error: HeldError): void;
}

/** A completed step whose outcome is not stored yet. */
interface Ended {
  readonly outcome: Settlement;
  /** The idempotency records that durable actors keep for the step. */
  readonly kept: readonly AnsweredId[];
}

/** The history length from which the test store replays the code less often; see `Run.#advance`. */
const RERUNS_MIN = 100;

/** See the module. */
export class Run implements TaskHost {
  /** Whether this run has failed, so that a new one is needed to continue. */
  hasFailed = false;
  /** The latest failure of a step that is being retried. */
  failure: StepFailure | undefined;
  /** The latest summary from the journal. */
  summary: Summary = { isStarted: true, isOver: false, done: 0 };
  readonly shard: Shard;
  readonly clock: Clock;
  readonly #host: RunHost;
  readonly #key: string;
  #trace: string | undefined;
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
  /** Why steps are held, by name. */
  #heldSteps: Map<string, HeldError> | undefined;
  /** Callers of `skip` that wait for the outcome to be stored, by step name. */
  #skips: Map<string, PromiseWithResolvers<boolean>> | undefined;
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
  /** Names of steps that are in the history, and may have to begin. */
  #asked: string[] = [];
  /** Stored outcomes, by name. */
  #settled: Map<string, Settlement> = new Map();
  #givenUp: ReadonlySet<string> = new Set();
  readonly #undone: Set<string> = new Set();
  /** The steps left to undo, with the next one last. Computed again when the history grows. */
  #toUndo: Step[] | undefined;
  #rerunAt = 0;

  /** Tasks by step name. Each stays until its outcome is stored. */
  readonly #tasks: Map<string, Task> = new Map();
  #ended: Ended[] = [];
  #isUndoing = false;

  /** See {@linkcode Run.caughtUp}. */
  #caughtUp: PromiseWithResolvers<void> | undefined;

  /** Starts the run. `known` is the whole history, if the caller has it. */
  constructor(host: RunHost, key: string, known?: Progress) {
    this.#host = host;
    this.#key = key;
    this.shard = host.shard;
    this.clock = host.clock;
    this.#first = known;
    this.#round = known?.round ?? 0;
    // The code and its steps must not inherit the async context of the sender that woke the workflow.
    queueInRootContext(() => this.#start());
  }

  /** Why the workflow is held. */
  get held(): HeldError | undefined {
    return this.#codeError ?? this.#heldSteps?.values().next().value;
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
    const reason = new Error("This process does not work on the workflow any more");
    for (const task of this.#tasks.values()) task.stop(reason);
    this.#rejectSkips(reason);
  }

  /** Completes a running step manually. Resolves once that is stored, or with `false` if there is no such step. */
  async skip(step: string, value: string | undefined): Promise<boolean> {
    if (!this.#tasks.get(step)?.settle(value)) return false;
    this.#heldSteps?.delete(step);
    if (!this.hasFailed && this.#codeError !== undefined) {
      // The misplaced command may have come from this step.
      this.#codeError = undefined;
      this.#mustReplay = this.#hasUnread = true;
    }
    const stored = Promise.withResolvers<boolean>();
    (this.#skips ??= new Map()).set(step, stored);
    return await stored.promise;
  }

  #rejectSkips(cause: unknown): void {
    for (const [step, { reject }] of this.#skips ?? []) {
      const target = `/${streamOf(this.#host.name, this.#key)}`;
      const text = `Cannot tell whether "${step}" of ${target} was skipped: ${messageOf(cause)}`;
      reject(new StoreLostError(text, { target, messageType: "skip", cause }));
    }
  }

  /** The outcome of a task is stored. */
  #taskStored(name: string): void {
    this.#tasks.delete(name);
    this.#skips?.get(name)?.resolve(true);
    this.#skips?.delete(name);
  }

  #start(): void {
    this.#run().catch((error) => {
      const mayBeOutdated = this.#isWoken || this.#unconfirmed !== undefined;
      if (!(error instanceof HeldError && mayBeOutdated)) return this.#fail(error);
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
        if (await this.#resumeCode()) continue;
        this.#beginSteps();
        if (end?.refusal !== undefined && !this.#isUndoing && !this.#undoNext() && this.#tasks.size === 0) {
          await this.#tell({ type: "finish" });
          this.#hasUnread = true;
        }
      }
      if (this.#hasUnread || this.#ended.length > 0) continue;
      this.#caughtUp?.resolve();
      this.#caughtUp = undefined;
      if (this.#isStopped) return;
      if (this.#tasks.size === 0) {
        this.#isStopped = true;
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
      progress = this.#first ?? await this.#tell<Progress>(question);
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
    const { version, input, trace, heard, givenUp, undone } = beginning!;
    this.#trace = trace;
    this.#givenUp = new Set(givenUp);
    for (const name of undone) this.#undone.add(name);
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
    this.#replay = await this.#host.limitReplay(() => Replay.run(code, options));
    this.#index(entries, entries.slice(heard));
  }

  /** Indexes stored entries. `undelivered` is the subset that the code has not seen. */
  #index(entries: readonly Entry[], undelivered: readonly Entry[]): void {
    if (entries.length > 0) this.#toUndo = undefined;
    for (const entry of entries) {
      if ("settled" in entry) this.#settled.set(entry.settled.name, entry.settled);
      else if (entry.asked.kind === "step") this.#asked.push(entry.asked.name);
    }
    for (const entry of undelivered) if ("settled" in entry) this.#undelivered.push(entry.settled);
  }

  /** Discards the cached history, so that it is read and replayed from the start. */
  #resetReplay(round: number = this.#round): void {
    this.#round = round;
    this.#position = 0;
    this.#replay = undefined;
    this.#undelivered = [];
    this.#asked = [];
    this.#settled = new Map();
    this.#hasUnread = true;
  }

  /** Delivers outcomes to the code, and stores its new commands. Returns whether anything was stored. */
  async #resumeCode(): Promise<boolean> {
    const replay = this.#replay!;
    if (this.summary.end !== undefined) return await this.#settle();
    const entries: Entry[] = [];
    const delivered: Ended[] = [];
    const deliver = async (outcome: Settlement) => {
      await replay.deliver(outcome);
      for (const asked of replay.takeFresh()) entries.push({ asked });
    };
    try {
      for (const asked of replay.takeFresh()) entries.push({ asked });
      const hasEnded = this.#ended.length > 0 || this.#expired.length > 0;
      if (this.#undelivered.length > 0 || (hasEnded && !replay.isOver)) {
        await this.#host.limitReplay(async () => {
          for (const outcome of this.#undelivered.splice(0)) await deliver(outcome);
          if (replay.isOver) return;
          delivered.push(...this.#takeExpired(), ...this.#takeEnded());
          for (const ended of delivered) {
            entries.push({ settled: ended.outcome });
            await deliver(ended.outcome);
          }
        });
      }
    } catch (error) {
      // The steps have completed, so their outcomes are stored even though the code failed.
      this.#ended.unshift(...delivered);
      while (await this.#settle());
      throw error;
    }
    if (entries.length > 0 || replay.end !== undefined) {
      await this.#advance(entries, delivered);
      return true;
    }
    if (replay.next !== undefined) {
      if (await this.#settle()) return true;
      this.#beginSteps();
      if (this.#tasks.size > 0) return false;
      const { input } = replay.next;
      await this.#tell({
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

  /** Stores how far the code has come. */
  async #advance(entries: readonly Entry[], delivered: readonly Ended[]): Promise<void> {
    const progress = await this.#tell<Progress>({
      type: "advance",
      round: this.#round,
      after: this.#position,
      unconfirmed: this.#unconfirmed,
      entries,
      spent: delivered.flatMap(({ kept }) => kept),
      end: this.#replay!.end,
    });
    this.#unconfirmed = undefined;
    if (!progress.isTaken) {
      // The history changed meanwhile, so the code is replayed. The journal reports expired commands again.
      this.#ended.unshift(...delivered.filter(({ outcome: { name } }) => this.#tasks.has(name)));
      return this.#resetReplay();
    }
    this.summary = progress.summary;
    this.#expired = progress.expired;
    const others = progress.entries;
    this.#position += entries.length + others.length;
    this.#hasUnread ||= !progress.isLast;
    this.#index(entries, []);
    this.#index(others, others);
    for (const { outcome: { name } } of delivered) this.#taskStored(name);
    // With the test store, the code is replayed after each turn to expose nondeterminism. A long history is replayed
    // only each time it has grown by one percent.
    if (!this.shard.store.forgets || this.#position < this.#rerunAt) return;
    this.#rerunAt = this.#position + Math.floor(this.#position / RERUNS_MIN);
    this.#resetReplay();
  }

  /** Stores outcomes of steps without delivering them to the code. Returns whether there were any. */
  async #settle(): Promise<boolean> {
    const ended = this.#takeEnded();
    if (ended.length === 0) return false;
    const outcomes = ended.map(({ outcome }) => outcome);
    await this.#tell({ type: "settle", round: this.#round, outcomes, spent: ended.flatMap(({ kept }) => kept) });
    for (const { name } of outcomes) this.#taskStored(name);
    this.#hasUnread = true;
    return true;
  }

  #takeExpired(): Ended[] {
    const expired = this.#expired.map((name) => ({ outcome: { name }, kept: [] }));
    this.#expired = [];
    return expired;
  }

  /** Steps that have ended, as many as one event can hold. */
  #takeEnded(): Ended[] {
    let count = 0;
    for (let length = 0; count < this.#ended.length && length < PAGE_LENGTH; count++) {
      length += lengthOf(this.#ended[count]!.outcome);
    }
    return this.#ended.splice(0, count);
  }

  // ------------------------------------------------------------------------------------------------------ the steps

  /** Starts the steps that have no outcome and are not running. */
  #beginSteps(): void {
    for (const name of this.#asked.splice(0)) {
      if (this.#settled.has(name) || this.#tasks.has(name)) continue;
      this.#doStep(this.#replay!.steps.get(name)!).catch((error) => this.#fail(error));
    }
  }

  /** Does a step until it has an answer, or all its tries are over. */
  async #doStep({ command: { name, id }, run, undo, tries, timeout }: Step): Promise<void> {
    const kept: AnsweredId[] = [];
    const step = { step: name, isUndo: false, idempotencyKey: id, run, tries, timeout };
    const isGivenUp = this.#givenUp.has(name);
    let answer = isGivenUp ? undefined : await this.#do(step, kept);
    if (answer === undefined) {
      if (!isGivenUp) await this.#tell({ type: "giveUp", name });
      // The step's effect is unknown, so it is undone before the code gets the error.
      const isUndo = { isUndo: true, idempotencyKey: undoIdOf(id) };
      if (undo !== undefined) await this.#do({ ...step, ...isUndo, run: (ctx) => undo(undefined, ctx) }, kept);
      answer = { refusal: { text: `"${name}" got no answer after ${tries} tries`, isGivenUp: true } };
    }
    this.#ended.push({ outcome: { name, ...answer }, kept });
    this.#wake?.();
  }

  /** Starts undoing the last completed step that is not undone yet. Returns whether there is one. */
  #undoNext(): boolean {
    this.#toUndo ??= [...this.#replay!.steps.values()].filter(({ undo, command: { name } }) => {
      const outcome = this.#settled.get(name);
      return undo !== undefined && outcome !== undefined && outcome.refusal === undefined && !this.#undone.has(name);
    });
    const last = this.#toUndo.pop();
    if (last === undefined) return false;
    this.#isUndoing = true;
    this.#undo(last).catch((error) => this.#fail(error));
    return true;
  }

  async #undo({ command: { name, id }, undo, timeout }: Step): Promise<void> {
    const { value } = this.#settled.get(name)!;
    const kept: AnsweredId[] = [];
    await this.#do({
      step: name,
      isUndo: true,
      idempotencyKey: undoIdOf(id),
      run: (ctx) => undo!(value === undefined ? undefined : JSON.parse(value), ctx),
      tries: Infinity,
      timeout,
    }, kept);
    await this.#tell({ type: "undo", name, spent: kept });
    this.#undone.add(name);
    this.#taskStored(name);
    this.#isUndoing = false;
    this.#wake?.();
  }

  /** Runs a task to its outcome. Returns `undefined` if it runs out of tries. */
  async #do(options: TaskOptions, kept: AnsweredId[]): Promise<Answer | undefined> {
    // The run may have been stopped during a replay. A task that started now would never be stopped.
    if (this.#isStopped) return await never();
    const { promise, resolve } = Promise.withResolvers<Answer | undefined>();
    const task = new Task(this, options, resolve);
    this.#tasks.set(options.step, task);
    const answer = await promise;
    if (this.failure?.step === options.step) this.failure = undefined;
    if (task.kept !== undefined) { for (const one of task.kept.values()) kept.push(one); }
    return answer;
  }

  /** See {@linkcode TaskHost.limit}. */
  limit<T>(run: () => Promise<T>): Promise<T> {
    return this.#host.limit(run);
  }

  /** See {@linkcode TaskHost.trying}. */
  trying(step: string, isUndo: boolean, attempt: number): Handling | undefined {
    const { name: workflow } = this.#host;
    return this.shard.probe?.step({ workflow, key: this.#key, step, isUndo, attempt, trace: this.#trace });
  }

  /** See {@linkcode TaskHost.tryFailed}. */
  tryFailed(failure: StepFailure): void {
    this.failure = failure;
  }

  /** See {@linkcode TaskHost.holds}. */
  holds(step: string, error: HeldError): void {
    (this.#heldSteps ??= new Map()).set(step, error);
    this.#host.held(this.#key, error);
  }

  /** Reports a misplaced command at once, because a step that awaits it never ends. Undoing still works. */
  #misplaced(error: HeldError): void {
    if (this.#isStopped || this.#codeError !== undefined) return;
    this.#codeError = error;
    this.#host.held(this.#key, error);
  }

  /** Holds the workflow. Running steps still finish, and their outcomes are stored. */
  #fail(error: unknown): void {
    if (this.#isStopped) return;
    this.hasFailed = true;
    this.#codeError = error instanceof HeldError ? error : new HeldError(messageOf(error));
    this.#host.held(this.#key, this.#codeError);
    if (!(error instanceof HeldError)) this.#rejectSkips(error);
    // If the journal takes no outcomes either, there is no use in running the remaining steps.
    this.#settleRemaining().catch(() => this.stop());
  }

  async #settleRemaining(): Promise<void> {
    // Expired commands are settled too, or their timers would keep firing.
    this.#ended.push(...this.#takeExpired());
    while (this.#ended.length > 0 || this.#tasks.size > 0) {
      if (await this.#settle()) continue;
      this.#caughtUp?.resolve();
      await new Promise<void>((resolve) => this.#wake = resolve);
    }
    this.#caughtUp?.resolve();
  }

  /** Sends a message to the journal, retrying until it is stored. Never settles once the run is stopped. */
  async #tell<R>(message: JournalMessage): Promise<R> {
    const stream = streamOf(this.#host.name, this.#key);
    while (!this.#isStopped) {
      try {
        const reply = await this.shard.send(stream, message, { timeout: Infinity }) as R;
        if (!this.#isStopped) return reply;
      } catch (error) {
        // Without the store, this process must not continue the workflow.
        if (error instanceof StoreLostError) this.stop();
        else if (!(error instanceof NotStoredError) && !this.#isStopped) throw error;
        // The message had no effect, so retrying it cannot record a step twice.
        else await new Promise<void>((resolve) => void this.clock.schedule(RETRY_MIN_MS, resolve));
      }
    }
    return await never();
  }
}

/** Derives the idempotency key of an undo, which must differ from the step's. */
function undoIdOf(id: string): string {
  const last = Number.parseInt(id.at(-1)!, 16) ^ 1;
  return id.slice(0, -1) + last.toString(16);
}
