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
import type { Answer, Beginning, Entry, JournalMessage, Progress, Settlement, Summary } from "./history.ts";
import type { WorkflowCode } from "./kind.ts";
import { HeldError, never, Replay, type Step } from "./replay.ts";
import { Task, type TaskHome, type TaskOptions, type Trouble } from "./task.ts";

/** What the runs of a kind of workflow share. */
export interface RunHome {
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
  goOn<T>(run: () => Promise<T>): Promise<T>;
  /** Resolves in a later macrotask. */
  pause(): Promise<void>;
  /** The run has ended, because the workflow is over or only waits for a timer or a message. */
  rested(key: string, run: Run): void;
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
export class Run implements TaskHome {
  /** Why the workflow is held. */
  held: HeldError | undefined;
  /** Whether this run has failed, so that a new one is needed to continue. */
  hasFailed = false;
  /** The latest failure of a step that is being retried. */
  trouble: Trouble | undefined;
  /** The latest summary from the journal. */
  summary: Summary = { isStarted: true, isOver: false, done: 0 };
  readonly shard: Shard;
  readonly clock: Clock;
  readonly #home: RunHome;
  readonly #key: string;
  #trace: string | undefined;
  #isStopped = false;
  /** Whether the history may have changes that this run has not read. */
  #hasNews = true;
  #first: Progress | undefined;
  #wake: (() => void) | undefined;

  /** The suspended code; undefined if it must be replayed from the start. */
  #replay: Replay | undefined;
  #round = 0;
  /** How many entries of the history are known here. */
  #position = 0;
  /** Stored outcomes that have not been delivered to the code. */
  #unheard: Settlement[] = [];
  /** Commands past their deadline. Their outcome is stored with the code's reaction. */
  #expired: readonly string[] = [];
  /** Names of steps that are in the history, and may have to begin. */
  #asked: string[] = [];
  /** Stored outcomes, by name. */
  #settled: Map<string, Settlement> = new Map();
  #givenUp: ReadonlySet<string> = new Set();
  #undone: Set<string> = new Set();
  #rerunAt = 0;

  /** Tasks by step name. Each stays until its outcome is stored. */
  readonly #tasks: Map<string, Task> = new Map();
  #ended: Ended[] = [];
  #isUndoing = false;

  /** See {@linkcode Run.caughtUp}. */
  #caughtUp: PromiseWithResolvers<void> | undefined;

  /** Starts the run. `known` is the first page of the history, if the caller has it. */
  constructor(home: RunHome, key: string, known?: Progress) {
    this.#home = home;
    this.#key = key;
    this.shard = home.shard;
    this.clock = home.clock;
    this.#first = known;
    // The code and its steps must not inherit the async context of the sender that woke the workflow.
    queueInRootContext(() => {
      this.#run().catch((error) => this.#fail(error));
    });
  }

  /** Something has happened to the workflow. */
  wake(): void {
    this.#hasNews = true;
    this.#wake?.();
  }

  /** Resolves when the code has processed all outcomes so far, and its reaction is stored. */
  caughtUp(): Promise<void> | undefined {
    if (this.hasFailed || this.#isStopped) return undefined;
    return (this.#caughtUp ??= Promise.withResolvers()).promise;
  }

  /** Stops the run, because the process is shutting down or another run takes over. */
  stop(): void {
    this.#isStopped = true;
    this.#caughtUp?.resolve();
    const reason = new Error("This process does not work on the workflow any more");
    for (const task of this.#tasks.values()) task.stop(reason);
  }

  /** Completes a running step manually. Returns whether there is such a step. */
  skip(step: string, value: string | undefined): boolean {
    const task = this.#tasks.get(step);
    if (task === undefined || this.#ended.some(({ outcome }) => outcome.name === step)) return false;
    if (!this.hasFailed) this.held = undefined;
    task.settle(value);
    return true;
  }

  /** Loops until the workflow is over, or only waits for a timer or a message. */
  async #run(): Promise<void> {
    while (!this.#isStopped && !this.hasFailed) {
      if (this.#hasNews) await this.#read();
      const { isStarted, isOver, end } = this.summary;
      if (isStarted && !isOver) {
        if (await this.#goOn()) continue;
        this.#beginSteps();
        if (end?.refusal !== undefined && !this.#isUndoing && !this.#undoNext() && this.#tasks.size === 0) {
          await this.#tell({ type: "finish" });
          this.#hasNews = true;
        }
      }
      if (this.#hasNews || this.#ended.length > 0) continue;
      this.#caughtUp?.resolve();
      this.#caughtUp = undefined;
      if (this.#tasks.size === 0) return this.#home.rested(this.#key, this);
      await new Promise<void>((resolve) => this.#wake = resolve);
    }
  }

  // -------------------------------------------------------------------------------------- the history and the code

  /** Reads new entries from the journal, and replays the code if it is not running. */
  async #read(): Promise<void> {
    this.#hasNews = false;
    const entries: Entry[] = [];
    let beginning: Beginning | undefined;
    let progress: Progress;
    do {
      const question = { type: "read", round: this.#round, after: this.#position } as const;
      progress = this.#first ?? await this.#tell<Progress>(question);
      this.#first = undefined;
      if (progress.round !== this.#round) {
        this.#forget(progress.round);
        entries.length = 0;
      }
      if (progress.beginning !== undefined) beginning = progress.beginning;
      for (const entry of progress.entries) entries.push(entry);
      this.#position += progress.entries.length;
    } while (!progress.isLast);
    this.summary = progress.summary;
    this.#expired = progress.expired;
    if (!this.summary.isStarted || this.summary.isOver) return;
    if (this.#replay !== undefined) return this.#learn(entries, entries);
    const { version, input, trace, heard, givenUp, undone } = beginning!;
    this.#trace = trace;
    this.#givenUp = new Set(givenUp);
    this.#undone = new Set(undone);
    const options = { key: this.#key, input, entries: entries.slice(0, heard), pause: () => this.#home.pause() };
    this.#replay = await this.#home.goOn(() => Replay.run(this.#home.codeOf(version), options));
    this.#learn(entries, entries.slice(heard));
  }

  /** Indexes stored entries. `undelivered` is the subset that the code has not seen. */
  #learn(entries: readonly Entry[], unheard: readonly Entry[]): void {
    for (const entry of entries) {
      if ("settled" in entry) this.#settled.set(entry.settled.name, entry.settled);
      else if (entry.asked.kind === "step") this.#asked.push(entry.asked.name);
    }
    for (const entry of unheard) if ("settled" in entry) this.#unheard.push(entry.settled);
  }

  /** Discards the cached history, so that it is read and replayed from the start. */
  #forget(round: number = this.#round): void {
    this.#round = round;
    this.#position = 0;
    this.#replay = undefined;
    this.#unheard = [];
    this.#asked = [];
    this.#settled = new Map();
    this.#hasNews = true;
  }

  /** Delivers outcomes to the code, and stores its new commands. Returns whether anything was stored. */
  async #goOn(): Promise<boolean> {
    const replay = this.#replay!;
    if (this.summary.end !== undefined) return await this.#settle();
    const entries: Entry[] = [];
    const heard: Ended[] = [];
    const hear = async (outcome: Settlement) => {
      await replay.hear(outcome);
      for (const asked of replay.takeFresh()) entries.push({ asked });
    };
    try {
      for (const asked of replay.takeFresh()) entries.push({ asked });
      const hasEnded = this.#ended.length > 0 || this.#expired.length > 0;
      if (this.#unheard.length > 0 || (hasEnded && !replay.isOver)) {
        await this.#home.goOn(async () => {
          for (const outcome of this.#unheard.splice(0)) await hear(outcome);
          if (replay.isOver) return;
          heard.push(...this.#takeExpired(), ...this.#takeEnded());
          for (const ended of heard) {
            entries.push({ settled: ended.outcome });
            await hear(ended.outcome);
          }
        });
      }
    } catch (error) {
      // The steps have completed, so their outcomes are stored even though the code failed.
      this.#ended.unshift(...heard);
      while (await this.#settle());
      throw error;
    }
    if (entries.length > 0 || replay.end !== undefined) {
      await this.#advance(entries, heard);
      return true;
    }
    if (replay.next !== undefined) {
      if (await this.#settle()) return true;
      if (this.#tasks.size > 0) return false;
      const { input } = replay.next;
      await this.#tell({ type: "repeat", round: this.#round, after: this.#position, input });
      this.#forget();
      return true;
    }
    if (!replay.isWaiting) throw new HeldError("its code waits for something that is no step");
    return false;
  }

  /** Stores how far the code has come. */
  async #advance(entries: readonly Entry[], heard: readonly Ended[]): Promise<void> {
    const progress = await this.#tell<Progress>({
      type: "advance",
      round: this.#round,
      after: this.#position,
      entries,
      spent: heard.flatMap(({ kept }) => kept),
      end: this.#replay!.end,
    });
    if (!progress.isTaken) {
      // The history changed meanwhile, so the code is replayed. The journal reports expired commands again.
      this.#ended.unshift(...heard.filter(({ outcome: { name } }) => this.#tasks.has(name)));
      return this.#forget();
    }
    this.summary = progress.summary;
    this.#expired = progress.expired;
    const others = progress.entries;
    this.#position += entries.length + others.length;
    this.#hasNews ||= !progress.isLast;
    this.#learn(entries, []);
    this.#learn(others, others);
    for (const { outcome: { name } } of heard) this.#tasks.delete(name);
    // With the test store, the code is replayed after each turn to expose nondeterminism. A long history is replayed
    // only each time it has grown by one percent.
    if (!this.shard.store.forgets || this.#position < this.#rerunAt) return;
    this.#rerunAt = this.#position + Math.floor(this.#position / RERUNS_MIN);
    this.#forget();
  }

  /** Stores outcomes of steps without delivering them to the code. Returns whether there were any. */
  async #settle(): Promise<boolean> {
    const ended = this.#takeEnded();
    if (ended.length === 0) return false;
    const outcomes = ended.map(({ outcome }) => outcome);
    await this.#tell({ type: "settle", round: this.#round, outcomes, spent: ended.flatMap(({ kept }) => kept) });
    for (const { name } of outcomes) this.#tasks.delete(name);
    this.#hasNews = true;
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
      length += this.#ended[count]!.outcome.value?.length ?? 0;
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
  async #doStep({ wish: { name, id }, run, undo, tries, timeout }: Step): Promise<void> {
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
    const last = [...this.#replay!.steps.values()].findLast(({ undo, wish: { name } }) => {
      const outcome = this.#settled.get(name);
      return undo !== undefined && outcome !== undefined && outcome.refusal === undefined && !this.#undone.has(name);
    });
    if (last === undefined) return false;
    this.#isUndoing = true;
    this.#undo(last).catch((error) => this.#fail(error));
    return true;
  }

  async #undo({ wish: { name, id }, undo, timeout }: Step): Promise<void> {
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
    this.#tasks.delete(name);
    this.#isUndoing = false;
    this.#wake?.();
  }

  /** Runs a task to its outcome. Returns `undefined` if it runs out of tries. */
  async #do(options: TaskOptions, kept: AnsweredId[]): Promise<Answer | undefined> {
    const { promise, resolve } = Promise.withResolvers<Answer | undefined>();
    const task = new Task(this, options, resolve);
    this.#tasks.set(options.step, task);
    const answer = await promise;
    if (this.trouble?.step === options.step) this.trouble = undefined;
    if (task.kept !== undefined) { for (const one of task.kept.values()) kept.push(one); }
    return answer;
  }

  /** See {@linkcode TaskHome.limit}. */
  limit<T>(run: () => Promise<T>): Promise<T> {
    return this.#home.limit(run);
  }

  /** See {@linkcode TaskHome.trying}. */
  trying(step: string, isUndo: boolean, attempt: number): Handling | undefined {
    const { name: workflow } = this.#home;
    return this.shard.probe?.step({ workflow, key: this.#key, step, isUndo, attempt, trace: this.#trace });
  }

  /** See {@linkcode TaskHome.troubled}. */
  troubled(trouble: Trouble): void {
    this.trouble = trouble;
  }

  /** See {@linkcode TaskHome.holds}. */
  holds(error: HeldError): void {
    this.held = error;
    this.#home.held(this.#key, error);
  }

  /** Holds the workflow. Running steps still finish, and their outcomes are stored. */
  #fail(error: unknown): void {
    if (this.#isStopped) return;
    this.hasFailed = true;
    this.holds(error instanceof HeldError ? error : new HeldError(error instanceof Error ? error.message : `${error}`));
    this.#settleRest().catch(isHeldAlready);
  }

  async #settleRest(): Promise<void> {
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
    const stream = streamOf(this.#home.name, this.#key);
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

function isHeldAlready(): void {}

/** Derives the idempotency key of an undo, which must differ from the step's. */
function undoIdOf(id: string): string {
  const last = Number.parseInt(id.at(-1)!, 16) ^ 1;
  return id.slice(0, -1) + last.toString(16);
}
