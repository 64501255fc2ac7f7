/**
 * The workflows under test, which interpret their input, and the ledgers to which their steps write.
 * @module
 */

import { ask, type Message, type MessagesOf, Rejection } from "@cinema/cinema";
import {
  DurableMethodActor,
  type Entities,
  type Entity,
  entity,
  type StepContext,
  type Workflow,
  workflow,
  type WorkflowContext,
} from "@cinema/cinema/durable";
import type { Run } from "../world/run.ts";
import { type Action, type Job, NOTE_TYPES, type NoteType, type Setup, type Task } from "./plan.ts";
import type { Attempt, Facts, WorkflowRecord } from "./record.ts";

type Note = Message<string> & { readonly type: NoteType };

/** Lists the ids of the messages that it has handled. */
export class Ledger extends DurableMethodActor<{ ids: string[] }> {
  add({ id }: { id: string }): number {
    return this.state.ids.push(id);
  }
  async addAsync({ id }: { id: string }): Promise<number> {
    return this.state.ids.push(await id);
  }
  ids(): string[] {
    return this.state.ids;
  }
}

export const Ledgers: Entity<MessagesOf<Ledger>> = entity<Ledger>("ledger");
export const KINDS: Readonly<Record<Job["kind"], Workflow<Job, Facts, Note>>> = {
  free: workflow<Job, Facts, Note>("free"),
  queued: workflow<Job, Facts, Note>("queued"),
};
/** A scheduled workflow, which writes its time into the ledger {@linkcode TIMES}. */
export const Ticks: Workflow<void, void> = workflow<void, void>("tick");
export const TIMES = "times";
/** The ledgers of the steps, undos and tells. */
export const LEDGERS = ["x", "y", "z"] as const;

/** Hosts all kinds. Each release adds a version of the same code. */
export function hostWorkflows(entities: Entities, run: Run, record: WorkflowRecord, setup: Setup): void {
  const { idleTimeout, maxSteps, queue } = setup;
  const code = (job: Job, ctx: WorkflowContext<Job, Note>) => new Interpreter(job, ctx, run, record).play();
  const older = Array(run.release).fill(code);
  const options = { idleTimeout, maxSteps, timeout: setup.timeout ?? Infinity, strict: true, older };
  const grouped = queue.groupLimit === undefined ? queue : { ...queue, group: ({ group }: Job) => group };
  entities.host(Ledgers, () => new Ledger({ ids: [] }), { idleTimeout });
  entities.host(KINDS.free, code, options);
  entities.host(KINDS.queued, code, { ...options, queue: grouped });
  entities.host(Ticks, async (_, { tell, scheduledAt }) => {
    await tell(Ledgers, TIMES, { type: "add", id: `${scheduledAt}` });
  }, { strict: true });
}

/** One run or replay of a workflow's code. */
class Interpreter {
  readonly #job: Job;
  readonly #ctx: WorkflowContext<Job, Note>;
  readonly #run: Run;
  readonly #record: WorkflowRecord;
  readonly #facts: Record<string, string | number>;

  constructor(job: Job, ctx: WorkflowContext<Job, Note>, run: Run, record: WorkflowRecord) {
    this.#job = job;
    this.#ctx = ctx;
    this.#run = run;
    this.#record = record;
    this.#facts = { [`${ctx.key} input`]: job.start };
  }

  async play(): Promise<Facts> {
    const job = this.#job;
    for (const action of job.actions) await this.#act(action);
    if (job.repeats === 0) return this.#facts;
    await this.#ctx.step("turn", () => this.#record.learn(this.#facts));
    return await this.#ctx.again({ ...job, repeats: job.repeats - 1 });
  }

  async #act(action: Action): Promise<void> {
    const ctx = this.#ctx;
    const facts = this.#facts;
    const id = this.#idOf(action);
    switch (action.is) {
      case "step":
        return await this.#step(action);
      case "sleep":
        return await ctx.sleep(action.ms);
      case "map":
        await ctx.map(action.parts, (part) => this.#step(part));
        return;
      case "race":
        facts[id] = await ctx.race(action.parts.map((part) => () => this.#step(part).then(() => part.name)));
        return;
      case "tell":
        await ctx.tell(Ledgers, LEDGERS[1], { type: "add", id });
        facts[id] = "told";
        return;
      case "receive": {
        const note = await ctx.receive(NOTE_TYPES, { timeout: action.ms });
        facts[id] = note?.type ?? "nothing";
        if (note === undefined) return;
        this.#record.dossiers.get(ctx.key)!.seen.add(note.type);
        return ctx.reply(note, id);
      }
      case "call":
      case "start": {
        const { is, job } = action;
        const { key } = this.#record.open(id.replaceAll(" ", "/"), job, { key: ctx.key, is, id });
        if (is === "start") await ctx.start(KINDS[job.kind], key, job);
        else Object.assign(facts, await ctx.call(KINDS[job.kind], key, job, { undo: this.#undoOf(id) }));
        facts[id] = is;
      }
    }
  }

  #idOf({ name }: Action): string {
    return `${this.#ctx.key} r${this.#job.repeats} ${name}`;
  }

  async #step(task: Task): Promise<void> {
    const id = this.#idOf(task);
    const known = { ...this.#facts };
    const options = { abortOnCancel: task.abortOnCancel, backoff: () => 200 };
    this.#facts[id] = await this.#ctx.step(task.name, (step) => {
      this.#record.learn(known);
      return this.#attempt({ id, isUndo: false }, step, () => this.#work(id, task, step));
    }, task.hasUndo ? { ...options, undo: this.#undoOf(id) } : options);
  }

  #undoOf(id: string): (result: unknown, step: StepContext) => Promise<number> {
    return (result, step) =>
      this.#attempt({ id, isUndo: true, result }, step, async () => {
        await ask(step.at(Ledgers, LEDGERS[0])).add({ id: `${id} undo` });
        await this.#run.sleep(this.#run.dice.pick([0, 30]));
      });
  }

  async #attempt(about: Pick<Attempt, "id" | "isUndo" | "result">, step: StepContext, work: () => Promise<void>) {
    const { replicas, history, attempts } = this.#record;
    const { key } = this.#ctx;
    const run = this.#run;
    const attempt: Attempt = { ...about, key, run, began: replicas.tick(), idempotencyKey: step.idempotencyKey };
    const name = `${about.isUndo ? "the undo of " : ""}${about.id} as ${attempt.began} on ${run.name}`;
    attempts.push(attempt);
    history.count(about.isUndo ? "attempts of undos" : "attempts of steps");
    history.note(key, `starts ${name}`);
    try {
      await work();
      attempt.hasSucceeded = true;
      return attempt.began;
    } finally {
      attempt.ended = replicas.tick();
      history.note(key, `${attempt.hasSucceeded ? "ends" : "fails"} ${name}`);
    }
  }

  /** The steps ignore their signals, so their attempts can overlap. */
  async #work(id: string, { ms, failures, sends, saves, isRejected }: Task, step: StepContext): Promise<void> {
    const isFailing = step.attempt <= failures;
    for (let index = saves ? step.saved as number ?? 0 : 0; index < sends; index++) {
      const ledger = ask(step.at(Ledgers, LEDGERS[(id.length + Math.floor(index / 2)) % LEDGERS.length]!));
      const message = { id: `${id} #${index}` };
      this.#record.learnReply(message.id, await (id.length % 2 === 0 ? ledger.add(message) : ledger.addAsync(message)));
      if (isFailing && index === 1 && ms < 300) throw new Error("Flaky");
      if (saves && index % 2 === 0) await step.save(index + 1);
      await this.#run.sleep(ms / 4);
    }
    await this.#run.sleep(ms);
    if (isRejected) throw new Rejection("No");
    if (isFailing) throw new Error("Flaky");
  }
}
