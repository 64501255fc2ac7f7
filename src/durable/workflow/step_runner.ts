/**
 * The steps of one run: starts them, keeps their outcomes until they are stored, and undoes them.
 * @module
 */

import type { Clock } from "../../clock.ts";
import { textOf } from "../../internal/error_text.ts";
import type { Handling } from "../../internal/instrument.ts";
import type { Semaphore } from "../../internal/semaphore.ts";
import { StoreLostError } from "../errors.ts";
import type { Shard } from "../host/shard.ts";
import { PAGE_LENGTH } from "../limits.ts";
import { type AnsweredId, streamOf } from "../store/turn.ts";
import { type Entry, ENTRY_LENGTH, lengthOf, type Settlement, type StepResult } from "./commands.ts";
import type { Beginning, JournalMessage } from "./requests.ts";
import { type HeldError, never, type Step } from "./replay.ts";
import { type StepFailure, Task, type TaskHost, type TaskOptions } from "./task.ts";

/** What the steps of a kind of workflow share. */
export interface StepRunnerHost {
  readonly name: string;
  readonly shard: Shard;
  readonly clock: Clock;
  /** Limits concurrent steps. */
  readonly steps: Semaphore;
  /** Reports that a workflow is held. */
  held(key: string, error: HeldError): void;
}

/** The run that the steps belong to. */
export interface StepRunnerOwner {
  /** Sends a message to the journal, and resolves once it is stored. */
  record(message: JournalMessage): Promise<unknown>;
  /** A step has an outcome, or was undone. */
  stepEnded(): void;
  /** Holds the workflow. */
  fail(error: unknown): void;
}

/** A completed step whose outcome is not stored yet. */
export interface Ended {
  readonly outcome: Settlement;
  /** The idempotency records that durable actors keep for the step. */
  readonly kept: readonly AnsweredId[];
}

/** See the module. */
export class StepRunner implements TaskHost {
  /** The latest failure of a step that is being retried. */
  failure: StepFailure | undefined;
  readonly shard: Shard;
  readonly clock: Clock;
  readonly permits: Semaphore;
  readonly #host: StepRunnerHost;
  readonly #key: string;
  readonly #owner: StepRunnerOwner;
  #trace: string | undefined;
  #isStopped = false;
  /** The steps that the code has requested, by name. */
  #steps: ReadonlyMap<string, Step> | undefined;
  /** Why steps are held, by name. */
  #heldSteps: Map<string, HeldError> | undefined;
  /** Callers of `skip` that wait for the outcome to be stored, by step name. */
  #skips: Map<string, PromiseWithResolvers<boolean>> | undefined;
  /** Names of steps that are in the history, and may have to begin. */
  #asked: string[] = [];
  /** Stored outcomes, by name. */
  #settled: Map<string, Settlement> | undefined;
  #givenUp: ReadonlySet<string> | undefined;
  #undone: Set<string> | undefined;
  /** The steps left to undo, with the next one last. Computed when undoing begins. */
  #toUndo: Step[] | undefined;
  /** Tasks by step name. Each stays until its outcome is stored. */
  readonly #tasks: Map<string, Task | undefined> = new Map();
  #ended: Ended[] = [];
  #isUndoing = false;

  /** No step runs before `begin`. */
  constructor(host: StepRunnerHost, key: string, owner: StepRunnerOwner) {
    this.#host = host;
    this.#key = key;
    this.#owner = owner;
    this.shard = host.shard;
    this.clock = host.clock;
    this.permits = host.steps;
  }

  /** Why the first held step is held. */
  get held(): HeldError | undefined {
    return this.#heldSteps?.values().next().value;
  }

  /** Whether any step or undo has begun whose outcome is not stored. */
  get isBusy(): boolean {
    return this.#tasks.size > 0;
  }

  /** Whether `takeEnded` has outcomes. */
  get hasEnded(): boolean {
    return this.#ended.length > 0;
  }

  /** Whether this step has begun, and its outcome is not stored. */
  has(name: string): boolean {
    return this.#tasks.has(name);
  }

  /** Takes over what earlier runs have stored. */
  restore({ trace, givenUp, undone }: Beginning): void {
    this.#trace = trace;
    this.#givenUp = givenUp.length === 0 ? undefined : new Set(givenUp);
    for (const name of undone) (this.#undone ??= new Set()).add(name);
  }

  /** Indexes stored entries. `steps` has the functions of their steps. */
  index(entries: readonly Entry[], steps: ReadonlyMap<string, Step>): void {
    this.#steps = steps;
    for (const entry of entries) {
      if ("asked" in entry) {
        if (entry.asked.kind === "step") this.#asked.push(entry.asked.name);
        continue;
      }
      (this.#settled ??= new Map()).set(entry.settled.name, entry.settled);
      if (this.#toUndo === undefined) continue;
      // The step was still running when undoing began.
      const step = steps.get(entry.settled.name);
      if (step === undefined || !this.#needsUndo(step)) continue;
      this.#toUndo.splice(this.#toUndo.findLastIndex(({ order }) => order < step.order) + 1, 0, step);
    }
  }

  /** Discards the indexed entries before a replay. Running steps continue. */
  forgetHistory(): void {
    this.#asked = [];
    this.#settled = this.#steps = this.#toUndo = undefined;
  }

  /** Aborts running steps, and starts no more. */
  stop(): void {
    this.#isStopped = true;
    const reason = new Error("This process does not work on the workflow any more");
    for (const task of this.#tasks.values()) task?.stop(reason);
    this.rejectSkips(reason);
  }

  /** Completes a running step manually, and resolves once that is stored. Returns nothing if there is no such step. */
  skip(step: string, value: string | undefined): Promise<boolean> | undefined {
    if (!this.#tasks.get(step)?.settle(value)) return undefined;
    this.#heldSteps?.delete(step);
    const stored = Promise.withResolvers<boolean>();
    (this.#skips ??= new Map()).set(step, stored);
    return stored.promise;
  }

  /** Queues outcomes that have yet to be stored, ahead of the others. */
  putBack(ended: readonly Ended[]): void {
    this.#ended = ended.concat(this.#ended);
  }

  /** Fails the pending calls of `skip`. */
  rejectSkips(cause: unknown): void {
    for (const [step, { reject }] of this.#skips ?? []) {
      const target = `/${streamOf(this.#host.name, this.#key)}`;
      const text = `Cannot tell whether "${step}" of ${target} was skipped: ${textOf(cause)}`;
      reject(new StoreLostError(text, { target, messageType: "skip", cause }));
    }
  }

  /** The outcome of a task is stored. */
  stored(name: string): void {
    this.#tasks.delete(name);
    this.#skips?.get(name)?.resolve(true);
    this.#skips?.delete(name);
  }

  /** Steps that have ended, as many as one event can hold. */
  takeEnded(): Ended[] {
    let count = 0;
    for (let length = 0; count < this.#ended.length && length < PAGE_LENGTH; count++) {
      length += ENTRY_LENGTH + lengthOf(this.#ended[count]!.outcome);
    }
    return this.#ended.splice(0, count);
  }

  /** Starts the steps that have no outcome and are not running. */
  begin(): void {
    for (const name of this.#asked.splice(0)) {
      if (this.#settled?.has(name) || this.#tasks.has(name)) continue;
      this.#doStep(this.#steps!.get(name)!).catch((error) => this.#owner.fail(error));
    }
  }

  /** Does a step until it has an answer, or all its tries are over. */
  async #doStep({ command: { name, id }, run, undo, tries, timeout }: Step): Promise<void> {
    const kept: AnsweredId[] = [];
    const step = { step: name, isUndo: false, idempotencyKey: id, run, tries, timeout };
    const isGivenUp = this.#givenUp?.has(name);
    // A step that an earlier run gave up may need no task, but it is pending until its outcome is stored.
    if (isGivenUp) this.#tasks.set(name, undefined);
    let answer = isGivenUp ? undefined : await this.#do(step, kept);
    if (answer === undefined) {
      if (!isGivenUp) await this.#owner.record({ type: "giveUp", name });
      // The step's effect is unknown, so it is undone before the code gets the error.
      const isUndo = { isUndo: true, idempotencyKey: undoIdOf(id) };
      if (undo !== undefined) await this.#do({ ...step, ...isUndo, run: (ctx) => undo(undefined, ctx) }, kept);
      answer = { refusal: { text: `"${name}" got no answer after ${tries} tries`, isGivenUp: true } };
    }
    this.#ended.push({ outcome: { name, ...answer }, kept });
    this.#owner.stepEnded();
  }

  /** Starts undoing the last completed step that is not undone yet. Returns whether an undo is running. */
  undoNext(): boolean {
    if (this.#isUndoing) return true;
    this.#toUndo ??= [...this.#steps!.values()].filter((step) => this.#needsUndo(step));
    const last = this.#toUndo.pop();
    if (last === undefined) return false;
    this.#isUndoing = true;
    this.#undo(last).catch((error) => this.#owner.fail(error));
    return true;
  }

  #needsUndo({ undo, command: { name } }: Step): boolean {
    const outcome = this.#settled?.get(name);
    return undo !== undefined && outcome !== undefined && outcome.refusal === undefined && !this.#undone?.has(name);
  }

  async #undo({ command: { name, id }, undo, timeout }: Step): Promise<void> {
    const { value } = this.#settled!.get(name)!;
    const kept: AnsweredId[] = [];
    await this.#do({
      step: name,
      isUndo: true,
      idempotencyKey: undoIdOf(id),
      run: (ctx) => undo!(value === undefined ? undefined : JSON.parse(value), ctx),
      tries: Infinity,
      timeout,
    }, kept);
    await this.#owner.record({ type: "undo", name, spent: kept });
    (this.#undone ??= new Set()).add(name);
    this.stored(name);
    this.#isUndoing = false;
    this.#owner.stepEnded();
  }

  /** Runs a task to its outcome. Returns `undefined` if it runs out of tries. */
  async #do(options: TaskOptions, kept: AnsweredId[]): Promise<StepResult | undefined> {
    // The run may have been stopped during a replay. A task that started now would never be stopped.
    if (this.#isStopped) return await never();
    const { promise, resolve } = Promise.withResolvers<StepResult | undefined>();
    const task = new Task(this, options, resolve);
    this.#tasks.set(options.step, task);
    const answer = await promise;
    if (this.failure?.step === options.step) this.failure = undefined;
    if (task.kept !== undefined) { for (const one of task.kept.values()) kept.push(one); }
    return answer;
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
}

/** Derives the idempotency key of an undo, which must differ from the step's. */
function undoIdOf(id: string): string {
  const last = Number.parseInt(id.at(-1)!, 16) ^ 1;
  return id.slice(0, -1) + last.toString(16);
}
