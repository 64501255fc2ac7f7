// Random programs under random requests, restarts, kills and refused commits.
// For more seeds: `deno test FILE -- 5000`.

import { assert, assertEquals } from "@std/assert";
import { ActorSystem, Rejection } from "../../../mod.ts";
import { Entities } from "../../../src/durable/mod.ts";
import { KillableProcess } from "../../../src/testing/killable_process.ts";
import { ManualClock } from "../../../src/testing/spi.ts";
import { AuditedStore } from "../../support/audited.ts";
import { test } from "../../support/pure.ts";
import { forSeeds, type Seeded } from "../../support/seeded.ts";
import { FaultyStore } from "../durable/faulty_store.ts";
import { at, type Code, hang, type Job, Jobs } from "./jobs.ts";

const SEEDS = Number(Deno.args[0]) || 15;
const ACTIONS = ["step", "step", "flaky", "given up", "sleep", "receive", "timeout", "child"] as const;
const ENDS = ["return", "return", "return", "refuse", "bug"] as const;
type Input = { readonly round: number; readonly seen: readonly string[] };
/** The input of a child, which runs one step for its parent. */
type ChildInput = { readonly name: string; readonly parent: string };

/** The programs continue after a step was given up. */
function isOptional(error: unknown): void {
  if (!(error instanceof Rejection)) throw error;
}

class Story {
  readonly clock = new ManualClock();
  readonly random: Seeded;
  /** The actions of a stage run concurrently. */
  readonly stages: (typeof ACTIONS[number])[][];
  readonly end: typeof ENDS[number];
  readonly rounds: number;
  /** The options of the kind, which the children have too. */
  readonly timeout: number;
  readonly hasQueue: boolean;
  /** The idempotency keys of the steps that have run. */
  readonly keys = new Map<string, string>();
  readonly undone = new Set<string>();
  readonly skipped = new Set<string>();
  /** The input and the messages that were acknowledged. */
  readonly accepted: string[] = [];
  /** Those whose process was killed before it had answered. They may have been stored. */
  readonly doubtful: string[] = [];
  readonly cancels: string[] = [];
  /** The steps that the fork has run. */
  readonly forked = new Set<string>();
  /** Collected, because a step that throws would only be retried. */
  readonly faults: string[] = [];
  /** The last round and stage in which a step has run. */
  reached = { round: 0, stage: 0 };
  requests = 0;
  /** The requests that have no answer yet. */
  readonly pending = new Set<string>();
  resumes = 0;
  /** Whether a pause was acknowledged, and no resume may have followed it. */
  isPaused = false;

  constructor(random: Seeded) {
    this.random = random;
    const stage = () =>
      Array.from({ length: random.pick([1, 1, 1, 1, 2, 2, 3, 3, 4, 40]) }, () => random.pick(ACTIONS));
    this.stages = Array.from({ length: 1 + random.below(6) }, stage);
    this.end = random.pick(ENDS);
    this.rounds = 1 + random.below(2);
    this.timeout = random.pick([Infinity, Infinity, Infinity, 150, 3_000]);
    this.hasQueue = random.below(3) === 0;
  }

  codeIn(process: KillableProcess): Code {
    return async (input, { key, step, sleep, receive, again, call }) => {
      const undoOf = (name: string, owner: string) => async () => {
        if (process.isDead) await hang();
        if (owner === "a") this.noteUndo(name, key === "a");
        await this.call(process, 0.1);
      };
      const run = (name: string, owner: string, action: string) =>
        step(name, async ({ idempotencyKey }) => {
          if (process.isDead) await hang();
          if (owner === "a") this.noteStep(name, key === "a", idempotencyKey);
          else this.forked.add(name);
          await this.call(process, action === "given up" ? 1 : action === "flaky" ? 0.3 : 0);
          return name;
        }, {
          tries: action === "given up" ? 1 : Infinity,
          undo: action === "given up" && Number(name.split(" ")[2]) % 2 === 0 ? undefined : undoOf(name, owner),
        } as never);
      if (key.includes("/")) return await run((input as ChildInput).name, (input as ChildInput).parent, "child");
      const { round, seen: [...seen] } = input as Input;
      for (const [stage, actions] of this.stages.entries()) {
        const notes = await Promise.all(actions.map((action, n) => {
          if (action === "sleep") return sleep((stage + n) % 3 * 20);
          if (action === "receive") return receive("note");
          if (action === "timeout") return receive("note", { timeout: 30 });
          const name = `${round} ${stage} ${n}`;
          if (action !== "child") return run(name, key, action).then(() => {}, isOptional);
          return call(Jobs, `${key}/${name}`, { name, parent: key }, { undo: undoOf(name, key) }).then(() => {});
        }));
        for (const note of notes) if (note) seen.push(note.text);
      }
      if (round + 1 < this.rounds) return await again({ round: round + 1, seen });
      if (this.end === "return") return seen;
      throw this.end === "bug" ? new TypeError("A bug") : new Rejection("Refused");
    };
  }

  /** `isOwn` is false for the step of a child, which goes on while its parent is paused. */
  noteStep(name: string, isOwn: boolean, idempotencyKey: string): void {
    const [round, stage] = name.split(" ").map(Number) as [number, number];
    if ((this.keys.get(name) ?? idempotencyKey) !== idempotencyKey) this.faults.push(`${name} has two keys`);
    if (this.undone.has(name)) this.faults.push(`${name} ran after its undo`);
    if (isOwn && this.isPaused) this.faults.push(`${name} ran during a pause`);
    this.keys.set(name, idempotencyKey);
    this.reached = { round, stage };
  }

  noteUndo(name: string, isOwn: boolean): void {
    const [round, stage] = name.split(" ").map(Number) as [number, number];
    // Steps of the last stage may still be running, and undoing does not wait for them.
    const later = this.left(round).filter(([, other]) => other! > stage && other! < this.reached.stage);
    if (later.length > 0) this.faults.push(`${name} was undone before ${later[0]}`);
    if (isOwn && this.isPaused) this.faults.push(`${name} was undone during a pause`);
    this.undone.add(name);
  }

  async call(process: KillableProcess, failureRate: number): Promise<void> {
    if (this.random.below(2)) await new Promise<void>((done) => process.schedule(this.random.below(30), done));
    if (this.random.next() < failureRate) throw new Error("No answer");
  }

  /** The steps of a round that still need their undo, as [round, stage, number]. */
  left(round: number): number[][] {
    return [...this.keys.keys()].filter((name) => !this.undone.has(name) && !this.skipped.has(name))
      .map((name) => name.split(" ").map(Number))
      .filter(([of, stage, n]) => of === round && (this.stages[stage!]![n!] !== "given up" || n! % 2 === 1));
  }

  request(job: Job, what: string): void {
    const text = `${what} ${this.requests++}`;
    const send = async () => {
      // With a queue, a start may be acknowledged after the first messages.
      if (what === "start" && await job.start({ round: 0, seen: [text] })) this.accepted.unshift(text);
      if (what === "send") await job.send({ type: "note", text }).then(() => this.accepted.push(text));
      if (what === "cancel") await job.cancel(text).then(() => this.cancels.push(text));
      if (what === "retry") await job.retry();
      if (what === "pause") await this.pause(job);
      if (what === "resume") await this.resume(job);
      if (what !== "skip") return;
      const name = [...this.random.pick<Iterable<string>>([this.keys.keys(), this.undone])].at(-1) ?? "none";
      this.skipped.add(name);
      await job.skip(name);
    };
    this.pending.add(text);
    send().catch((error) => {
      if (!/Rejection|NotStoredError|StoreLostError|MailboxClosedError/.test(error.name)) {
        this.faults.push(`${text}: ${error}`);
      }
    }).finally(() => this.pending.delete(text));
  }

  async pause(job: Job): Promise<void> {
    const { resumes } = this;
    const isAlone = !this.pending.values().some((text) => text.startsWith("resume"));
    if (await job.pause() && isAlone && resumes === this.resumes) this.isPaused = true;
  }

  async resume(job: Job): Promise<void> {
    this.resumes++;
    this.isPaused = false;
    await job.resume();
  }

  /** The requests of a process that is dead get no answer. */
  abandonRequests(): void {
    this.doubtful.push(...this.pending);
    this.pending.clear();
  }

  /** Awaits a call while time passes. */
  async within<T>(ms: number, call: Promise<T>): Promise<T> {
    return (await Promise.all([call, this.clock.advance(ms)]))[0];
  }

  /** Sends as many messages as the code can take, and lets it reach its end. */
  async feed(send: () => void): Promise<void> {
    for (let n = this.rounds * this.stages.flat().length; n > 0; n--) send();
    await this.clock.advance(1_000_000);
  }

  /** Lets the workflow reach its end, and checks it. */
  async finish(entities: Entities, result: () => unknown): Promise<void> {
    const job = at(entities);
    await this.clock.advance(20_000);
    this.request(job, "start");
    this.request(job, "resume");
    await this.feed(() => this.request(job, "send"));
    const { kind, error, done } = await this.within(1_000, job.status());
    if (kind === "done") {
      const seen = (result() as string[]).filter((text) => !this.doubtful.includes(text));
      assertEquals(seen, this.accepted.slice(0, seen.length));
      for (const [, stage, n] of [...this.undone].map((name) => name.split(" ").map(Number))) {
        assertEquals(this.stages[stage!]![n!], "given up");
      }
      await this.fork(entities);
    } else if (kind === "undone") {
      assert(result() instanceof Rejection, `${result()}`);
      const timedOut = `The workflow has timed out after ${this.timeout} ms`;
      assert(["Refused", timedOut, ...this.cancels, ...this.doubtful].includes(error!), error);
      // With no step done, the steps that ran may belong to the round before.
      if (done > 0) assertEquals(this.left(this.reached.round), []);
    } else {
      // A timeout cancels a workflow that is held, too.
      assertEquals([kind, error, this.timeout], ["held", "its code has failed: A bug", Infinity]);
    }
    assertEquals([this.faults, [...this.pending]], [[], []]);
    if (!this.hasQueue) return;
    const { running, waiting } = await this.within(1_000, entities.queue(Jobs));
    assertEquals([running, waiting], [kind === "held" ? 1 : 0, 0]);
  }

  /** A fork of a workflow that is done runs exactly the steps and children from the chosen one on. */
  async fork(entities: Entities): Promise<void> {
    const { entries } = (await this.within(1_000, at(entities).history()))!;
    const steps = entries.filter(({ kind }) => kind === "step" || kind === "call");
    // What was undone cannot be copied.
    const undone = steps.findIndex(({ status }) => status === "undone");
    const later = steps.slice(this.random.below(undone < 0 ? steps.length : undone + 1));
    const fork = at(entities, "b");
    assert(await this.within(20_000, at(entities).fork("b", { from: later[0]?.name })));
    await this.feed(() => void fork.send({ type: "note", text: "" }).catch(isOptional));
    const { kind, error } = await this.within(1_000, fork.status());
    if (kind === "undone" && this.timeout < Infinity) return;
    const names = later.map(({ name }) => name.replace("call job/a/", ""));
    assertEquals([kind, error, this.forked], ["done", undefined, new Set(names)]);
  }
}

test("random workflows end done, undone or held, whatever is requested, refused or killed meanwhile", async () => {
  await forSeeds(SEEDS, async (random) => {
    const story = new Story(random);
    const { clock } = story;
    const memory = new AuditedStore({ forgets: story.stages.flat().length < 20 && random.below(2) === 0 });
    const store = new FaultyStore(memory, random.pick([clock, undefined]), random);
    const refusalRate = random.pick([0, 0.05, 0.3]);
    const requests = ["start", "send", "send", random.pick(["retry", "send"]), random.pick(["skip", "send"])];
    if (random.below(2) === 0) requests.push("pause", "resume");
    for (let restarts = random.below(3); restarts >= 0; restarts--) {
      const killRate = restarts === 0 ? 0 : random.pick([0, 0.03]);
      const process = new KillableProcess(clock, store, () => random.next() < killRate);
      const system = new ActorSystem({ clock: process, onUnobservedFailure: () => {} });
      const entities = await Entities.open(system, { store: process.store });
      entities.host(Jobs, story.codeIn(process), {
        idleTimeout: random.pick([15, 120_000]),
        maxSteps: random.pick([2, 100]),
        timeout: story.timeout,
        queue: story.hasQueue ? { limit: random.pick([1, 2]) } : undefined,
      });
      const job = at(entities);
      let result: unknown;
      store.fault = () => random.next() < refusalRate ? random.pick(["full", "refused"] as const) : undefined;
      if (random.below(2) === 0) story.request(job, "start");
      job.result().catch((error) => error).then((value) => result = value);
      for (let n = random.below(50); n > 0 && !process.isDead; n--) {
        story.request(job, random.below(80) === 0 ? "cancel" : random.pick(requests));
        if (random.below(4) > 0) await clock.advance(random.pick([0, 1, 5, 10, 20, 40, 1_100]));
      }
      store.fault = () => undefined;
      if (restarts === 0) await story.finish(entities, () => result);
      // A process that is killed, also while it closes, never gets to the end of this.
      const closed = entities.close().then(() => system.shutdown());
      await clock.advance(10_000);
      if (process.isDead) story.abandonRequests();
      else await closed;
    }
  });
});
