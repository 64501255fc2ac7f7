/**
 * The workflows of a kind that this process works on.
 * @module
 */

import type { Clock, ClockTimer } from "../../clock.ts";
import { onAbort } from "../../internal/abort_listeners.ts";
import { Semaphore } from "../../internal/semaphore.ts";
import type { AnyMessage } from "../../message.ts";
import { checkIdleTimeout, HostedKind } from "../actor/hosted_kind.ts";
import { NotStoredError } from "../errors.ts";
import type { DurableEvent } from "../events.ts";
import { closedError } from "../host/living_actors.ts";
import type { Shard } from "../host/shard.ts";
import type { WorkflowView } from "../inspection.ts";
import { IDLE_TIMEOUT_MS, KEPT_ENTRIES_MIN, REPLAYS_MAX, RETRY, STEPS_MAX, WAITING_SHOWN_MAX } from "../limits.ts";
import { keyOf, streamOf } from "../store/turn.ts";
import type { History, Summary } from "./history.ts";
import { Journal, type JournalHost } from "./journal.ts";
import type { Progress } from "./requests.ts";
import type { WorkflowCode, WorkflowOptions, WorkflowStatus } from "./kind.ts";
import type { Operation } from "./ref.ts";
import { HeldError } from "./replay.ts";
import { Run, type RunHost } from "./run.ts";

/** The configuration of a kind of workflow, shared by all shards of this process. */
export interface WorkflowPlan {
  readonly name: string;
  /** The code of each version; undefined for a removed version. */
  readonly codes: readonly (WorkflowCode<unknown, unknown, AnyMessage> | undefined)[];
  /** Limits concurrent steps. */
  readonly steps: Semaphore;
  /** Limits concurrent replays. */
  readonly replays: Semaphore;
  readonly idleTimeout: number;
}

/** Checks the options of a kind of workflow. */
export function planOf(
  name: string,
  code: WorkflowCode<unknown, unknown, AnyMessage>,
  options: WorkflowOptions<unknown, unknown, AnyMessage>,
): WorkflowPlan {
  const { older = [], maxSteps = STEPS_MAX, idleTimeout = IDLE_TIMEOUT_MS } = options;
  if (!(maxSteps >= 1)) {
    throw new RangeError(`Cannot run ${maxSteps} steps of "${name}" at a time: maxSteps must be >= 1`);
  }
  const codes = [...older.toReversed(), code];
  const limits = { steps: new Semaphore(maxSteps), replays: new Semaphore(REPLAYS_MAX) };
  return { name, codes, ...limits, idleTimeout: checkIdleTimeout(name, idleTimeout) };
}

/** See the module. */
export class Workflows implements RunHost {
  readonly name: string;
  readonly shard: Shard;
  readonly clock: Clock;
  readonly steps: Semaphore;
  readonly replays: Semaphore;
  /** The kind of their journals. */
  readonly kind: HostedKind;
  readonly #plan: WorkflowPlan;
  readonly #emit: (event: DurableEvent) => void;
  readonly #runs: Map<string, Run> = new Map();
  /**
   * The runs of long histories, which continue after a wait without a replay. An entry goes when its journal is
   * unloaded or reloaded, so this cache has the same bounds as the loaded actors.
   */
  readonly #kept: WeakMap<History, Run> = new WeakMap();
  /** The most recently suspended workflows, for the observer. They are unloaded, or soon will be. */
  readonly #suspended: Map<string, WorkflowView> = new Map();
  /** Callers that wait for the end of a workflow, by key. */
  readonly #waiting: Map<string, Set<(summary?: Summary) => void>> = new Map();
  #pausing: Promise<void> | undefined;
  #isClosed = false;

  /** Runs are created later, when a workflow is started or resumed. */
  constructor(plan: WorkflowPlan, shard: Shard, clock: Clock, emit: (event: DurableEvent) => void) {
    const { name, codes, idleTimeout } = plan;
    this.name = name;
    this.shard = shard;
    this.clock = clock;
    this.steps = plan.steps;
    this.replays = plan.replays;
    this.#plan = plan;
    this.#emit = emit;
    const host: JournalHost = {
      version: codes.length - 1,
      happened: (key, history, firstPage) => this.#wake(key, history, firstPage),
      began: (key, starter) => shard.probe?.began(name, key, starter),
    };
    this.kind = new HostedKind(name, () => new Journal(host), { idleTimeout, isBuiltIn: true });
    this.kind.timerPassed = (stream) => this.#runs.get(keyOf(stream))?.caughtUp();
  }

  codeOf(version: number): WorkflowCode<unknown, unknown, AnyMessage> {
    const { codes } = this.#plan;
    if (version >= codes.length) throw new HeldError("it was begun with newer code than this");
    const code = codes[version];
    if (code === undefined) throw new HeldError("the code that it was begun with was taken out of `older`");
    return code;
  }

  pause(): Promise<void> {
    // Concurrent callers share one yield, because a yield takes longer than most workflow code.
    return this.#pausing ??= this.clock.yield().then(() => void (this.#pausing = undefined));
  }

  runEnded(key: string, run: Run): void {
    if (this.#runs.get(key) === run) this.#runs.delete(key);
    const { isStarted, isOver } = run.summary;
    if (isStarted && !isOver) this.#noteSuspended(key, run);
  }

  progressed(key: string, summary: Summary): void {
    if (hasEnded(summary)) this.#waiting.get(key)?.forEach((wake) => wake(summary));
  }

  held(key: string, error: HeldError): void {
    this.#emit({ kind: "held", workflow: this.name, key, error });
  }

  /** The keys of held workflows, with the reasons. */
  *heldOnes(): IterableIterator<{ readonly key: string; readonly error: string }> {
    for (const [key, { held }] of this.#runs) if (held !== undefined) yield { key, error: held.message };
  }

  /** The number of held workflows. */
  get heldCount(): number {
    let count = 0;
    for (const { held } of this.#runs.values()) if (held !== undefined) count++;
    return count;
  }

  /** The number of unfinished workflows that this process knows of. */
  get underWayCount(): number {
    return this.#runs.size + this.#suspended.size;
  }

  /** A sample of unfinished workflows. `urgency` is 0 for held, 1 for failing, 2 for running and 3 for waiting. */
  underWay(count: number): { readonly urgency: number; readonly view: () => WorkflowView }[] {
    const working: [key: string, run: Run][][] = [[], [], []];
    for (const entry of this.#runs) {
      const [, { held, failure }] = entry;
      const alike = working[held !== undefined ? 0 : failure !== undefined ? 1 : 2]!;
      if (alike.length < count) alike.push(entry);
    }
    return [
      ...working.flatMap((runs, urgency) =>
        runs.map(([key, run]) => ({ urgency, view: () => this.#viewOf(key, run) }))
      ),
      ...[...this.#suspended.values()].reverse().map((view) => ({ urgency: 3, view: () => view })),
    ];
  }

  /** Stops all runs, because the process is shutting down or has lost the store. */
  close(): void {
    this.#isClosed = true;
    for (const run of this.#runs.values()) run.stop();
    this.#runs.clear();
    for (const waiting of this.#waiting.values()) for (const wake of waiting) wake();
  }

  /** Performs an operation on a workflow of this shard. `signal` ends a `wait` early. */
  async operate(key: string, operation: Operation, signal?: AbortSignal): Promise<unknown> {
    const run = this.#runs.get(key);
    switch (operation.name) {
      case "status": {
        // The run is looked up again after the reply, because it may have changed meanwhile.
        const summary = await this.#summaryOf(key);
        return statusOf(summary, this.#runs.get(key));
      }
      case "wait":
        return await this.#waitForEnd(key, signal);
      case "retry":
        run?.stop();
        this.#runs.delete(key);
        this.#wake(key);
        return undefined;
      case "skip":
        return await run?.skip(operation.step, operation.result) ?? false;
    }
  }

  /** Wakes the run of a workflow, or starts one. */
  #wake(key: string, history?: History, firstPage?: () => Progress): void {
    if (this.#isClosed) return;
    const run = this.#runs.get(key);
    if (run !== undefined && !run.hasFailed) return run.wake();
    run?.stop();
    this.#suspended.delete(key);
    if (history !== undefined && history.entries.length >= KEPT_ENTRIES_MIN) {
      const kept = this.#kept.get(history);
      const next = kept?.resume(history) ? kept : new Run(this, key);
      this.#kept.set(history, next);
      return void this.#runs.set(key, next);
    }
    const known = firstPage?.();
    // Undoing must not start before the end is stored, so in that case the run reads from the journal.
    this.#runs.set(key, new Run(this, key, known?.isLast && known.summary.end === undefined ? known : undefined));
  }

  /** Records what a suspended workflow waits for. */
  #noteSuspended(key: string, run: Run): void {
    this.#suspended.set(key, { ...this.#viewOf(key, run), status: "waiting", ...optional("step", run.summary.waits) });
    if (this.#suspended.size > WAITING_SHOWN_MAX) this.#suspended.delete(this.#suspended.keys().next().value!);
  }

  #viewOf(key: string, run: Run): WorkflowView {
    const { kind, ...rest } = statusOf(run.summary, run);
    return { ...rest, workflow: this.name, key, status: kind === "held" || kind === "undoing" ? kind : "running" };
  }

  #summaryOf(key: string): Promise<Summary> {
    return this.shard.actors.send(streamOf(this.name, key), LOOK, { timeout: Infinity }) as Promise<Summary>;
  }

  async #waitForEnd(key: string, signal: AbortSignal | undefined): Promise<Summary> {
    for (;;) {
      // Nothing would wake it any more.
      if (this.#isClosed) throw closedError(streamOf(this.name, key), "the entities are closed");
      const { promise, resolve: wake } = Promise.withResolvers<Summary | undefined>();
      const waiting = this.#waiting.get(key) ?? new Set();
      this.#waiting.set(key, waiting.add(wake));
      const forget = signal && onAbort(signal, () => wake(undefined));
      let retry: ClockTimer | undefined;
      try {
        const summary = await this.#summaryOf(key);
        if (hasEnded(summary) || signal?.aborted) return summary;
        const last = await promise;
        if (last !== undefined && hasEnded(last)) return last;
      } catch (error) {
        if (!(error instanceof NotStoredError) || this.#isClosed || signal?.aborted) throw error;
        // The read was queued behind a commit that the store refused. The workflow continues, and so does the wait.
        retry = this.clock.schedule(RETRY.minMs, () => wake(undefined));
        await promise;
      } finally {
        retry?.cancel();
        forget?.();
        waiting.delete(wake);
        if (waiting.size === 0) this.#waiting.delete(key);
      }
    }
  }
}

const LOOK = { type: "look" } as AnyMessage;

/** Whether `result()` can settle. */
function hasEnded({ end, isOver }: Summary): boolean {
  return end !== undefined && (end.refusal === undefined || isOver);
}

function statusOf({ isStarted, isOver, end, done, step, refusal }: Summary, run: Run | undefined): WorkflowStatus {
  const isFailed = end?.refusal !== undefined;
  const kind = !isStarted
    ? "none"
    : isOver
    ? isFailed ? "undone" : "done"
    : run?.held !== undefined
    ? "held"
    : isFailed
    ? "undoing"
    : "running";
  const failure = isOver ? undefined : run?.failure;
  const error = (isOver ? undefined : run?.held?.message) ?? failure?.error ?? end?.refusal?.text ?? refusal;
  return { kind, done, ...optional("step", step), ...optional("error", error), ...optional("tries", failure?.tries) };
}

/** An object with this field, or an empty one if the value is undefined. */
function optional<K extends string, V>(name: K, value: V | undefined): { readonly [P in K]?: V } {
  return value === undefined ? {} : { [name]: value } as { readonly [P in K]?: V };
}
