// Random graphs of actors work through failures, stops and a drain. Afterwards every message must be accounted for by
// what a program can see without reading the events: it was handled, or its sender was told, or it was reported.

import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import {
  Actor,
  type Addr,
  type Context,
  HandlerTimeoutError,
  LateReply,
  type Message,
  MessageError,
  Rejection,
  type SpawnOptions,
  SupervisorStrategy,
  type UnobservedFailure,
} from "../../mod.ts";
import { VirtualSystem } from "../support/virtual.ts";
import { asyncProperty, pickBy, type Property } from "./property.ts";

/** A message, and what its handler does: it works, sends the next ones, and ends. */
interface Job {
  readonly to: number;
  readonly via: "send" | "doSend" | "trySend";
  /** Whether a handler that sends it waits for the result. */
  readonly isAwaited: boolean;
  readonly timeout: number | undefined;
  /** With "none" the handler is synchronous. With "deaf" it ignores that it is told to stop. */
  readonly work: "none" | "sleep" | "deaf";
  readonly workMs: number;
  readonly next: readonly Job[];
  readonly end: "return" | "throw" | "reject" | "hang" | "late-reply" | "late-error";
}

interface Blueprint {
  /** Picks an earlier actor as the parent. */
  readonly parent: number | undefined;
  readonly strategy: keyof typeof STRATEGIES;
  /** Whether `started` throws after a restart. */
  readonly failsToRestart: boolean;
  readonly options: SpawnOptions<Work>;
}

type Step = { readonly afterMs: number } & ({ readonly job: Job } | { readonly stop: number; readonly drain: boolean });

interface Scenario {
  readonly actors: readonly Blueprint[];
  readonly steps: readonly Step[];
  readonly drainMs: number;
}

const STRATEGIES = {
  stop: SupervisorStrategy.stop,
  resume: SupervisorStrategy.resume,
  escalate: SupervisorStrategy.escalate,
  restart: SupervisorStrategy.restart(2, 60_000),
  backOff: SupervisorStrategy.restart(5, 60_000, { backoff: 500 }),
};

/** One of `values`, or less often one of `rare`. */
function mostly<const T>(values: readonly T[], ...rare: T[]): fc.Arbitrary<T> {
  return fc.oneof({ weight: 4, arbitrary: fc.constantFrom(...values) }, fc.constantFrom(...rare));
}

function anyJob(depth: number): fc.Arbitrary<Job> {
  return fc.record({
    to: fc.nat(11),
    via: fc.constantFrom("doSend", "send", "trySend"),
    isAwaited: fc.boolean(),
    timeout: mostly([undefined], 0, 50),
    work: fc.constantFrom("none", "sleep", "deaf"),
    workMs: mostly([0, 10, 100], 3_000, 7_000),
    next: depth === 0 ? fc.constant([]) : fc.array(anyJob(depth - 1), { maxLength: 2 }),
    end: mostly(["return"], "throw", "reject", "hang", "late-reply", "late-error"),
  });
}

const anyBlueprint: fc.Arbitrary<Blueprint> = fc.record({
  parent: fc.option(fc.nat(5), { nil: undefined, freq: 2 }),
  strategy: fc.constantFrom(...Object.keys(STRATEGIES) as Blueprint["strategy"][]),
  failsToRestart: mostly([false], true),
  options: fc.record(
    {
      idleTimeout: fc.constant(5_000),
      capacity: fc.integer({ min: 1, max: 3 }),
      maxWaiting: fc.nat(3),
      handlerTimeout: fc.constantFrom(60, 4_000),
      stopTimeout: fc.constantFrom(0, 150, 20_000),
      children: fc.constantFrom("one-for-one", "one-for-all", "rest-for-one"),
    },
    { requiredKeys: [] },
  ),
});

const anyPause = mostly([0, 0, 10], 200, 6_000);

const anyScenario: fc.Arbitrary<Scenario> = fc.record({
  actors: fc.array(anyBlueprint, { minLength: 1, maxLength: 6 }),
  steps: fc.array(
    fc.oneof(
      { weight: 12, arbitrary: fc.record({ afterMs: anyPause, job: anyJob(2) }) },
      fc.record({ afterMs: anyPause, stop: fc.nat(11), drain: fc.boolean() }),
    ),
    { maxLength: 16, size: "max" },
  ),
  drainMs: fc.constantFrom(60_000, 0, 120, 6_000),
});

/** What became of one message. */
interface Receipt {
  readonly job: Job;
  readonly to: Addr<Work>;
  handler: "not-begun" | "running" | "ended";
  /** The error of its handler or late reply, unless that is a `Rejection`. */
  bug?: Error;
  /** What the sender got: the result of a tell, or the reply or error of an ask. */
  result?: unknown;
}

interface Work extends Message<string> {
  readonly type: "work";
  readonly receipt: Receipt;
}

/** One run of a scenario. */
class World {
  readonly receipts: Receipt[] = [];
  readonly reports: UnobservedFailure[] = [];
  /** Receipts whose handler began a second time. */
  readonly repeated: Receipt[] = [];
  readonly system: VirtualSystem = new VirtualSystem({ onUnobservedFailure: (report) => this.reports.push(report) });
  /** The latest address for each blueprint: a parent that restarts spawns its children again. */
  readonly addrs: Addr<Work>[] = [];
  readonly actors: readonly Blueprint[];

  constructor(actors: readonly Blueprint[]) {
    this.actors = actors;
    this.spawnBelow(undefined, (factory, options) => this.system.spawn(factory, options));
  }

  spawnBelow(index: number | undefined, spawn: (factory: () => Worker, options: SpawnOptions<Work>) => Addr<Work>) {
    for (const [n, { parent, strategy, options }] of this.actors.entries()) {
      if ((parent === undefined || n === 0 ? undefined : parent % n) !== index) continue;
      this.addrs[n] = spawn(() => new Worker(this, n), { ...options, strategy: STRATEGIES[strategy] });
    }
  }

  /** Sends a job, and notes the result. Never rejects. */
  async send(job: Job): Promise<void> {
    const to = pickBy(this.addrs, job.to);
    const receipt: Receipt = { job, to, handler: "not-begun" };
    this.receipts.push(receipt);
    const [message, options] = [{ type: "work", receipt } as const, { timeout: job.timeout }];
    if (job.via === "trySend") receipt.result = to.trySend(message);
    else receipt.result = await to[job.via](message, options).catch((error) => error);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.system.clock.schedule(ms, resolve));
  }
}

class Worker extends Actor<Work> {
  readonly #world: World;
  readonly #index: number;

  constructor(world: World, index: number) {
    super();
    this.#world = world;
    this.#index = index;
  }

  override started(ctx: Context<Work>): void {
    this.#world.spawnBelow(this.#index, (factory, options) => ctx.spawnChild(factory, options));
    if (ctx.restarts > 0 && this.#world.actors[this.#index]!.failsToRestart) throw new Error("It cannot start");
  }

  work({ receipt }: Work, ctx: Context<Work>): string | LateReply<string> | Promise<string | LateReply<string>> {
    if (receipt.handler !== "not-begun") this.#world.repeated.push(receipt);
    receipt.handler = "running";
    if (receipt.job.work !== "none") return this.#workSlowly(receipt, ctx);
    for (const job of receipt.job.next) this.#world.send(job);
    return this.#end(receipt);
  }

  async #workSlowly(receipt: Receipt, ctx: Context<Work>): Promise<string | LateReply<string>> {
    const { work, workMs, next } = receipt.job;
    try {
      await (work === "sleep" ? ctx.sleep(workMs) : this.#world.sleep(workMs));
    } catch (reason) {
      receipt.handler = "ended";
      throw reason;
    }
    for (const job of next) {
      const sent = this.#world.send(job);
      if (job.isAwaited) await sent;
    }
    return this.#end(receipt);
  }

  #end(receipt: Receipt): string | LateReply<string> | Promise<never> {
    const { end, workMs } = receipt.job;
    if (end === "hang") return new Promise(() => {});
    receipt.handler = "ended";
    if (end === "return") return "done";
    if (end === "reject") throw new Rejection("No");
    if (end === "throw") throw receipt.bug = new Error("A bug");
    const reply = new LateReply<string>();
    this.#world.system.clock.schedule(workMs, () => {
      if (end === "late-reply") reply.resolve("done");
      else reply.reject(receipt.bug = new Error("A late bug"));
    });
    return reply;
  }
}

/** Longer than any scenario takes. */
const LONG_MS = 600_000;

async function play({ actors, steps, drainMs }: Scenario): Promise<World> {
  const world = new World(actors);
  const { system, system: { clock } } = world;
  await clock.settle();
  for (const step of steps) {
    if (step.afterMs > 0) await clock.advance(step.afterMs);
    if ("job" in step) world.send(step.job);
    else system.stop(pickBy(world.addrs, step.stop), { drain: step.drain });
  }
  let isDown = false;
  system.shutdown({ timeout: drainMs }).then(() => isDown = true);
  await clock.advance(LONG_MS);
  assert(isDown, "The shutdown has not ended");
  return world;
}

/** An error and all its causes. */
function chainOf(error: unknown): unknown[] {
  return error instanceof Error ? [error, ...chainOf(error.cause)] : [];
}

function checkAsk({ job, handler, result }: Receipt): void {
  if (result === "done") assertEquals(handler, "ended", "An ask has a reply, but its handler has not ended");
  else if (result instanceof Rejection) assertEquals(job.end, "reject");
  else {
    assert(result instanceof MessageError, `An ask has ended with ${result}`);
    if (result.outcome === "not-delivered") assertEquals(handler, "not-begun", result.message);
  }
}

/** Checks the tells to one address against the reports. */
function checkTells(to: Addr<Work>, tells: readonly Receipt[], all: readonly UnobservedFailure[]): void {
  const reports = all.filter(({ addr }) => addr === to);
  const reported = (isWanted: (reason: string) => boolean) =>
    reports.reduce((sum, { dropped }) => sum + (dropped && isWanted(dropped.reason) ? dropped.count : 0), 0);
  for (const { result, handler } of tells) {
    assert(result !== undefined, "A doSend has not settled");
    if (result !== "sent") assertEquals(handler, "not-begun", `A tell was handled although it was "${result}"`);
  }
  // A trySend that fails has told its caller.
  const lost = tells.filter(({ job, result, handler }) =>
    handler === "not-begun" && (job.via === "doSend" || result === "sent")
  );
  assertEquals(reported((reason) => reason !== "rejected" && reason !== "abandoned"), lost.length, "unhandled tells");

  // A handler that does not end in time is abandoned, or fails with its handlerTimeout, whatever it does afterwards.
  // An escalated failure is reported as one of an ancestor.
  const timedOut = new Set(all.flatMap(({ error }) => chainOf(error))).values()
    .filter((error) => error instanceof HandlerTimeoutError && error.target === to.id).toArray().length;
  const givenUp = reported((reason) => reason === "abandoned");
  const hanging = tells.filter(({ handler }) => handler === "running").length;
  assert(givenUp + timedOut >= hanging, `Of ${hanging} hanging tells, ${givenUp + timedOut} were reported`);
  const rejected = tells.filter(({ job, handler }) =>
    job.end === "reject" && job.work === "none" && handler === "ended"
  );
  assert(reported((reason) => reason === "rejected") >= rejected.length, "A rejected tell was not reported");
}

async function checkAccounts(scenario: Scenario): Promise<void> {
  const { receipts, reports, repeated } = await play(scenario);
  assertEquals(repeated.length, 0, "A message was handled twice");
  const asks = receipts.filter(({ job }) => job.via === "send");
  asks.forEach(checkAsk);
  const tells = receipts.filter(({ job }) => job.via !== "send");
  for (const [to, own] of Map.groupBy(tells, ({ to }) => to)) checkTells(to, own, reports);
  const seen = new Set([...reports.map(({ error }) => error), ...asks.map(({ result }) => result)].flatMap(chainOf));
  for (const { bug } of receipts) assert(bug === undefined || seen.has(bug), `Nobody has learned of: ${bug}`);
}

/** The same scenario without anything that may cost a message which a mailbox has accepted. */
function withoutTrouble({ actors, steps }: Scenario): Scenario {
  const harmless = (job: Job): Job => ({
    ...job,
    isAwaited: false,
    workMs: Math.min(job.workMs, 3_000),
    next: job.next.map(harmless),
    end: "return",
  });
  return {
    actors: actors.map((actor) => ({ ...actor, options: {} })),
    steps: steps.flatMap((step) => "job" in step ? [{ ...step, job: harmless(step.job) }] : []),
    drainMs: LONG_MS - 1,
  };
}

async function checkDrain(scenario: Scenario): Promise<void> {
  const { receipts, reports } = await play(withoutTrouble(scenario));
  for (const { result, handler } of receipts) {
    assert(result !== "closed", "A tell was refused, although other actors still had work");
    if (result === "sent") assertEquals(handler, "ended");
  }
  assertEquals(reports, []);
}

/** The laws of messages between ordinary actors. */
export const ACCOUNTING: readonly Property[] = [
  asyncProperty(
    "through failures and a drain, every message is handled, or its sender is told, or it is reported",
    400,
    anyScenario,
    checkAccounts,
  ),
  asyncProperty("a shutdown with enough time refuses no tell, and handles every one", 100, anyScenario, checkDrain),
];
