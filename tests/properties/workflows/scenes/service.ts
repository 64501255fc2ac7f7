/**
 * The program of a scene: its kinds, and the code that carries out a job and notes what it does.
 * @module
 */

import { type Message, Rejection } from "../../../../mod.ts";
import { Collection, DurableActor, entity, workflow } from "../../../../src/durable/mod.ts";
import type { DurableContext, Entities, Entity, StepContext, Workflow } from "../../../../src/durable/mod.ts";
import type { WorkflowContext } from "../../../../src/durable/mod.ts";
import type { KillableProcess } from "../../../../src/testing/killable_process.ts";
import { durationOf, MINUTE } from "../program.ts";
import { type Action, type Job, type KindName, KINDS, type Scene, type Step } from "./scene.ts";

type Note = Message<string> & { readonly type: "note" };
type Context = WorkflowContext<Job, Note>;

export const WORKFLOWS: Readonly<Record<KindName, Workflow<Job, string, Note>>> = {
  order: workflow<Job, string, Note>("order"),
  part: workflow<Job, string, Note>("part"),
};

type Book = Message<number> & { readonly type: "book"; readonly text: string };
type Remind = Message & { readonly type: "remind"; readonly key: string };
type Launch = Message & { readonly type: "launch"; readonly key: string; readonly job: Job };
type LedgerMessage = Book | Remind | Launch | Message & { readonly type: "close" };
export const Ledgers: Entity<LedgerMessage> = entity<LedgerMessage>("ledger");

class Ledger extends DurableActor<LedgerMessage, { count: number }> {
  readonly lines = new Collection<number, string>(this, "lines");

  book({ text }: Book): number {
    this.lines.set(++this.state.count, text);
    return this.state.count;
  }
  remind({ key }: Remind, ctx: DurableContext<LedgerMessage>): void {
    ctx.runLater(7 * MINUTE, { type: "book", text: `reminded of ${key}` });
    ctx.tell(WORKFLOWS.order, key, { type: "note" });
  }
  launch({ key, job }: Launch, ctx: DurableContext<LedgerMessage>): void {
    ctx.start(WORKFLOWS[job.kind], key, job);
  }
  close(_: unknown, ctx: DurableContext<LedgerMessage>): void {
    ctx.delete();
  }
}

/** One attempt of a step or its undo. */
export interface Attempt {
  readonly key: string;
  readonly name: string;
  readonly step: Step;
  readonly isUndo: boolean;
  readonly isCleanUp: boolean;
  readonly idempotencyKey: string;
  /** The argument of an undo. */
  readonly result?: unknown;
}

/** What the code has seen of a workflow. */
export interface Seen {
  /** When its code first ran. */
  readonly beganAt: number;
  hasReturned: boolean;
  /** What its steps and calls have returned to its latest replay, by their names. */
  readonly results: Map<string, unknown>;
}

/** How a child came to be. */
export interface Origin {
  readonly parent: string;
  readonly action: Action & { readonly is: "call" | "start" };
}

/** The key of the n-th workflow that the operator starts. */
export const rootKey = (n: number): string => `w${n}`;

/** What a step or a workflow returns. */
export const resultOf = (key: string, name = "all"): string => `${name} of ${key}`;

/** A timeout in ms. No request comes at the instant at which it ends. */
export const timeoutOf = (minutes: number | null): number => minutes === null ? Infinity : minutes * MINUTE + 500;

const QUICK: Step = { is: "step", minutes: 0, outcome: "ok", undo: "ok", abortOnCancel: false };

/** A step that keeps failing makes few attempts, and its long waits are stored. */
const backoff = (attempt: number): number | undefined => attempt < 3 ? undefined : 3 ** (attempt - 2) * MINUTE;

/** Hosts the kinds in one process after another. What it notes outlives them. Keys are unique across the kinds. */
export class Service {
  /** The attempts that have begun, until the caller takes them. */
  readonly attempts: Attempt[] = [];
  /** The attempts that are running in the current process. */
  running: Set<Attempt> = new Set();
  readonly seen: Map<string, Seen> = new Map();
  readonly origins: Map<string, Origin> = new Map();
  /** The key and the name of each action that `race` has run. It is undone if it loses. */
  readonly racing: Set<string> = new Set();
  readonly #kinds: Scene["kinds"];

  constructor(kinds: Scene["kinds"]) {
    this.#kinds = kinds;
  }

  host(entities: Entities, process: KillableProcess): void {
    this.running = new Set();
    entities.host(Ledgers, () => new Ledger({ count: 0 }));
    for (const kind of KINDS) {
      const { timeoutMinutes, queue, idleTimeout, keepMinutes, rerun, delayMinutes } = this.#kinds[kind];
      entities.host(WORKFLOWS[kind], (job, ctx) => this.#run(job, ctx, process), {
        idleTimeout,
        rerun: rerun ?? undefined,
        delay: delayMinutes === null ? undefined : delayMinutes * MINUTE,
        timeout: timeoutOf(timeoutMinutes),
        keep: keepMinutes === null ? undefined : keepMinutes * MINUTE,
        queue: queue === null ? undefined : { ...queue, group: (job) => job.group, priority: (job) => job.priority },
      });
    }
  }

  async #run(job: Job, ctx: Context, process: KillableProcess): Promise<string> {
    if (process.isDead) await new Promise(() => {});
    const seen = this.seen.get(ctx.key) ?? { beganAt: process.now(), hasReturned: false, results: new Map() };
    this.seen.set(ctx.key, seen);
    seen.results.clear();
    // A name begins with the number of rounds that are left, so that it is unique within its workflow.
    for (const [n, action] of job.actions.entries()) await this.#act(action, `${job.repeats}.${n}`, ctx, process);
    if (job.repeats > 0) return await ctx.again({ ...job, repeats: job.repeats - 1 });
    seen.hasReturned = true;
    return resultOf(ctx.key);
  }

  async #act(action: Action, name: string, ctx: Context, process: KillableProcess): Promise<unknown> {
    const { key } = ctx;
    const act = (inner: Action, n: number) => this.#act(inner, `${name}.${n}`, ctx, process);
    const note = (result: unknown) => this.seen.get(key)!.results.set(name, result);
    switch (action.is) {
      case "step":
        return note(await this.#step({ key, name, step: action, isCleanUp: false }, ctx, process));
      case "sleep":
        return await ctx.sleep(durationOf(name, action.minutes!));
      case "receive": {
        const timeout = action.minutes === null ? Infinity : durationOf(name, action.minutes);
        const message = await ctx.receive("note", { timeout });
        return message && ctx.reply(message, name);
      }
      case "refuse":
        throw new Rejection("The code refuses");
      case "bug":
        throw new TypeError("A bug");
      case "all":
        return await Promise.all(action.parts.map(act));
      case "race":
        return await ctx.race(
          action.parts.map((part, n) => () => (this.racing.add(`${key} ${name}.${n}`), act(part, n))),
        );
      case "catch":
        return await act(action.body, 0).catch((error) => error instanceof Rejection || Promise.reject(error));
      case "finally":
        try {
          return await act(action.body, 0);
        } finally {
          await ctx.shield(() => this.#step({ key, name, step: action.cleanUp, isCleanUp: true }, ctx, process));
        }
      case "call":
      case "start": {
        const [kind, child] = [WORKFLOWS[action.job.kind], `${key}/${name}`];
        this.origins.set(child, { parent: key, action });
        if (action.is === "start") return await ctx.start(kind, child, action.job);
        const undo = action.hasUndo ? this.#undoOf({ key, name, step: QUICK, isCleanUp: false }, process) : undefined;
        return note(await ctx.call(kind, child, action.job, { undo, timeout: timeoutOf(action.timeoutMinutes) }));
      }
      default:
        return await actWidely(action, name, ctx);
    }
  }

  #step(task: Task, ctx: Context, process: KillableProcess): Promise<string> {
    const { key, name, step: { outcome, undo, abortOnCancel } } = task;
    return ctx.step<string>(name, async (ctx) => {
      await this.#attempt({ ...task, isUndo: false, idempotencyKey: ctx.idempotencyKey }, ctx, process);
      if (outcome === "refused") throw new Rejection("The service refuses");
      if (outcome === "ok" || (outcome === "flaky" && ctx.attempt > 2)) return resultOf(key, name);
      throw new Error("No answer");
    }, {
      timeout: Infinity,
      tries: outcome === "lost" ? 2 : Infinity,
      backoff,
      abortOnCancel,
      ...undo !== "none" && { undo: this.#undoOf(task, process) },
    });
  }

  #undoOf(task: Task, process: KillableProcess): (result: unknown, ctx: StepContext) => Promise<void> {
    return async (result, ctx) => {
      await this.#attempt({ ...task, isUndo: true, idempotencyKey: ctx.idempotencyKey, result }, ctx, process);
      if (task.step.undo === "refused") throw new Rejection("The service refuses the undo");
      if (task.step.undo === "flaky" && ctx.attempt <= 2) throw new Error("No answer");
    };
  }

  /** Notes an attempt, and lets its time pass. */
  async #attempt(attempt: Attempt, { signal }: StepContext, process: KillableProcess): Promise<void> {
    if (process.isDead) await new Promise(() => {});
    this.attempts.push(attempt);
    const ms = durationOf(attempt.key + attempt.name, attempt.step.minutes);
    if (ms === 0) return;
    const { running } = this;
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const timer = process.schedule(ms, resolve);
    signal.addEventListener("abort", () => reject(signal.reason));
    running.add(attempt);
    try {
      await promise;
    } finally {
      timer.cancel();
      running.delete(attempt);
    }
  }
}

type Task = Omit<Attempt, "isUndo" | "idempotencyKey">;

/** The actions that only wide scenes have. */
function actWidely({ is, root }: Extract<Action, { root: number }>, name: string, ctx: Context): unknown {
  const other = rootKey(root);
  switch (is) {
    case "tell":
      return ctx.tell(WORKFLOWS.order, other, { type: "note" });
    case "cancel":
      return ctx.cancel(WORKFLOWS.order, other, "Cancelled by a workflow");
    case "join": {
      const job: Job = { kind: "part", group: "x", priority: 0, actions: [{ ...QUICK, minutes: 8 }], repeats: 0 };
      return ctx.call(WORKFLOWS.part, `shared ${root % 2}`, job);
    }
    case "label":
      ctx.show({ name });
      return ctx.tag({ other });
    case "book":
      return ctx.step(name, ({ at }) => at(Ledgers, `${root % 2}`).send({ type: "book", text: name }));
    case "save":
      return ctx.step(name, async ({ save, saved }) => {
        if (saved !== undefined) return;
        await save(name);
        throw new Error("No answer");
      });
    case "output":
      return ctx.step(name, ({ output }) => ReadableStream.from([name, other]).pipeTo(output, { preventClose: true }));
  }
}
