/**
 * The workflows of a kind that this process works on.
 * @module
 */

import type { Clock } from "../../clock.ts";
import { onAbort } from "../../internal/abort_listeners.ts";
import type { AnyMessage } from "../../message.ts";
import type { DurableEvent } from "../events.ts";
import { checkIdleTimeout, HostedKind } from "../hosted_kind.ts";
import type { WorkflowView } from "../inspection.ts";
import { closedError } from "../living_actors.ts";
import { Limit } from "../limit.ts";
import { IDLE_TIMEOUT_MS, REPLAYS_MAX, STEPS_MAX, WAITING_SHOWN_MAX } from "../limits.ts";
import type { Shard } from "../shard.ts";
import { keyOf, streamOf } from "../turn.ts";
import { Journal, type JournalHome, type Progress, type Summary } from "./history.ts";
import type { WorkflowCode, WorkflowOptions, WorkflowStatus } from "./kind.ts";
import type { Operation } from "./ref.ts";
import { HeldError } from "./replay.ts";
import { Run, type RunHome } from "./run.ts";

/** How this process runs a kind of workflow, whatever shards it has. */
export interface WorkflowPlan {
  readonly name: string;
  /** By their version; undefined where one was taken out. */
  readonly codes: readonly (WorkflowCode<unknown, unknown, AnyMessage> | undefined)[];
  /** What lets so many steps run at a time. */
  readonly steps: Limit;
  /** What lets the code of so many go on at a time. */
  readonly replays: Limit;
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
  const limits = { steps: new Limit(maxSteps), replays: new Limit(REPLAYS_MAX) };
  return { name, codes, ...limits, idleTimeout: checkIdleTimeout(name, idleTimeout) };
}

/** See the module. */
export class Workflows implements RunHome {
  readonly name: string;
  readonly shard: Shard;
  readonly clock: Clock;
  /** The kind of their journals. */
  readonly kind: HostedKind;
  readonly #plan: WorkflowPlan;
  readonly #emit: (event: DurableEvent) => void;
  readonly #runs: Map<string, Run> = new Map();
  /** What the latest of those are at that only wait, for people: they have left the memory, or soon will. */
  readonly #resting: Map<string, WorkflowView> = new Map();
  /** Who waits for the end of a workflow. */
  readonly #waiting: Map<string, Set<(summary?: Summary) => void>> = new Map();
  #pausing: Promise<void> | undefined;
  #isClosed = false;

  /** Creates none: they begin when they are started, and when the process does. */
  constructor(plan: WorkflowPlan, shard: Shard, clock: Clock, emit: (event: DurableEvent) => void) {
    const { name, codes, idleTimeout } = plan;
    this.name = name;
    this.shard = shard;
    this.clock = clock;
    this.#plan = plan;
    this.#emit = emit;
    const home: JournalHome = {
      version: codes.length - 1,
      happened: (key, look) => this.#look(key, look),
      began: (key, starter) => shard.probe?.began(name, key, starter),
    };
    this.kind = new HostedKind(name, () => new Journal(home), { idleTimeout });
    this.kind.hasImmutableReplies = true;
    this.kind.timerPassed = (stream) => this.#runs.get(keyOf(stream))?.caughtUp();
  }

  codeOf(version: number): WorkflowCode<unknown, unknown, AnyMessage> {
    const { codes } = this.#plan;
    if (version >= codes.length) throw new HeldError("it was begun with newer code than this");
    const code = codes[version];
    if (code === undefined) throw new HeldError("the code that it was begun with was taken out of `older`");
    return code;
  }

  limit<T>(step: () => Promise<T>): Promise<T> {
    return this.#plan.steps.run(step);
  }

  goOn<T>(run: () => Promise<T>): Promise<T> {
    return this.#plan.replays.run(run);
  }

  pause(): Promise<void> {
    // All that wait for it at a time share it, since one each takes longer than what most code does.
    return this.#pausing ??= this.clock.yield().then(() => void (this.#pausing = undefined));
  }

  rested(key: string, run: Run): void {
    if (this.#runs.get(key) === run) this.#runs.delete(key);
    const { isStarted, isOver } = run.summary;
    if (isStarted && !isOver) this.#rest(key, run);
    else for (const wake of this.#waiting.get(key) ?? []) wake(run.summary);
  }

  held(key: string, error: HeldError): void {
    this.#emit({ kind: "held", workflow: this.name, key, error });
  }

  /** The keys of those that are held, and why. */
  *heldOnes(): IterableIterator<{ readonly key: string; readonly error: string }> {
    for (const [key, { held }] of this.#runs) if (held !== undefined) yield { key, error: held.message };
  }

  /** How many of them are held. */
  get heldCount(): number {
    let count = 0;
    for (const { held } of this.#runs.values()) if (held !== undefined) count++;
    return count;
  }

  /** How many are under way, as far as this process knows. */
  get underWayCount(): number {
    return this.#runs.size + this.#resting.size;
  }

  /**
   * Some of those that are under way, the most urgent with the lowest figure: those that are held, whose step fails,
   * that work, and that wait.
   */
  underWay(count: number): { readonly urgency: number; readonly look: () => WorkflowView }[] {
    const working: [key: string, run: Run][][] = [[], [], []];
    for (const entry of this.#runs) {
      const [, { held, trouble }] = entry;
      const alike = working[held !== undefined ? 0 : trouble !== undefined ? 1 : 2]!;
      if (alike.length < count) alike.push(entry);
    }
    return [
      ...working.flatMap((runs, urgency) =>
        runs.map(([key, run]) => ({ urgency, look: () => this.#viewOf(key, run) }))
      ),
      ...[...this.#resting.values()].reverse().map((view) => ({ urgency: 3, look: () => view })),
    ];
  }

  /** Does no more steps: the process ends, or has lost the store. */
  close(): void {
    this.#isClosed = true;
    for (const run of this.#runs.values()) run.stop();
    this.#runs.clear();
    for (const waiting of this.#waiting.values()) for (const wake of waiting) wake();
  }

  /**
   * Does what only this process can, because it works on the workflow. A wait for the end is over with `signal`, too.
   */
  async operate(key: string, operation: Operation, signal?: AbortSignal): Promise<unknown> {
    const run = this.#runs.get(key);
    switch (operation.name) {
      case "status": {
        // The run is looked at when the store has answered: it may have come further.
        const summary = await this.#summaryOf(key);
        return statusOf(summary, this.#runs.get(key));
      }
      case "wait":
        return await this.#waitForEnd(key, signal);
      case "retry":
        run?.stop();
        this.#runs.delete(key);
        this.#look(key);
        return undefined;
      case "skip":
        return run?.skip(operation.step, operation.result) ?? false;
    }
  }

  /** Goes on with a workflow to which something has happened. */
  #look(key: string, look?: () => Progress): void {
    if (this.#isClosed) return;
    const run = this.#runs.get(key);
    if (run !== undefined && !run.hasFailed) return run.wake();
    run?.stop();
    this.#resting.delete(key);
    const known = look?.();
    // What is taken back must not be taken back before that is stored.
    this.#runs.set(key, new Run(this, key, known?.summary.end === undefined ? known : undefined));
  }

  /** Remembers what one waits for that has nothing else to do. */
  #rest(key: string, run: Run): void {
    this.#resting.set(key, { ...this.#viewOf(key, run), status: "waiting", ...optional("step", run.summary.waits) });
    if (this.#resting.size > WAITING_SHOWN_MAX) this.#resting.delete(this.#resting.keys().next().value!);
  }

  #viewOf(key: string, run: Run): WorkflowView {
    const { kind, ...rest } = statusOf(run.summary, run);
    return { ...rest, workflow: this.name, key, status: kind === "held" || kind === "undoing" ? kind : "running" };
  }

  #summaryOf(key: string): Promise<Summary> {
    return this.shard.send(streamOf(this.name, key), LOOK, { timeout: Infinity }) as Promise<Summary>;
  }

  async #waitForEnd(key: string, signal: AbortSignal | undefined): Promise<Summary> {
    const waiting = this.#waiting.get(key) ?? new Set();
    this.#waiting.set(key, waiting);
    for (;;) {
      // Nothing would wake it any more.
      if (this.#isClosed) throw closedError(streamOf(this.name, key), "the entities are closed");
      const { promise, resolve: wake } = Promise.withResolvers<Summary | undefined>();
      waiting.add(wake);
      const forget = signal && onAbort(signal, () => wake(undefined));
      try {
        const summary = await this.#summaryOf(key);
        if (hasEnded(summary) || signal?.aborted) return summary;
        const last = await promise;
        if (last !== undefined && hasEnded(last)) return last;
      } finally {
        forget?.();
        waiting.delete(wake);
        if (waiting.size === 0 && this.#waiting.get(key) === waiting) this.#waiting.delete(key);
      }
    }
  }
}

const LOOK = { type: "look" } as AnyMessage;

/** Whether there is something to tell whoever waits for the result. */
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
  const trouble = isOver ? undefined : run?.trouble;
  const error = (isOver ? undefined : run?.held?.message) ?? trouble?.error ?? end?.refusal?.text ?? refusal;
  return { kind, done, ...optional("step", step), ...optional("error", error), ...optional("tries", trouble?.tries) };
}

/** A field, where it has a value. */
function optional<K extends string, V>(name: K, value: V | undefined): { readonly [P in K]?: V } {
  return value === undefined ? {} : { [name]: value } as { readonly [P in K]?: V };
}
