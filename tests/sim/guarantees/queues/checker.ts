/**
 * Checks the guarantees of a queue that an operator limits, pauses and resumes, as a whole and for single groups, while
 * nodes, links and the store fail.
 * @module
 */

import { type Entities, type Workflow, workflow } from "@cinema/cinema/durable";
import type { Checker, Plan } from "../runner/checker.ts";
import type { History } from "../runner/history.ts";
import { Replicas, REPLICAS_LAWS, SHUTDOWN_LAWS, type Verdict } from "../world/replicas.ts";
import type { Run } from "../world/run.ts";
import { STORE_EPOCH } from "../world/setup.ts";
import { REPLICAS_FAULTS } from "../world/weather.ts";
import { type Beginning, Judge, type Law, LAWS, type Span } from "./laws.ts";
import { type Burst, type Change, draw, GROUPS, type Job, type Setup, type Step } from "./plan.ts";
import { Settings } from "./settings.ts";

export const queues: Checker<Setup, Step> = {
  name: "queues",
  laws: { ...REPLICAS_LAWS, ...LAWS },
  excuses: {},
  faults: REPLICAS_FAULTS,
  lawsOfFaults: SHUTDOWN_LAWS,
  calls: ["Entities.limitQueue", "Entities.pauseQueue", "Entities.resumeQueue"],
  seeds: {
    gate: [6, 8, 10, 14, 18, 30, 35, 42],
    found: { 2165: "After a quick takeover, an interrupted step used its count of the rate again" },
    faultless: [1, 8],
    slow: 100,
  },
  draw,
  play: (plan, history) => new Scene(plan, history).play(plan.steps),
};

/** A job returns the numbers of the attempts whose results were stored. */
const Jobs: Workflow<Job, number[]> = workflow<Job, number[]>("job");

const WAIT_MS = 1_500;
const PATIENT = { timeout: 120_000 };
/** Longer than the timeout of a delivery and the longest backoff after it, plus all attempts at the lowest rate. */
const DRAIN_MS_MAX = 600_000;

class Scene {
  readonly #setup: Setup;
  readonly #history: History<Law>;
  readonly #replicas: Replicas;
  readonly #settings: Settings;
  readonly #starts: Map<string, Pick<Span, "group" | "startedAt">> = new Map();
  readonly #attempts: Span[] = [];
  readonly #beginnings: Beginning[] = [];

  constructor(plan: Plan<Setup, Step>, history: History) {
    this.#setup = plan.setup;
    this.#history = history;
    this.#replicas = new Replicas(plan, history);
    this.#settings = new Settings(plan.setup.hosted);
  }

  async play(steps: readonly Step[]): Promise<void> {
    const replicas = this.#replicas;
    this.#history.note("", `The queue is hosted with ${JSON.stringify(this.#setup.hosted)}`);
    for (const step of steps) {
      if (step.kind === "burst") replicas.at(step, (run) => replicas.finishing(run, this.#start(run, step)));
      else if ("waitsForMove" in step) replicas.at(step, (run) => replicas.finishing(run, this.#change(run, step)));
      else replicas.fleet.at(step.at, () => replicas.fleet.inject(step));
    }
    await replicas.play({
      host: (entities, run) => this.#host(entities, run),
      calmDown: (edge) => this.#release(edge),
      read: (edge) => this.#read(edge.entities!),
    });
  }

  #host(entities: Entities, run: Run): void {
    const { hosted, idleTimeout, maxSteps } = this.#setup;
    entities.host(Jobs, async ({ steps, workMs, waitsFor }, { key, step, sleep }) => {
      const attempts: number[] = [];
      for (let index = 0; index < steps; index++) {
        const wait = index > 0 ? waitsFor : undefined;
        if (wait === "sleep") await sleep(WAIT_MS);
        const result = await step("work", ({ attempt }) => {
          this.#begin(key, index, attempt);
          if (wait === "retry" && attempt === 1) throw new Error("The first attempt fails");
          return this.#work(run, key, workMs);
        }, { backoff: () => WAIT_MS, tries: Infinity });
        attempts.push(result);
      }
      return attempts;
    }, { idleTimeout, ...maxSteps && { maxSteps }, queue: { ...hosted, group: ({ group }) => group } });
  }

  #begin(key: string, step: number, attempt: number): void {
    const isRepeat = this.#beginnings.some((one) => one.key === key && one.step === step && one.attempt === attempt);
    this.#history.note(key, `begins attempt ${attempt} of step ${step}`);
    this.#beginnings.push({ key, ...this.#starts.get(key)!, began: this.#replicas.now, step, attempt, isRepeat });
  }

  async #work(run: Run, key: string, workMs: number): Promise<number> {
    const began = this.#replicas.now;
    const { outage } = this.#setup;
    const isDown = outage !== undefined && outage.from <= began && began < outage.to;
    if (isDown && outage.how === "fails") throw new Error("The service is down");
    const ms = isDown ? outage.to - began + workMs : workMs;
    this.#history.note(key, `works on ${run.name} for ${ms} ms`);
    await run.sleep(ms);
    return this.#attempts.push({ key, ...this.#starts.get(key)!, began, ended: this.#replicas.now }) - 1;
  }

  async #start(run: Run, { keys, job }: Burst): Promise<void> {
    await Promise.allSettled(keys.map((key) => {
      this.#starts.set(key, { group: job.group, startedAt: this.#replicas.now });
      this.#history.note(key, `is started for ${job.group} by ${run.name}`);
      return run.entities!.at(Jobs, key).start(job, { timeout: 5_000 });
    }));
  }

  async #change(run: Run, change: Change): Promise<void> {
    const { kind, group } = change;
    const entities = run.entities!;
    const options = { timeout: 5_000, ...group !== undefined && { group } };
    try {
      if (kind === "limitQueue") {
        await this.#recorded(group, change.limits, entities.limitQueue(Jobs, change.limits, options));
      } else if (kind === "pauseQueue") {
        const end = this.#replicas.now + (change.forMs ?? Infinity);
        const timed = end === Infinity ? options : { ...options, until: STORE_EPOCH + end };
        await this.#recorded(group, { pause: end }, entities.pauseQueue(Jobs, timed));
      } else {
        await this.#recorded(group, { pause: null }, entities.resumeQueue(Jobs, options));
      }
      this.#history.called(`Entities.${kind}`);
    } catch (error) {
      this.#history.note("", `${kind} from ${run.name} fails: ${error}`);
    }
  }

  /** Records a call that sets `values`, and its answer. */
  async #recorded(group: string | undefined, values: object, call: Promise<boolean>): Promise<void> {
    const text = `${group ?? "the queue"} ${Deno.inspect(values, { breakLength: Infinity })}`;
    this.#history.note("", `The operator gives ${text}`);
    const answered = this.#settings.sent(group, values, this.#replicas.now);
    await call;
    answered(this.#replicas.now);
    this.#history.note("", `The operator has given ${text}`);
  }

  /** Judges the status, lifts the limits, lets the groups that are not paused finish, and then removes all changes. */
  async #release(edge: Run): Promise<void> {
    const entities = edge.entities!;
    const from = this.#replicas.now;
    const status = await entities.queue(Jobs, PATIENT);
    new Judge(this.#history, this.#replicas, this.#settings).checkStatus(status, { from, to: this.#replicas.now });

    // The jobs of a paused group keep their slots of `limit`, so the other groups need that limit lifted.
    const high = { count: 100, per: 1_000 };
    const lifted = { limit: Infinity, rate: high, groupRate: high };
    await this.#recorded(undefined, lifted, entities.limitQueue(Jobs, lifted, PATIENT));
    await this.#recorded(undefined, { pause: null }, entities.resumeQueue(Jobs, PATIENT));
    const ofGroup = { groupConcurrency: null, groupLimit: null, groupRate: null };
    for (const group of GROUPS) {
      await this.#recorded(group, ofGroup, entities.limitQueue(Jobs, ofGroup, { group, ...PATIENT }));
    }
    const paused = status.groups.filter(({ isPaused }) => isPaused).map(({ name }) => name);
    if (paused.length > 0) this.#history.cover("a paused group delays no other");
    const delayed = await this.#drain(edge, paused);
    if (delayed.length > 0) this.#history.violate("a paused group delays no other", `${delayed} wait`, ...delayed);

    const ofQueue = { ...ofGroup, concurrency: null, limit: null, rate: null };
    await this.#recorded(undefined, ofQueue, entities.limitQueue(Jobs, ofQueue, PATIENT));
    for (const group of paused) {
      await this.#recorded(group, { pause: null }, entities.resumeQueue(Jobs, { group, ...PATIENT }));
    }
    await this.#drain(edge, []);
  }

  /** Waits for the jobs outside the `paused` groups, and returns the keys of those that have not ended in time. */
  async #drain(edge: Run, paused: readonly string[]): Promise<string[]> {
    const deadline = this.#replicas.now + DRAIN_MS_MAX;
    for (;;) {
      const open = (await Array.fromAsync(edge.entities!.list(Jobs)))
        .filter(({ key, status }) => status !== "done" && !paused.includes(this.#starts.get(key)!.group));
      if (open.length === 0 || this.#replicas.now > deadline) return open.map(({ key }) => key);
      await edge.sleep(2_000);
    }
  }

  async #read(entities: Entities): Promise<Verdict> {
    const listed = await Array.fromAsync(entities.list(Jobs));
    const open = listed.filter(({ status }) => status !== "done").map(({ key }) => key);
    const done = listed.filter(({ status }) => status === "done");
    const stored = await Promise.all(done.map(({ key }) => entities.at(Jobs, key).result(PATIENT)));
    const status = await entities.queue(Jobs, PATIENT);
    return (history) => {
      const judge = new Judge(history, this.#replicas, this.#settings);
      judge.checkWork(stored.flat().map((at) => this.#attempts[at]!));
      judge.checkBeginnings(this.#beginnings);
      history.cover("a released queue drains");
      if (open.length + status.groups.length + status.running === 0 && status.overrides === undefined) return;
      history.violate("a released queue drains", `[${open}] have not ended: ${JSON.stringify(status)}`, ...open);
    };
  }
}
