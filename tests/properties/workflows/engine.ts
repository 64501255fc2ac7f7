/**
 * Runs a program as a workflow, in processes that are killed, against services that outlive them.
 * @module
 */

import { ActorSystem, type Message, Rejection } from "../../../mod.ts";
import { DurableActor, Entities, entity, type MemoryStore, workflow } from "../../../src/durable/mod.ts";
import type { StepContext, WorkflowCode, WorkflowContext, WorkflowStatus } from "../../../src/durable/mod.ts";
import { KillableProcess } from "../../../src/testing/killable_process.ts";
import { ManualClock } from "../../../src/testing/spi.ts";
import { AuditedStore } from "../../support/audited.ts";
import type { Effect } from "./plain.ts";
import {
  ADMISSION,
  type Call,
  durationOf,
  postponed,
  refusalOf,
  run,
  type Scenario,
  START,
  timed,
  type Topic,
} from "./program.ts";

interface Note extends Message {
  readonly type: Topic;
  readonly n: number;
}
interface Book extends Message {
  readonly type: "book";
  readonly id: string;
  readonly amount: number;
  readonly stamp: number;
}
interface Balances extends Message<Record<string, number>> {
  readonly type: "balances";
}

/** The key of the workflow that has the only slot of the queue until `ADMISSION`. */
const AHEAD = "ahead";

const Programs = workflow<void, string, Note>("program");
const Children = workflow<Call, string>("child");
const Ledgers = entity<Book | Balances>("ledger");

class Ledger extends DurableActor<Book | Balances, { balances: Record<string, number> }> {
  book({ id, amount }: Book): void {
    this.state.balances[id] = (this.state.balances[id] ?? 0) + amount;
  }
  balances(): Record<string, number> {
    return this.state.balances;
  }
}

/** What the service knows of a step. */
export interface Served extends Effect {
  readonly call: Call;
  readonly key: string;
  tries: number;
  answerAt: number;
  /** When a try last got its answer. That is after `answerAt` if it had to wait for a permit. */
  answeredAt?: number;
  /** Its place among the undone steps. */
  undone?: number;
  undoneAt?: number;
  /** Whether the timeout or the return has given it up, so that it was undone without a result. */
  isGivenUp?: boolean;
}

/** Whether a step has an effect. One that is refused has none. */
export function hasEffect({ step: { outcome } }: Call): boolean {
  return !outcome.startsWith("refused");
}

/** One run of a scenario, and what came of it. */
export class EngineRun {
  status!: WorkflowStatus;
  /** What `result()` gives, if the workflow has ended. */
  result: { readonly value: string } | { readonly error: unknown } | undefined;
  readonly served: Map<string, Served> = new Map();
  balances: Record<string, number> = {};
  processes = 0;
  /** Collected, because a step that throws would only be retried. */
  readonly faults: string[] = [];
  /** The `timeout` of the kind. */
  readonly timeoutMs: number;
  readonly #scenario: Scenario;
  readonly #clock: ManualClock = new ManualClock(START);
  readonly #store: MemoryStore;
  /** The client's requests that have no answer. It repeats them after a kill. */
  readonly #requests: Set<(entities: Entities) => Promise<unknown>> = new Set();
  #process!: KillableProcess;
  #entities!: Entities;
  #kills: readonly number[];
  #points = 0;
  #undos = 0;
  #sent = 0;

  private constructor(scenario: Scenario, cancelAt: number | undefined) {
    const isTimeout = timed(scenario.incidents).some(({ is, at }) => is === "timeout" && at === cancelAt);
    this.timeoutMs = isTimeout ? cancelAt! - (scenario.queued === null ? START : ADMISSION) : Infinity;
    this.#scenario = scenario;
    this.#kills = scenario.kills;
    this.#store = new AuditedStore({ forgets: scenario.forgets });
  }

  /** Of the scenario's cancels and timeouts, only the one at `cancelAt` happens. */
  static async of(scenario: Scenario, cancelAt: number | undefined): Promise<EngineRun> {
    const engine = new EngineRun(scenario, cancelAt);
    await engine.#play(cancelAt);
    return engine;
  }

  async #play(cancelAt: number | undefined): Promise<void> {
    await this.#boot();
    const { queued } = this.#scenario;
    for (const key of queued === null ? ["a"] : [AHEAD, "a"]) {
      this.#request((entities) => entities.at(Programs, key).start());
      await this.#runUntil(START);
    }
    for (const topic of queued ?? []) this.#send(topic);
    for (const incident of timed(this.#scenario.incidents)) {
      await this.#runUntil(incident.at);
      if (incident.is === "send") this.#send(incident.topic);
      if (incident.is === "cancel" && incident.at === cancelAt) {
        this.#request((entities) => entities.at(Programs, "a").cancel("Not wanted"));
      }
      if (incident.is === "pause") await this.#pause(incident.until, incident.topics);
      if (incident.is !== "downtime") continue;
      this.#process.kill();
      for (const served of this.served.values()) {
        if (served.answerAt > incident.at) served.answerAt = postponed(served.id, served.answerAt, incident.until);
      }
      await this.#clock.advance(incident.until - incident.at);
      await this.#boot();
      for (const topic of incident.topics) this.#send(topic);
    }
    await this.#runUntil(this.#clock.now() + 10 * 86_400_000);
    this.#kills = [];
    const program = this.#entities.at(Programs, "a");
    program.result().then((value) => this.result = { value }, (error) => this.result = { error });
    this.status = await program.status();
    this.balances = await this.#entities.at(Ledgers, "a").send({ type: "balances" });
    await this.#clock.settle();
    if (this.#requests.size > 0) this.faults.push("A request has no answer");
    this.#process.kill();
  }

  async #pause(until: number, topics: readonly Topic[]): Promise<void> {
    this.#request((entities) => entities.at(Programs, "a").pause());
    await this.#runUntil(until);
    for (const topic of topics) this.#send(topic);
    await this.#runUntil(until);
    this.#request((entities) => entities.at(Programs, "a").resume());
  }

  /** Advances the time, and replaces a killed process at once. */
  async #runUntil(time: number): Promise<void> {
    await this.#clock.settle();
    while (this.#process.isDead || this.#clock.now() < time) {
      if (this.#process.isDead) await this.#boot().then(() => this.#clock.settle());
      else await this.#clock.advance(Math.min(time, this.#process.nextTimerAt) - this.#clock.now());
    }
  }

  async #boot(): Promise<void> {
    const process = new KillableProcess(this.#clock, this.#store, () => this.#kills.includes(++this.#points));
    const system = new ActorSystem({ clock: process, onUnobservedFailure: () => {} });
    this.#process = process;
    this.processes++;
    this.#entities = await Entities.open(system, { store: process.store });
    this.#entities.host(Ledgers, () => new Ledger({ balances: {} }));
    this.#entities.host(Programs, this.#codeIn(process), {
      maxSteps: this.#scenario.maxSteps,
      timeout: this.timeoutMs,
      queue: this.#scenario.queued === null ? undefined : { limit: 1 },
    });
    this.#entities.host(Children, (call, ctx) => this.#step(call, ctx, process));
    for (const request of this.#requests) this.#request(request);
  }

  #send(type: Topic): void {
    const n = this.#sent++;
    this.#request((entities) => entities.at(Programs, "a", { idempotencyKey: `${n}` }).send({ type, n }));
  }

  #request(request: (entities: Entities) => Promise<unknown>): void {
    this.#requests.add(request);
    request(this.#entities).catch((error) => error instanceof Rejection || this.faults.push(`${error}`))
      .then(() => this.#requests.delete(request));
  }

  #codeIn(process: KillableProcess): WorkflowCode<void, string, Note> {
    return async (_, ctx) => {
      const { sleep, sleepUntil, receive } = ctx;
      if (ctx.key === AHEAD) return await sleepUntil(ADMISSION).then(() => "");
      const value = await run(this.#scenario.program, {
        sleep,
        sleepUntil,
        receive: (topics, timeout = Infinity) =>
          receive(topics.length === 1 ? topics[0]! : topics as never, { timeout }),
        step: (call) => this.#step(call, ctx, process),
      });
      return JSON.stringify(value);
    };
  }

  #step(call: Call, ctx: Pick<WorkflowContext<never>, "step" | "call">, process: KillableProcess): Promise<string> {
    const { depth, books, outcome, hasUndo } = call.step;
    const undo = hasUndo && { undo: (result: unknown, ctx: StepContext) => this.#undo(call, result, ctx, process) };
    // A child has permits of its own, and does not hold its parent.
    if (depth > 0 && this.#scenario.maxSteps === 100 && books !== "stamped") {
      const inner = { ...call, step: { ...call.step, depth: depth - 1 } };
      return ctx.call(Children, `${depth} ${call.id}`, inner, { ...undo });
    }
    return ctx.step<string>(call.name, (ctx) => this.#serve(call, ctx, process), {
      timeout: Infinity,
      tries: outcome === "lost" ? 1 : Infinity,
      ...undo,
    });
  }

  /** A try of a step. The service has its effect at the first call, and answers all calls at the same time. */
  #serve(call: Call, { idempotencyKey: key, at }: StepContext, process: KillableProcess): string | Promise<string> {
    if (process.isDead) return new Promise(() => {});
    const { id, input, step: { minutes, outcome, books } } = call;
    const now = process.now();
    const served = this.served.get(id) ??
      { id, input, at: now, call, key, tries: 0, answerAt: now + durationOf(id, minutes) };
    this.served.set(id, served);
    if (served.key !== key || served.input !== input) this.faults.push(`${id} was repeated with another key or input`);
    if (served.undone !== undefined) this.faults.push(`${id} ran after its undo`);
    const tries = ++served.tries;
    const answer = (): string => {
      served.answeredAt = process.now();
      if (outcome === "ok" || outcome === "flaky") return `result of ${id}`;
      throw outcome === "lost" ? new Error("No answer") : refusalOf(outcome, id);
    };
    const isBooking = books !== "no" && hasEffect(call);
    if (minutes === 0 && !isBooking) return answer();
    return (async () => {
      const stamp = books === "stamped" ? tries : 0;
      if (isBooking) await at(Ledgers, "a").send({ type: "book", id, amount: 1, stamp });
      if (outcome === "flaky" && minutes > 0 && tries <= 2) throw new Error("503");
      if (served.answerAt > now) await new Promise<void>((resolve) => process.schedule(served.answerAt - now, resolve));
      return answer();
    })();
  }

  async #undo(call: Call, result: unknown, { at }: StepContext, process: KillableProcess): Promise<void> {
    if (process.isDead) await new Promise(() => {});
    const { id, step: { outcome, books } } = call;
    const served = this.served.get(id);
    // After the timeout or the return, a step that has failed or was interrupted is not tried again.
    const isGivenUp = result === undefined && (outcome === "flaky" || this.processes > 1);
    if (isGivenUp && (served === undefined || !hasEffect(call))) return;
    if (served === undefined || !hasEffect(call)) return void this.faults.push(`${id} was undone, but had no effect`);
    served.isGivenUp = isGivenUp;
    if (!isGivenUp && result !== (outcome === "lost" ? undefined : `result of ${id}`)) {
      this.faults.push(`${id} was undone with ${result}`);
    }
    served.undoneAt ??= process.now();
    served.undone ??= this.#undos++;
    if (books !== "no") await at(Ledgers, "a").send({ type: "book", id, amount: -1, stamp: 0 });
  }
}
