/**
 * Works on one workflow: runs its code, does its steps, and takes them back.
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
   * The code that a workflow of a version goes on with.
   *
   * @throws {HeldError} When there is none.
   */
  codeOf(version: number): WorkflowCode<unknown, unknown, AnyMessage>;
  /** Waits until so few other steps run that this one may, too. */
  limit<T>(run: () => Promise<T>): Promise<T>;
  /** Waits until the code of so few other workflows goes on that this one may, too. */
  goOn<T>(run: () => Promise<T>): Promise<T>;
  /** Resolves in a later macrotask. */
  pause(): Promise<void>;
  /** The run has ended: there is nothing to do until something happens to the workflow, or nothing at all. */
  rested(key: string, run: Run): void;
  /** It cannot go on. */
  held(key: string, error: HeldError): void;
}

/** A step that has ended, of which the store has not heard. */
interface Ended {
  readonly outcome: Settlement;
  /** What durable actors have kept for it. */
  readonly kept: readonly AnsweredId[];
}

/** Entries of a history after which the store for tests runs the code anew less often: see {@linkcode Run}. */
const RERUNS_MIN = 100;

/** See the module. */
export class Run implements TaskHome {
  /** Why it cannot go on. */
  held: HeldError | undefined;
  /** Whether it has ended because of that: another run may do better. */
  hasFailed = false;
  /** What was wrong last with a step that is tried again. */
  trouble: Trouble | undefined;
  /** What the workflow was at when the store was asked last. */
  summary: Summary = { isStarted: true, isOver: false, done: 0 };
  readonly shard: Shard;
  readonly clock: Clock;
  readonly #home: RunHome;
  readonly #key: string;
  #trace: string | undefined;
  #isStopped = false;
  /** Whether something may have happened that this run has not done. */
  #hasNews = true;
  #first: Progress | undefined;
  #wake: (() => void) | undefined;

  /** The code as it waits now; undefined where it has to be run from its start. */
  #replay: Replay | undefined;
  #round = 0;
  /** How many entries of the history are known here. */
  #position = 0;
  /** Outcomes that the store has, and the code has not heard of. */
  #unheard: Settlement[] = [];
  /** What was waited for until its time was over, which the store notes with what the code does then. */
  #expired: readonly string[] = [];
  /** Names of steps that are in the history, and may have to begin. */
  #asked: string[] = [];
  /** What came of steps, by their name. */
  #settled: Map<string, Settlement> = new Map();
  #givenUp: ReadonlySet<string> = new Set();
  #undone: Set<string> = new Set();
  #rerunAt = 0;

  /** What is being done, by the name of the step, until the store has heard how it ended. */
  readonly #tasks: Map<string, Task> = new Map();
  #ended: Ended[] = [];
  #isUndoing = false;

  /** See {@linkcode Run.caughtUp}. */
  #caughtUp: PromiseWithResolvers<void> | undefined;

  /** Begins to work on a workflow; `known` is the first page of its history, where that is at hand. */
  constructor(home: RunHome, key: string, known?: Progress) {
    this.#home = home;
    this.#key = key;
    this.shard = home.shard;
    this.clock = home.clock;
    this.#first = known;
    // Whoever has woken it may be anybody: what its code and its steps do is no part of that.
    queueInRootContext(() => {
      this.#run().catch((error) => this.#fail(error));
    });
  }

  /** Something has happened to the workflow. */
  wake(): void {
    this.#hasNews = true;
    this.#wake?.();
  }

  /** Resolves when the code has heard of everything that has happened so far, and what it did then is stored. */
  caughtUp(): Promise<void> | undefined {
    if (this.hasFailed || this.#isStopped) return undefined;
    return (this.#caughtUp ??= Promise.withResolvers()).promise;
  }

  /** Does nothing any more: the process ends, or another run goes on. */
  stop(): void {
    this.#isStopped = true;
    this.#caughtUp?.resolve();
    const reason = new Error("This process does not work on the workflow any more");
    for (const task of this.#tasks.values()) task.stop(reason);
  }

  /** Settles by hand what is being tried. Returns whether there is such a step. */
  skip(step: string, value: string | undefined): boolean {
    const task = this.#tasks.get(step);
    if (task === undefined || this.#ended.some(({ outcome }) => outcome.name === step)) return false;
    if (!this.hasFailed) this.held = undefined;
    task.settle(value);
    return true;
  }

  /** Does what there is to do, until there is nothing but to wait for others. */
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

  /** Asks what has happened, and runs the code where it does not run. */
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

  /** The store has these entries; those that the code has not heard of are among them. */
  #learn(entries: readonly Entry[], unheard: readonly Entry[]): void {
    for (const entry of entries) {
      if ("settled" in entry) this.#settled.set(entry.settled.name, entry.settled);
      else if (entry.asked.kind === "step") this.#asked.push(entry.asked.name);
    }
    for (const entry of unheard) if ("settled" in entry) this.#unheard.push(entry.settled);
  }

  /** Knows nothing of the history any more: it is read anew, and the code runs from its start. */
  #forget(round: number = this.#round): void {
    this.#round = round;
    this.#position = 0;
    this.#replay = undefined;
    this.#unheard = [];
    this.#asked = [];
    this.#settled = new Map();
    this.#hasNews = true;
  }

  /** Lets the code hear of what has ended, and stores what it makes of it. Returns whether anything was stored. */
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
      // The steps are done, whatever the code makes of it.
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
      // Something else came first, and the code has to hear of that first. Whose time is over, the store says again.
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
    // A store for tests forgets after each turn what was not stored: so does the code, which may then ask for something
    // else. Where there is much to run again, it does so after each hundredth part.
    if (!this.shard.store.forgets || this.#position < this.#rerunAt) return;
    this.#rerunAt = this.#position + Math.floor(this.#position / RERUNS_MIN);
    this.#forget();
  }

  /** Stores steps that have ended, and of which the code does not hear now. Returns whether there were any. */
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

  /** Begins the steps that have to be done and are not being done. */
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
      // Nobody knows what it did: it is taken back before the code hears of it.
      const isUndo = { isUndo: true, idempotencyKey: undoIdOf(id) };
      if (undo !== undefined) await this.#do({ ...step, ...isUndo, run: (ctx) => undo(undefined, ctx) }, kept);
      answer = { refusal: { text: `"${name}" got no answer after ${tries} tries`, isGivenUp: true } };
    }
    this.#ended.push({ outcome: { name, ...answer }, kept });
    this.#wake?.();
  }

  /** Begins to take back the last step that was done and not undone. Returns whether there is one. */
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

  /** Does something until it has an answer; `undefined` where it has none after all tries. */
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

  /** The code cannot go on. The steps that are under way still get their answer, and that is stored. */
  #fail(error: unknown): void {
    if (this.#isStopped) return;
    this.hasFailed = true;
    this.holds(error instanceof HeldError ? error : new HeldError(error instanceof Error ? error.message : `${error}`));
    this.#settleRest().catch(isHeldAlready);
  }

  async #settleRest(): Promise<void> {
    // Otherwise their timers would come again and again.
    this.#ended.push(...this.#takeExpired());
    while (this.#ended.length > 0 || this.#tasks.size > 0) {
      if (await this.#settle()) continue;
      this.#caughtUp?.resolve();
      await new Promise<void>((resolve) => this.#wake = resolve);
    }
    this.#caughtUp?.resolve();
  }

  /** Tells the journal something, until that is stored. After the run was stopped nothing comes back. */
  async #tell<R>(message: JournalMessage): Promise<R> {
    const stream = streamOf(this.#home.name, this.#key);
    while (!this.#isStopped) {
      try {
        const reply = await this.shard.send(stream, message, { timeout: Infinity }) as R;
        if (!this.#isStopped) return reply;
      } catch (error) {
        // The store has gone, and with it all that this process may do.
        if (error instanceof StoreLostError) this.stop();
        else if (!(error instanceof NotStoredError) && !this.#isStopped) throw error;
        // What is not stored now is stored later: nothing of it has happened, and the steps are told once.
        else await new Promise<void>((resolve) => void this.clock.schedule(RETRY_MIN_MS, resolve));
      }
    }
    return await never();
  }
}

function isHeldAlready(): void {}

/** The idempotency key for taking a step back: another one than that for doing it. */
function undoIdOf(id: string): string {
  const last = Number.parseInt(id.at(-1)!, 16) ^ 1;
  return id.slice(0, -1) + last.toString(16);
}
