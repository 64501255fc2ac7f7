/**
 * Runs a program as a plain async function, once, in a process that never dies. A downtime or a pause only suspends it.
 * @module
 */

import { Rejection, systemClock } from "../../../mod.ts";
import { ADMISSION, durationOf, postponed, refusalOf, run, START, timed } from "./program.ts";
import type { Call, Runtime, Scenario, Topic } from "./program.ts";

/** The first call of a step. */
export interface Effect {
  readonly id: string;
  readonly input: string;
  readonly at: number;
}

/** How the code has ended. */
export type End =
  | { readonly is: "returned"; readonly value: unknown }
  | { readonly is: "refused" | "failed"; readonly error: unknown }
  | { readonly is: "cancelled" };

/** A step, a sleep or a receive that the code waits for. */
interface Command extends PromiseWithResolvers<unknown> {
  readonly call?: Call;
  readonly topics?: readonly Topic[];
  /** `Infinity` for a step that has not begun, and for a receive without a timeout. */
  dueAt: number;
  /** Whether it was due as soon as it was asked for. */
  isImmediate: boolean;
  /** For a receive that has lost a race: whether it takes messages, or `undefined` where the guide leaves that open. */
  takes: boolean | undefined;
}

/** One run of a scenario, and what came of it. */
export class PlainRun implements Runtime {
  now: number = START;
  end: End | undefined;
  endedAt = Infinity as number;
  readonly effects: Effect[] = [];
  /** When the first of the rejections that nothing handles happened. */
  unhandledAt = Infinity as number;
  /** Whether it depends on the order of things that happen at one instant, so that the engine may differ. */
  isAmbiguous = false;
  /** The time of the cancel or the timeout, if one came while it could still change something. */
  cancelledAt: number | undefined;
  readonly #scenario: Scenario;
  readonly #open: Set<Command> = new Set();
  /** The steps that have not begun. */
  #queued: Command[] = [];
  readonly #inbox: { readonly type: Topic; readonly n: number }[] = [];
  readonly #unawaited: Set<{ rejectedAt: number }> = new Set();
  /** The first promise of each chain of `then`. */
  readonly #origins: Map<Promise<unknown>, Promise<unknown>> = new Map();
  /** The first promises of all that a combinator combines, at any depth. */
  readonly #parts: Map<Promise<unknown>, readonly Promise<unknown>[]> = new Map();
  #sent = 0;
  #isOver = false;
  /** When steps last began while more was due at that instant. */
  #begunEarlyAt = -1;

  private constructor(scenario: Scenario) {
    this.#scenario = scenario;
  }

  static async of(scenario: Scenario): Promise<PlainRun> {
    const plain = new PlainRun(scenario);
    await plain.#play();
    return plain;
  }

  step(call: Call): Promise<unknown> {
    const command = this.#ask({ call }, Infinity);
    this.#queued.push(command);
    return command.promise;
  }

  sleep(ms: number): Promise<unknown> {
    return this.#ask({}, ms).promise;
  }

  sleepUntil(at: number): Promise<unknown> {
    return this.sleep(Math.max(0, at - this.now));
  }

  receive(topics: readonly Topic[], timeout = Infinity as number): Promise<unknown> {
    return this.#ask({ topics }, timeout).promise;
  }

  unawaited(promise: Promise<unknown>): () => void {
    const state = { rejectedAt: Infinity };
    this.#unawaited.add(state);
    promise.catch(() => state.rejectedAt = this.now);
    return () => void this.#unawaited.delete(state);
  }

  derived(promise: Promise<unknown>, source: Promise<unknown>): void {
    this.#origins.set(promise, this.#originOf(source));
  }

  combined(promise: Promise<unknown>, parts: readonly Promise<unknown>[]): void {
    this.#parts.set(promise, this.#originsOf(parts));
  }

  competing(promises: readonly Promise<unknown>[], how: "race" | "any" | "all"): void {
    const origins = this.#originsOf(promises);
    const commands = [...this.#open].filter(({ promise }) => origins.includes(promise));
    let isDecided = false;
    for (const promise of promises) {
      const settled = (isFulfilled: boolean): void => {
        if (isDecided || how === (isFulfilled ? "all" : "any")) return;
        isDecided = true;
        const isDirect = how === "race" && commands.some((command) => command.promise === this.#originOf(promise));
        for (const command of commands) command.takes = isDirect || command.takes === false ? false : undefined;
      };
      promise.then(() => settled(true), () => settled(false));
    }
  }

  #originsOf(promises: readonly Promise<unknown>[]): Promise<unknown>[] {
    return promises.map((one) => this.#originOf(one)).flatMap((origin) => this.#parts.get(origin) ?? [origin]);
  }

  #originOf(promise: Promise<unknown>): Promise<unknown> {
    return this.#origins.get(promise) ?? promise;
  }

  #ask(what: Pick<Command, "call" | "topics">, ms: number): Command {
    const command = { ...Promise.withResolvers(), ...what, dueAt: this.now + ms, isImmediate: ms === 0, takes: true };
    // After the end, only steps go on.
    if (!this.#isOver || what.call !== undefined) this.#open.add(command);
    return command;
  }

  async #play(): Promise<void> {
    const { program, incidents, kills, maxSteps, queued } = this.#scenario;
    // Which steps get the few permits after a restart is not promised.
    this.isAmbiguous = maxSteps < 100 && (kills.length > 0 || incidents.some(({ is }) => is === "downtime"));
    if (queued !== null) this.now = ADMISSION;
    for (const type of queued ?? []) this.#inbox.push({ type, n: this.#sent++ });
    run(program, this).then(
      (value) => this.#endWith({ is: "returned", value }),
      (error) => this.#endWith({ is: isRefusal(error) ? "refused" : "failed", error }),
    );
    for (const incident of timed(incidents)) {
      await this.#runUntil(incident.at);
      this.now = incident.until;
      if (incident.is === "send") await this.#send([incident.topic]);
      else if (incident.is === "pause") await this.#resume(incident.topics);
      else if (incident.is === "downtime") {
        for (const step of this.#running) step.dueAt = postponed(step.call!.id, step.dueAt, this.now);
        await this.#send(incident.topics);
      } else this.#cancel();
    }
    await this.#runUntil(Infinity);
    for (const { rejectedAt } of this.#unawaited) this.unhandledAt = Math.min(this.unhandledAt, rejectedAt);
  }

  get #running(): Command[] {
    return [...this.#open].filter(({ call, dueAt }) => call !== undefined && dueAt < Infinity);
  }

  /** Ends the deadlines that have passed, in their order, and then delivers messages one by one. */
  async #send(topics: readonly Topic[]): Promise<void> {
    await this.#finishInstant(topics.length > 0);
    for (const [at, type] of topics.entries()) {
      this.#inbox.push({ type, n: this.#sent++ });
      this.#takeMessage();
      await this.#finishInstant(at < topics.length - 1);
    }
  }

  /** What has happened during a pause arrives in its order. */
  async #resume(topics: readonly Topic[]): Promise<void> {
    const { kills, maxSteps } = this.#scenario;
    // A pause holds back retries, undos and steps that wait for a permit, and so it moves the ends of those steps.
    const isHeldBack = ({ call }: Command) =>
      kills.length > 0 || maxSteps < 100 || call!.step.outcome === "flaky" ||
      call!.step.outcome === "lost";
    this.isAmbiguous ||= this.#running.some(isHeldBack);
    // Whether a step that has ended meanwhile comes before or after a deadline or a child is not promised.
    const due = [...this.#open].filter(({ dueAt }) => dueAt <= this.now);
    this.isAmbiguous ||= due.length > 1 && due.some(({ call }) => call !== undefined);
    await this.#send(topics);
  }

  #cancel(): void {
    if (this.cancelledAt !== undefined || (this.end !== undefined && this.end.is !== "failed")) return;
    this.cancelledAt = this.now;
    this.#endWith({ is: "cancelled" });
    this.#windUp();
  }

  #endWith(end: End): void {
    if (this.end !== undefined) {
      // What the code does with a bug while it is being undone is not promised.
      this.isAmbiguous ||= end.is === "failed" && isBug(end.error);
      return;
    }
    this.end = end;
    this.endedAt = this.now;
  }

  /** Drops the waits of code that has ended. If it is to be undone, its branches get a `CancelledError`. */
  #windUp(): void {
    this.#isOver = true;
    const isUndone = this.end?.is === "refused" || this.end?.is === "cancelled";
    // Which branch cleans up first is not promised. The engine begins with those that are in a step.
    for (const command of [...this.#open].sort((a, b) => Number(a.call === undefined) - Number(b.call === undefined))) {
      if (isUndone) command.reject(Object.assign(new Error("Cancelled"), { name: "CancelledError" }));
      if (command.call === undefined || (isUndone && command.dueAt === Infinity)) this.#open.delete(command);
    }
    if (isUndone) this.#queued = [];
  }

  async #runUntil(time: number): Promise<void> {
    for (;;) {
      await this.#finishInstant(false);
      const next = Math.min(...[...this.#open].map(({ dueAt }) => dueAt));
      this.isAmbiguous ||= next === time && time < Infinity;
      if (next >= time) return;
      this.now = next;
    }
  }

  /** Does everything that is due, one thing at a time. `isMoreDue` says that a message comes at this instant too. */
  async #finishInstant(isMoreDue: boolean): Promise<void> {
    for (;;) {
      await systemClock.yield();
      if (this.end !== undefined && !this.#isOver) {
        this.#windUp();
        continue;
      }
      const effects = this.effects.length;
      this.#beginSteps();
      const due = [...this.#open].filter(({ dueAt }) => dueAt <= this.now).sort((a, b) => a.dueAt - b.dueAt);
      const immediate = due.filter(({ isImmediate }) => isImmediate).length + this.#receivers.length;
      const contenders = due.length + this.#receivers.length + Number(isMoreDue);
      this.isAmbiguous ||= (immediate > 0 && contenders > 1) || (due.length > 1 && due[0]!.dueAt === due[1]!.dueAt);
      // If the next thing of this instant ends the code, the engine may not have begun these steps.
      const instantSteps = due.filter(({ call }) => call?.step.minutes === 0).length;
      if (this.effects.length > effects && contenders > instantSteps) this.#begunEarlyAt = this.now;
      this.isAmbiguous ||= this.#begunEarlyAt === this.endedAt && this.end?.is !== "returned";
      if (this.#takeMessage()) continue;
      if (due[0] === undefined) return;
      this.#complete(due[0]);
    }
  }

  #beginSteps(): void {
    const { maxSteps } = this.#scenario;
    while (this.#queued.length > 0 && this.#running.length < maxSteps) {
      const command = this.#queued.shift()!;
      const { id, input, step: { minutes, outcome } } = command.call!;
      this.effects.push({ id, input, at: this.now });
      command.dueAt = this.now + durationOf(id, minutes);
      command.isImmediate = minutes === 0;
      // A step gives up its permit between two tries.
      this.isAmbiguous ||= maxSteps < 100 && (outcome === "flaky" || outcome === "lost");
    }
  }

  #complete(command: Command): void {
    this.#open.delete(command);
    if (command.call === undefined) return command.resolve(undefined);
    const { id, step: { outcome } } = command.call;
    if (outcome === "ok" || outcome === "flaky") command.resolve(`result of ${id}`);
    else if (outcome === "lost") {
      command.reject(Object.assign(new Rejection("No answer"), { name: "StepGivenUpError" }));
    } else command.reject(refusalOf(outcome, id));
  }

  /** The receives for which the inbox has a message. */
  get #receivers(): Command[] {
    const hasMessage = ({ topics }: Command): boolean => this.#inbox.some(({ type }) => topics?.includes(type));
    return [...this.#open].filter((command) => command.takes !== false && hasMessage(command));
  }

  #takeMessage(): boolean {
    const [receiver] = this.#receivers;
    if (receiver === undefined) return false;
    this.isAmbiguous ||= receiver.takes === undefined;
    this.#open.delete(receiver);
    receiver.resolve(this.#inbox.splice(this.#inbox.findIndex(({ type }) => receiver.topics!.includes(type)), 1)[0]);
    return true;
  }
}

function isRefusal(error: unknown): boolean {
  return error instanceof AggregateError ? error.errors.every(isRefusal) : error instanceof Rejection;
}

function isBug(error: unknown): boolean {
  return error instanceof AggregateError ? error.errors.some(isBug) : error instanceof TypeError;
}
