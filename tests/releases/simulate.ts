/**
 * Runs the scenarios that its arguments name after a seed, and prints the outcome of each as a line of JSON. It also
 * runs in the earlier releases, so it may use only what all of them have.
 *
 * @module
 */

import { ClusterNode } from "../../cluster/mod.ts";
import { Simulation } from "../../cluster/testing/mod.ts";
import { ActorSystem, type Clock, type Message, Rejection, setLogger } from "../../mod.ts";
import { Entities, MemoryStore, type Store, type StrictContext, workflow } from "../../src/durable/mod.ts";
import { interceptedStore } from "../../src/testing/intercepted_store.ts";
import { CRASH_LOOPS } from "./crash_loops.ts";
import { type Attempt, type JobRecord, type Outcome, outcomeOf, UNMEASURED } from "./outcome.ts";
import {
  ARRIVALS,
  DAYS_MS,
  EVENTS,
  type Job,
  type Operator,
  type Part,
  WORKERS,
  type Workload,
  WORKLOADS,
} from "./scenarios.ts";

type Approval = Message & { type: "approve" };
const Jobs = workflow<Job, void, Approval>("job");
const BACKOFF_MS = 1_000;
/** How many attempts of a step may fail besides those that its workload asks for. */
const SPARE_TRIES = 2;
/** Ms after the last start at which a job that has not ended counts as lost. */
const PATIENCE_MS = 180_000;
/** The `concurrency` of the queue for each of the fleet's `maxSteps`, as the manual advises. */
const SLOTS_PER_PERMIT = 1.5;
/** The time in which an idle fleet unloads its workflows, and its shards become dormant. */
const SETTLING_MS = 185_000;
/** The methods of the store that every heartbeat calls. Their number would hide the reads of the shards. */
const HEARTBEAT_CALLS: readonly string[] = ["renewLease", "owned"];
const APPENDED: Part = { ms: 10 };

interface Worker {
  readonly host: string;
  readonly clock: Clock;
  readonly isNextRelease: boolean;
}

const delay = (clock: Clock, ms: number): Promise<void> => new Promise((resolve) => clock.schedule(ms, resolve));

/** One scenario: a process that starts jobs, the workers, and what they record. */
class Fleet implements Operator {
  readonly workers: readonly number[];
  readonly #workload: Workload;
  readonly #sim: Simulation;
  readonly #hasQueue: boolean;
  readonly #store: Store = interceptedStore(new MemoryStore({ shards: 64, forgets: false }), {
    call: (call, method) => {
      if (!HEARTBEAT_CALLS.includes(method)) this.#reads++;
      return call();
    },
  });
  readonly #processes: Map<string, { entities: Entities; node: ClusterNode; clock: Clock }> = new Map();
  readonly #broken: Set<string> = new Set();
  readonly #jobs: Map<string, JobRecord> = new Map();
  /** The jobs in the foreground that have work left. */
  readonly #unfinished: Set<string> = new Set();
  /** For each job, the function that reports that it has reached its `receive`. */
  readonly #onReceive: Map<string, (delayMs: number) => void> = new Map();
  /** Aborts the waits for results, because a shard with a waiting caller is not idle. */
  readonly #waits: AbortController = new AbortController();
  #failedCalls = 0;
  #reads = 0;
  /** What the event waits for. Only one caller may move the time, so `run` does it for both. */
  #pause: { readonly until: number; readonly end: () => void } | undefined;
  #starting: Promise<unknown> | undefined;

  constructor(seed: number, workload: Workload, hasQueue: boolean) {
    this.workers = workload.workers ?? WORKERS;
    this.#workload = workload;
    this.#sim = new Simulation({ seed });
    this.#hasQueue = hasQueue;
  }

  async run(event: string): Promise<Outcome> {
    const { job, isBurst, background, endsIdle } = this.#workload;
    await this.#open("web");
    for (const [n, maxSteps] of this.workers.entries()) await this.add(`w${n}`, maxSteps);
    await this.#advance(7_000);
    for (let n = 0; n < (background?.count ?? 0); n++) this.#start({ parts: background!.parts, isBackground: true });
    if (background?.leadMs !== undefined) await this.#advance(background.leadMs);
    let isEventOver = false;
    Promise.resolve(EVENTS[event]!(this)).then(() => isEventOver = true);
    for (let n = 0; n < ARRIVALS.atOnce + ARRIVALS.later; n++) {
      if (n >= ARRIVALS.atOnce && !isBurst) await this.#advance(ARRIVALS.gapMs);
      this.#start({ parts: job(n) });
    }
    const giveUpAt = this.#sim.now + PATIENCE_MS;
    while (!isEventOver || (this.#unfinished.size > 0 && this.#sim.now < giveUpAt)) await this.#advance(1_000);
    for (const key of this.#unfinished) this.#jobs.get(key)!.isLost = true;
    const outcome = outcomeOf([...this.#jobs.values()], this.#failedCalls, this.#sim.now);
    const idleReads = endsIdle ? await this.#countIdleReads() : 0;
    for (const host of this.#sim.running) this.#sim.crash(host);
    return { ...UNMEASURED, ...outcome, idleReads };
  }

  wait(ms: number): Promise<void> {
    return new Promise((end) => this.#pause = { until: this.#sim.now + ms, end });
  }

  async add(host: string, maxSteps: number, release?: "next"): Promise<void> {
    await (this.#starting = this.#open(host, (entities, clock) => {
      const worker = { host, clock, isNextRelease: release === "next" };
      const concurrency = Math.ceil(SLOTS_PER_PERMIT * this.workers.reduce((sum, permits) => sum + permits));
      const queue = this.#hasQueue ? { queue: { concurrency } } : {};
      entities.host(Jobs, (job, ctx) => this.#work(worker, job, ctx), { strict: true, maxSteps, ...queue });
    }));
  }

  close(host: string): void {
    const { entities, node } = this.#processes.get(host)!;
    entities.close({ timeout: 30_000 }).then(() => node.leave()).then(() => this.#sim.crash(host));
  }

  kill(host: string): void {
    this.#sim.crash(host);
  }

  break(host: string): void {
    this.#broken.add(host);
  }

  cutStore(): () => void {
    const fault = this.#sim.partition(this.#sim.running, ["store"]);
    return () => fault.heal();
  }

  #open(host: string, serve?: (entities: Entities, clock: Clock) => void): Promise<void> {
    return this.#sim.start(host, async (process) => {
      const { clock } = process;
      const node = new ClusterNode(host, process.addr, process);
      await node.join(host === "web" ? [] : ["web:7000"]);
      const entities = await Entities.open(new ActorSystem({ clock }), { store: process.reach(this.#store), node });
      this.#processes.set(host, { entities, node, clock });
      serve?.(entities, clock);
    });
  }

  /** Lets the event go on if its wait is over, and then moves the time. */
  async #advance(ms: number): Promise<void> {
    if (this.#pause !== undefined && this.#sim.now >= this.#pause.until) this.#pause.end();
    // The event may start a process in the next microtask.
    await undefined;
    await this.#starting;
    await this.#sim.advance(ms);
  }

  async #countIdleReads(): Promise<number> {
    this.#waits.abort();
    await this.#advance(SETTLING_MS);
    this.#reads = 0;
    await this.#advance(60_000);
    return this.#reads;
  }

  /** Repeats a call until it succeeds, as a web server would. */
  async #retry(call: () => Promise<unknown>): Promise<void> {
    while (!await call().then(() => true, () => false)) {
      this.#failedCalls++;
      await delay(this.#processes.get("web")!.clock, 1_000);
    }
  }

  /** Sends a job its message, some time after the job has first reached its `receive`. */
  async #approve(key: string): Promise<void> {
    const { entities, clock } = this.#processes.get("web")!;
    await delay(clock, await new Promise<number>((resolve) => this.#onReceive.set(key, resolve)));
    const ref = entities.at(Jobs, key);
    await this.#retry(async () => this.#unfinished.has(key) && await ref.send({ type: "approve" }));
  }

  /** Starts a job, and waits for its result. */
  async #start(job: Job): Promise<void> {
    const { isBackground = false, parts } = job;
    const key = `job-${this.#jobs.size}`;
    const record: JobRecord = { startedAt: this.#sim.now, isBackground, attempts: [] };
    this.#jobs.set(key, record);
    if (!isBackground) this.#unfinished.add(key);
    const { entities, clock } = this.#processes.get("web")!;
    const ref = entities.at(Jobs, key);
    if (parts.some(({ receive }) => receive !== undefined)) this.#approve(key);
    await this.#retry(() => ref.start(job));
    const { signal } = this.#waits;
    while (!signal.aborted) {
      const failure = await ref.result({ timeout: Infinity, signal }).then(() => undefined, (error) => error);
      if (failure === undefined || failure instanceof Rejection) {
        record.isLost = failure !== undefined && !(parts.at(-1)!.rejects && failure.message.includes("spam"));
        return void this.#unfinished.delete(key);
      }
      this.#failedCalls++;
      await delay(clock, 1_000);
    }
  }

  /** The code of the workflow. */
  async #work(worker: Worker, { parts, isBackground }: Job, ctx: StrictContext<Job, Approval>): Promise<void> {
    const all = worker.isNextRelease && !isBackground ? [...parts, APPENDED] : parts;
    for (let n = 0; n < all.length || isBackground; n++) {
      const part = all[n] ?? all.at(-1)!;
      if (part.sleepMs === DAYS_MS) this.#unfinished.delete(ctx.key);
      if (part.receive !== undefined) {
        this.#onReceive.get(ctx.key)!(part.sleepMs ?? 0);
        const { timeout } = part.receive;
        await (timeout === undefined ? ctx.receive("approve") : ctx.receive("approve", { timeout }));
      } else if (part.sleepMs !== undefined) await ctx.sleep(part.sleepMs);
      const options = { tries: (part.fails?.times ?? 0) + 1 + SPARE_TRIES, backoff: () => BACKOFF_MS };
      await Promise.all(Array.from({ length: part.width ?? 1 }, (_, branch) => {
        const step = `part ${n}.${branch}`;
        return ctx.step(step, ({ attempt }) => this.#attempt(worker, part, { key: ctx.key, step, attempt }), options);
      }));
    }
  }

  async #attempt(
    { host, clock, isNextRelease }: Worker,
    { ms, sleepMs = 0, fails, rejects }: Part,
    { key, step, attempt: number }: { key: string; step: string; attempt: number },
  ): Promise<void> {
    const pauseMs = number > 1 ? BACKOFF_MS : sleepMs;
    const attempt: Attempt = { step, number, host, isNextRelease, pauseMs, beganAt: this.#sim.now };
    this.#jobs.get(key)!.attempts.push(attempt);
    const isFailing = number <= (fails?.times ?? 0);
    if (!this.#broken.has(host)) await delay(clock, isFailing ? fails!.ms : ms);
    attempt.endedAt = this.#sim.now;
    if (this.#broken.has(host)) throw new Error("The disk is full");
    if (isFailing) throw new Error("The service is down");
    if (rejects) throw new Rejection("This is spam");
    attempt.hasSucceeded = true;
  }
}

function run(scenario: string, seed: number): Promise<Outcome> {
  const [workload, queue, event] = scenario.split("/") as [string, string, string];
  return CRASH_LOOPS[scenario]?.(seed) ?? new Fleet(seed, WORKLOADS[workload]!, queue === "queue").run(event);
}

setLogger(() => {});
const [seed, ...scenarios] = Deno.args;
for (const scenario of scenarios) console.log(JSON.stringify(await run(scenario, Number(seed))));
