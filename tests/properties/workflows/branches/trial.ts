/**
 * Runs a program with branches as a workflow, in processes that are killed, against a service that outlives them.
 * @module
 */

import { ActorSystem, Rejection } from "../../../../mod.ts";
import { Entities, type MemoryStore, workflow } from "../../../../src/durable/mod.ts";
import type { StepContext, WorkflowContext, WorkflowStatus } from "../../../../src/durable/mod.ts";
import { KillableProcess } from "../../../../src/testing/killable_process.ts";
import { ManualClock, SeededRandom } from "../../../../src/testing/spi.ts";
import { AuditedStore } from "../../../support/audited.ts";
import { MINUTE, START } from "../program.ts";
import { type Call, Execution, type Incident, msOf, type Note, type Scenario } from "./program.ts";

const Programs = workflow<number, number, Note>("program");
const Children = workflow<Call, string>("child");

/** What the service knows of a step. Unless it is refused, it has its effect at the first try. */
export interface Served {
  readonly call: Call;
  readonly key: string;
  readonly at: number;
  tries: number;
  lastTryAt: number;
  undoBegunAt?: number;
  undoneAt?: number;
}

type Request = (entities: Entities) => Promise<unknown>;

/** One run of a scenario, and what came of it. */
export class Trial {
  readonly scenario: Scenario;
  status!: WorkflowStatus;
  result: number | undefined;
  /** Of each round, the execution that has run last. The original outlives a copy that looks for a missing await. */
  readonly rounds: Execution[] = [];
  readonly served: Map<string, Served> = new Map();
  /** The numbers of the messages that `send` has accepted. */
  readonly accepted: number[] = [];
  /** When a cancel was accepted. */
  cancelledAt = Infinity as number;
  /** Whether it was held for a dropped step. The calls that the code has made beside that step were not stored. */
  wasHeld = false;
  readonly timeoutMs: number;
  /** Whether steps may be interrupted, so that the engine cannot know which of them have begun. */
  readonly isInterrupted: boolean;
  /** How many kill points it has passed: one before and one after each commit. */
  points = 0;
  /** Collected, because a step that throws would only be retried. */
  readonly faults: string[] = [];
  readonly #incidents: readonly { readonly is: Incident["is"]; readonly at: number }[];
  readonly #clock: ManualClock = new ManualClock(START);
  readonly #store: MemoryStore;
  /** The client's requests that have no answer. It repeats them after a kill. */
  readonly #requests: Set<Request> = new Set();
  #killAt: number | undefined;
  #process!: KillableProcess;
  #entities!: Entities;

  private constructor(scenario: Scenario, killAt: number | undefined) {
    let at = START;
    const gapMs = (after: number) => scenario.hasTies ? after * MINUTE : after * MINUTE + 7_001;
    this.#incidents = scenario.incidents.map(({ is, after }) => ({ is, at: at += gapMs(after) }));
    this.timeoutMs = (this.#incidents.find(({ is, at }) => is === "timeout" && at > START)?.at ?? Infinity) - START;
    this.scenario = scenario;
    this.#killAt = killAt;
    this.isInterrupted = killAt !== undefined || scenario.incidents.some(({ is }) => is === "retry");
    this.#store = new AuditedStore({ forgets: scenario.forgets });
  }

  /** The platform's random numbers come from the seed meanwhile, so that a failure can be shrunk. */
  static async of(scenario: Scenario, killAt?: number): Promise<Trial> {
    const trial = new Trial(scenario, killAt);
    const [{ random }, seeded] = [Math, new SeededRandom(scenario.seed)];
    Math.random = () => seeded.next();
    try {
      await trial.#play();
    } finally {
      Math.random = random;
    }
    return trial;
  }

  async #play(): Promise<void> {
    await this.#boot();
    this.#request((entities) => entities.at(Programs, "a").start(0));
    let sent = 0;
    for (const { is, at } of this.#incidents) {
      await this.#runUntil(at);
      if (is === "send") this.#send(sent++);
      else if (is === "cancel") this.#request((entities) => this.#cancel(entities));
      else if (is !== "timeout") this.#request((entities) => entities.at(Programs, "a")[is]());
    }
    await this.#runUntil(this.#clock.now() + 5 * MINUTE);
    this.#request((entities) => entities.at(Programs, "a").resume());
    await this.#runUntil(this.#clock.now() + 86_400_000);
    this.#killAt = undefined;
    await this.#cancelIfHeld();
    const { points } = this;
    const program = this.#entities.at(Programs, "a");
    this.status = await program.status();
    if (this.status.kind === "done") this.result = await program.result();
    if (this.#requests.size > 0) this.faults.push("A request has no answer");
    this.#process.kill();
    this.points = points;
  }

  /** Code that forgets a part may be held for dropping its step. A cancel must then end the workflow. */
  async #cancelIfHeld(): Promise<void> {
    const { kind, error } = await this.#entities.at(Programs, "a").status();
    if (kind !== "held" || !JSON.stringify(this.scenario).includes('"forget"')) return;
    if (!error!.startsWith("its code has ended without awaiting the part")) return;
    this.wasHeld = true;
    this.#request((entities) => this.#cancel(entities));
    await this.#runUntil(this.#clock.now() + 86_400_000);
  }

  /** Advances the time, and replaces a killed process after the downtime. */
  async #runUntil(time: number): Promise<void> {
    await this.#clock.settle();
    while (this.#process.isDead || this.#clock.now() < time) {
      if (this.#process.isDead) {
        await this.#clock.advance(this.scenario.downtime * MINUTE);
        await this.#boot();
        await this.#clock.settle();
      } else await this.#clock.advance(Math.min(time, this.#process.nextTimerAt) - this.#clock.now());
    }
  }

  async #boot(): Promise<void> {
    const process = this.#process = new KillableProcess(this.#clock, this.#store, () => ++this.points === this.#killAt);
    const system = new ActorSystem({ clock: process, onUnobservedFailure: () => {} });
    const { scenario } = this;
    this.#entities = await Entities.open(system, { store: process.store });
    this.#entities.host(Programs, (round, ctx) => {
      const step = (call: Call) => this.#step(call, ctx, process);
      const execution: Execution = new Execution(scenario, ctx, step, () => this.rounds[round] = execution);
      return execution.main(round);
    }, { maxSteps: scenario.maxSteps, timeout: this.timeoutMs });
    this.#entities.host(Children, async (call, ctx) => {
      await ctx.sleep(msOf(scenario, call.id, call.step.minutes % 2));
      return await this.#step(call, ctx, process);
    });
    for (const request of this.#requests) this.#request(request);
  }

  #send(n: number): void {
    this.#request(async (entities) => {
      await entities.at(Programs, "a", { idempotencyKey: `${n}` }).send({ type: "note", n });
      this.accepted.push(n);
    });
  }

  async #cancel(entities: Entities): Promise<void> {
    if (await entities.at(Programs, "a").cancel()) this.cancelledAt = Math.min(this.cancelledAt, this.#clock.now());
  }

  #request(request: Request): void {
    this.#requests.add(request);
    request(this.#entities).catch((error) => error instanceof Rejection || this.faults.push(`${error}`))
      .then(() => this.#requests.delete(request));
  }

  #step(call: Call, ctx: Pick<WorkflowContext<never>, "step" | "call">, process: KillableProcess): Promise<string> {
    const { id, step } = call;
    const undo = step.hasUndo && { undo: (result: unknown) => this.#undo(id, result, process) };
    if (step.isCalled) return ctx.call(Children, id, { ...call, step: { ...step, isCalled: false } }, { ...undo });
    // Steps share their names, as those of a helper do.
    return ctx.step<string>("serve", (ctx) => this.#serve(call, ctx, process), {
      timeout: Infinity,
      tries: step.outcome === "lost" ? 1 : Infinity,
      abortOnCancel: step.abortOnCancel,
      ...undo,
    });
  }

  async #serve(call: Call, { idempotencyKey: key, signal }: StepContext, process: KillableProcess): Promise<string> {
    if (process.isDead) await new Promise(() => {});
    const { id, input, step: { minutes, outcome } } = call;
    const now = process.now();
    const served = this.served.get(id) ?? { call, key, at: now, tries: 0, lastTryAt: now };
    this.served.set(id, served);
    served.lastTryAt = now;
    if (served.key !== key || served.call.input !== input) {
      this.faults.push(`${id} was repeated with another key or input`);
    }
    if (served.undoBegunAt !== undefined) this.faults.push(`${id} ran after its undo`);
    if (++served.tries <= 2 && outcome === "flaky") throw new Error("503");
    await waitUntil(process, served.at + msOf(this.scenario, id, minutes), signal);
    if (outcome === "lost") throw new Error("No answer");
    if (outcome === "refused") throw new Rejection("No money");
    return `result of ${id}`;
  }

  /** A step that was given up is undone without a result, and may not have reached the service. */
  async #undo(id: string, result: unknown, process: KillableProcess): Promise<void> {
    if (process.isDead) await new Promise(() => {});
    const served = this.served.get(id);
    if (result !== undefined && result !== `result of ${id}`) this.faults.push(`${id} was undone with ${result}`);
    if (served === undefined) return void (result === undefined || this.faults.push(`${id} was undone, but never ran`));
    served.undoBegunAt ??= process.now();
    // It takes a while, so that what does not wait for it shows.
    await waitUntil(process, served.undoBegunAt + msOf(this.scenario, id, 1));
    served.undoneAt ??= process.now();
  }
}

async function waitUntil(process: KillableProcess, time: number, signal?: AbortSignal): Promise<void> {
  if (time <= process.now()) return;
  await new Promise<void>((resolve, reject) => {
    process.schedule(time - process.now(), resolve);
    signal?.addEventListener("abort", () => reject(signal.reason));
  });
}
