/**
 * The actors that do a program's tasks.
 * @module
 */

import { type AddrOf, ask, type ContextOf, LateReply, type MessagesOf, MethodActor, replyStream } from "@cinema/cinema";
import {
  type DurableContextOf,
  DurableMethodActor,
  type Entity,
  entity,
  type Workflow,
  workflow,
} from "@cinema/cinema/durable";
import type { App } from "./app.ts";
import { nameOf, type Service, serviceOf, type Task } from "./program.ts";

export const Ledgers: Entity<MessagesOf<Ledger>> = entity<Ledger>("ledger");
export const Feeds: Entity<MessagesOf<Feed>> = entity<Feed>("feed");
export const Jobs: Workflow<number, string[]> = workflow("job");
export const LongJobs: Workflow<number, void> = workflow("long");

export function workersOf(serviceId: number): Entity<MessagesOf<Worker>> {
  return entity<Worker>(`kind${serviceId}`);
}

export function ledgersOf(serviceId: number): Entity<MessagesOf<Ledger>> {
  return entity<Ledger>(`kind${serviceId}`);
}

/** An actor in memory: an ordinary one, a child, a member of a pool, or a key. */
export class Worker extends MethodActor {
  readonly total: string[];
  readonly #app: App;
  readonly #service: Service;
  /** The task that it does in `started`. */
  readonly #job: Task | undefined;

  constructor(app: App, service: Service, { total = [], job }: { total?: string[] | undefined; job?: Task } = {}) {
    super();
    this.total = total;
    this.#app = app;
    this.#service = service;
    this.#job = job;
  }

  override async started(): Promise<void> {
    if (this.#job !== undefined) {
      await this.#app.sleep(this.#job.ms);
      await this.#app.finish(this.#job, this.total);
    } else if (this.#service.startMs > 0) await this.#app.sleep(this.#service.startMs);
  }

  run({ id }: { id: number }, ctx: ContextOf<Worker>): string | Promise<string> | LateReply<string> {
    const app = this.#app;
    const task = app.task(id);
    if (task.style === "pipe") {
      ctx.pipeToSelf(app.sleep(task.ms), () => ({ type: "piped", id }));
      return "begun";
    }
    if (task.style === "started") {
      ctx.spawnChild(() => new Worker(app, { ...this.#service, hookMs: 0 }, { job: task }));
      return "begun";
    }
    if (task.style === "concurrent") {
      return ctx.concurrently((signal) => app.work(task, signal).then(() => app.finish(task, this.total)));
    }
    const answer = app.work(task, ctx.signal).then(() => app.finish(task, this.total));
    if (task.style !== "late") return answer;
    const reply = new LateReply<string>();
    answer.then((text) => reply.resolve(text));
    return reply;
  }

  async piped({ id }: { id: number }): Promise<void> {
    await this.#app.finish(this.#app.task(id), this.total);
  }

  stream({ id }: { id: number }, ctx: ContextOf<Worker>): ReadableStream<string> {
    const app = this.#app;
    const task = app.task(id);
    const { total } = this;
    return replyStream(ctx, async function* () {
      for (const chunk of "abcd") yield await app.sleep(task.ms / 4).then(() => chunk);
      yield await app.finish(task, total);
    });
  }

  hold({ key }: { key: string }): void {
    const { records } = this.#app;
    records.mark(this.total, nameOf(records.program, { to: this.#service.id, key }), 0);
  }

  override async stopped(ctx: ContextOf<Worker>): Promise<void> {
    const { records, records: { program }, entities, host } = this.#app;
    const { kind, hook, hookMs } = this.#service;
    // While other nodes stay, `handover` must carry the total.
    if (ctx.stopReason === "moved" && program.topology === "handover" && !records.isOver) return;
    if (hookMs > 0) await this.#app.sleep(hookMs);
    if (hook !== "report") {
      const saved = ask(entities.at(Ledgers, "saved")).save({ marks: this.total });
      return void await saved.catch((error) => records.errors.push(`save: ${error}`));
    }
    // A key's report replaces its last one, as a save would. Without `handover`, each host starts the key afresh.
    const isKey = kind === "keyed" && this.#job === undefined;
    records.reported.set(isKey ? `${ctx.id} ${program.hasStore && host}` : this, [...this.total]);
  }
}

export class Parent extends MethodActor {
  hire({ make }: { make: () => Worker }, ctx: ContextOf<Parent>): AddrOf<Worker> {
    return ctx.spawnChild(make);
  }
}

export class Ledger extends DurableMethodActor<{ total: string[] }> {
  readonly #app: App;

  constructor(app: App) {
    super({ total: [] });
    this.#app = app;
  }

  async run({ id }: { id: number }, ctx: DurableContextOf<Ledger>): Promise<string> {
    const app = this.#app;
    await app.work(app.task(id), ctx.signal);
    // As the manual teaches, a durable actor's tells to other entities are stored with its turn.
    return await app.finish(app.task(id), this.state.total, async (call) => {
      const { id, to, key, how, times } = call;
      if (how === "ask" || app.isLocal(call)) return await app.send(call);
      if (serviceOf(app.records.program, call).kind === "workflow") ctx.start(Jobs, `${id}`, id);
      else for (let n = 0; n < times; n++) ctx.tell(workersOf(to), key, { type: "run", id });
      return "sent";
    });
  }

  save({ marks }: { marks: string[] }): string[] {
    this.state.total.push(...marks);
    return [...this.state.total];
  }
}

/** Serves work that never ends, and that no result depends on. */
export class Feed extends MethodActor {
  readonly #app: App;

  constructor(app: App) {
    super();
    this.#app = app;
  }

  poll(_: object, ctx: ContextOf<Feed>): LateReply<void> {
    const reply = new LateReply<void>();
    const end = () => reply.resolve();
    this.#idle(ctx).then(end, end);
    return reply;
  }

  subscription(_: object, ctx: ContextOf<Feed>): ReadableStream<void> {
    const idle = () => this.#idle(ctx);
    return replyStream(ctx, async function* () {
      yield await idle();
    });
  }

  #idle(ctx: ContextOf<Feed>): Promise<void> {
    return this.#app.idle(this.#app.records.program.usesStopping ? ctx.stopping : undefined);
  }
}
